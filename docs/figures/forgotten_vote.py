"""Part 2C: a server forgets its vote in a restart. The run is one of a mutant that does not save its vote."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Holdings, Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.slow_timers()
    story.wait(0.3)
    story.partition([0, 1], [2])
    story.elect(0)
    story.crash(1)
    story.wait(0.05)
    story.restart(1)
    story.partition([0], [1, 2])  # server 2 never hears of the leader, so it is still in term 0
    story.wait(0.05)
    story.elect(2)


def draw() -> Drawing:
    run = play(_steps, mutant="vote-not-saved")
    rows = [
        run.event("", "partition 0 1 | 2"),
        run.event("0", "candidate, term 1"),
        run.event("0 → 1", "vote? term 1"),
        run.event("1 → 0", "yes, term 1"),
        Holdings({"1": ["voted for 0"]}),
        run.event("0", "leader, term 1"),
        run.event("1", "crashes"),
        run.event("1", "restarts"),
        Holdings({"1": ["has not voted"]}),
        Remark("The vote was only in memory, so the crash has erased it."),
        run.event("", "partition 0 | 1 2"),
        run.event("2", "candidate, term 1"),
        run.event("2 → 1", "vote? term 1"),
        run.violation("1 → 2", "yes, term 1"),
        run.violation("2", "leader, term 1"),
        Remark("Server 1 has voted twice, and term 1 has two leaders."),
    ]
    title = (
        "Server 1 votes for server 0, which becomes the leader of term 1. Server 1 crashes, restarts without its vote, "
        "and votes for server 2 in the same term. Term 1 then has two leaders."
    )
    return draw_story(run, ["0", "1", "2"], rows, title)
