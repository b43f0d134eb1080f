"""Part 2A: an election without a winner, and the next one. The run is one of the reference solution."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.slow_timers()
    story.wait(0.3)
    story.elect(0)
    story.wait(0.1)
    story.crash(0)
    story.wait(0.31)
    story.fire_timer(1)
    story.wait(0.003)  # less than server 1's request needs to arrive
    story.fire_timer(2)
    story.wait(0.34)
    story.elect(1)
    story.wait(0.05)


def draw() -> Drawing:
    run = play(_steps)
    rows = [
        run.event("0 → 1", "heartbeat"),
        run.event("0", "crashes"),
        Remark("The heartbeats stop, and both followers time out together."),
        run.event("1", "candidate, term 2"),
        run.event("1 → 2", "vote? term 2"),
        run.event("2", "candidate, term 2"),
        run.event("2 → 1", "vote? term 2"),
        run.event("1 → 2", "no, term 2"),
        run.event("2 → 1", "no, term 2"),
        Remark("Each candidate has voted for itself, so term 2 has no leader."),
        run.event("1", "candidate, term 3"),
        run.event("1 → 2", "vote? term 3"),
        run.event("2 → 1", "yes, term 3"),
        run.event("1", "leader, term 3"),
        run.event("1 → 2", "heartbeat"),
        Remark("The timeouts are random, and this time server 1 was first."),
    ]
    title = (
        "The leader, server 0, crashes. Servers 1 and 2 become candidates of term 2 at almost the same time, and "
        "refuse each other's requests for votes. In term 3, server 1 times out first, gets the vote of server 2, and "
        "becomes the leader."
    )
    return draw_story(run, ["0", "1", "2"], rows, title)
