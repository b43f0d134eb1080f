"""Part 4A: a clerk repeats a request across a change of leader. The run is one of the reference solution."""

from drawing import Drawing
from played_run import Steps, play
from story_diagram import Holdings, Remark, draw_story

__all__ = ["draw"]


def _steps(story: Steps) -> None:
    story.slow_timers()
    story.wait(0.3)
    story.elect(0)
    story.wait(0.05)
    story.cluster.spawn(story.cluster.clerk().put, "k", "a", 0)
    story.wait(0.035)  # the entry is committed, and the reply is on its way
    story.drop("put reply", 0, to="c0")
    story.crash(0)
    story.wait(0.3)
    story.elect(1)
    story.wait(0.5)


def draw() -> Drawing:
    run = play(_steps, store=True)
    store = ["k: 'a', version 1"]
    rows = [
        run.event("c0 → 0", "put('k', 'a', 0)"),
        run.event("0 → 1", "append 1"),
        run.event("1 → 0", "ok"),
        run.event("0", "commits 1"),
        Holdings({"0": store}),
        run.event("0 → c0", "OK"),
        run.event("0", "crashes"),
        Remark("The clerk gets no reply, so it tries the other servers."),
        run.event("1", "leader, term 2"),
        run.event("c0 → 1", "put('k', 'a', 0)"),
        run.event("1", "commits 1–2"),
        Holdings({"1": store}),
        Remark("The log has the request twice. The second copy names an outdated version, so it changes nothing."),
        run.event("1 → c0", "VERSION"),
        run.event("c0", "put('k', 'a', 0) returns MAYBE"),
        Remark("The clerk cannot tell whose write has changed the version."),
    ]
    title = (
        "The leader, server 0, commits a clerk's put request and crashes, and its reply is lost. The clerk sends the "
        "request again to the new leader, server 1. The second copy finds a newer version and changes nothing. The "
        "server answers VERSION, and the clerk returns MAYBE."
    )
    return draw_story(run, ["0", "1", "c0"], rows, title, footnote="Server 2, a follower, is not shown.")
