"""Part 2B: an entry that a majority has is overwritten. The run is one of the reference solution."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Holdings, Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.slow_timers()
    story.wait(0.3)
    story.elect(0)
    story.wait(0.05)
    story.partition([0], [1, 2])
    story.submit(0, "a")  # only server 0 has this entry of term 1
    story.wait(0.3)
    story.elect(2)
    story.partition([0, 1], [2])
    story.submit(2, "b")  # only server 2 has this entry of term 2, at the same index
    story.wait(0.3)
    story.elect(0)
    story.wait(0.1)  # server 0 copies "a" to server 1, but has no entry of its own term
    story.partition([0], [1, 2])
    story.wait(0.3)
    story.elect(2)
    story.wait(0.1)


def draw() -> Drawing:
    run = play(_steps)
    a, b = ["log: a (term 1)"], ["log: b (term 2)"]
    rows = [
        run.event("", "partition 0 | 1 2"),
        run.event("0", "start('a') returns index 1"),
        run.event("2", "leader, term 2"),
        run.event("", "partition 0 1 | 2"),
        run.event("2", "start('b') returns index 1"),
        run.event("0", "follower, term 2"),
        run.event("0", "leader, term 3"),
        run.event("0 → 1", "append 1 (of term 1)"),
        run.event("1 → 0", "ok"),
        Holdings({"0": a, "1": a, "2": b}),
        Remark("A majority has the entry a. May server 0 apply it?"),
        run.event("", "partition 0 | 1 2"),
        run.event("2", "follower, term 3"),
        run.event("2 → 1", "vote? term 4, log ends at 1 (term 2)"),
        run.event("1 → 2", "yes, term 4"),
        run.event("2", "leader, term 4"),
        run.event("2 → 1", "append 1 (of term 2)"),
        Holdings({"0": a, "1": b, "2": b}),
        Remark("No: server 2 could still win an election, and b has replaced a."),
    ]
    title = (
        "Server 0 appends the entry a in term 1, and server 2 appends the entry b at the same index in term 2, each "
        "while it is disconnected. As the leader of term 3, server 0 copies a to server 1, so a majority has a. Then "
        "server 2 wins term 4, and overwrites a with b on server 1."
    )
    return draw_story(run, ["0", "1", "2"], rows, title)
