"""Part 2D: a follower needs entries that the leader has discarded. The run is one of the reference solution."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Holdings, Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.wait(0.3)
    story.elect(1)
    for command in "ab":
        story.submit(1, command)
    story.wait(0.15)
    story.partition([1])  # so that the next five entries leave in one request
    for command in "cdefg":
        story.submit(1, command)
    story.partition([0, 1], [2])
    story.wait(0.25)
    story.heal()
    story.wait(0.15)


def draw() -> Drawing:
    run = play(_steps, snapshots=5)
    up_to_date = ["snapshot: 1–4", "log: 5–7"]
    rows = [
        run.event("", "partition 0 1 | 2"),
        run.event("1 → 2", "append 3–7"),
        run.event("1 → 0", "append 3–7"),
        run.event("0 → 1", "ok"),
        run.event("1", "applies 3–4"),
        run.event("1", "saves * and a snapshot *"),
        Holdings({"1": up_to_date, "2": ["no snapshot", "log: 1–2"]}),
        Remark("Server 2 needs entries 3 and 4, but the leader has discarded them. It sends its snapshot instead."),
        run.event("", "ended: partition 0 1 | 2"),
        run.event("1 → 2", "snapshot up to 4"),
        run.event("2 → 1", "ok"),
        run.event("2", "installs the leader's snapshot (index 4)"),
        run.event("1 → 2", "append 5–7"),
        run.event("2", "applies 5–7"),
        Holdings({"1": up_to_date, "2": up_to_date}),
    ]
    title = (
        "Server 2 is disconnected while the leader, server 1, commits the entries 3 to 7 and replaces the entries 1 to "
        "4 with a snapshot. When the partition ends, the leader sends its snapshot to server 2, and then the entries 5 "
        "to 7."
    )
    return draw_story(run, ["0", "1", "2"], rows, title)
