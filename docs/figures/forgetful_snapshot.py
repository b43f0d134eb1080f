"""Part 4B: a snapshot lacks a key. The run is one of a mutant whose snapshots have only the latest changes."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Holdings, Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.slow_timers()
    story.wait(0.3)
    story.elect(0)
    story.wait(0.05)
    clerk = story.cluster.clerk()
    clerk.put("x", "a", 0)
    clerk.put("y", "b", 0)
    story.fire_timer(0)  # a heartbeat tells server 1 that the second entry is committed
    story.wait(0.1)
    story.crash(1)
    story.wait(0.1)
    story.restart(1)
    story.wait(0.1)
    story.crash(0)
    story.wait(0.3)
    story.elect(1)
    clerk.get("x")
    story.cluster.assert_linearizable()


def draw() -> Drawing:
    run = play(_steps, mutant="snapshot-of-what-is-new", store=True, snapshots=1)
    both_keys = ["x: 'a', y: 'b'"]
    rows = [
        run.event("c0 → 0", "put('x', 'a', 0)"),
        run.event("0 → c0", "OK"),
        run.event("c0 → 0", "put('y', 'b', 0)"),
        run.event("0 → c0", "OK"),
        Holdings({"0": both_keys, "1": both_keys}),
        run.event("1", "saves * and a snapshot *"),
        Remark("This snapshot lacks x, but it replaces the entry that wrote x."),
        run.event("1", "crashes"),
        run.event("1", "restarts with a snapshot"),
        Holdings({"0": both_keys, "1": ["y: 'b'"]}),
        Remark("The replicas differ, but no client has noticed yet."),
        run.event("0", "crashes"),
        run.event("1", "leader, term 2"),
        run.event("c0 → 1", "get('x')"),
        run.event("1 → c0", "NO_KEY"),
        run.violation("c0", "get('x') returns NO_KEY"),
        Remark("A write that returned OK has been lost."),
    ]
    title = (
        "A clerk writes the keys x and y. Server 1 takes a snapshot that lacks x, crashes, and restarts from that "
        "snapshot. Later, server 1 becomes the leader, and answers a get request for x with NO_KEY."
    )
    return draw_story(run, ["0", "1", "c0"], rows, title, footnote="Server 2, a follower, is not shown.")
