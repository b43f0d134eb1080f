"""Stories and sessions: each step's effect, going back, reloading, scenes, and going on from inside a test."""

from __future__ import annotations

import contextlib
import dataclasses
import re
import textwrap

import pytest

from labrpc.errors import UsageError
from labrpc.wire.journal import Applied, Delivered, Dropped
from tester.clusters.run import Options, Run, Stretch
from tester.commands.play.saved_test import save_test, step
from tester.commands.play.scenes import SCENES
from tester.commands.play.server import open_scene
from tester.commands.play.session import Opening, Session, new_cluster
from tester.commands.play.view import view_of
from tester.engine.graded import graded_test
from tester.engine.plays.opening import inside_a_test, new_story
from tester.instructor.samples.correct_designs import load_all
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant, plant_mutant


@pytest.fixture
def play():
    with contextlib.ExitStack() as stack:

        def begin(solution=None, servers=3, **options):
            session = Session(Run(1, Options(solution=solution)), new_cluster("", 1, servers, **options))
            stack.callback(session.close)
            return session

        yield begin


def logs(session):
    trace = session.reader.so_far(session.now)
    found = session.reader.trace_of("0").logs.whole
    return ["".join(map(str, found[name].terms[1:])) for name in trace.servers]


def roles(session):
    return " ".join(f"{each['role']}{each['term']}" for each in view_of(session)["servers"])


def to_the_end(session):
    while session.ahead and session.verdict is None:
        session.go_to_caption()
        yield logs(session)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("steps", "fates"),
    [
        ([], [Delivered]),
        (["hold"], []),
        (["hold", "deliver"], [Delivered]),
        (["drop"], [Dropped]),
        (["double"], [Delivered]),
        (["double", "deliver"], [Delivered, Delivered]),
        (["double", "drop", "deliver"], [Delivered]),
    ],
    ids=lambda value: " ".join(map(str, value)) if value and isinstance(value[0], str) else "",
)
def test_a_message_has_the_fate_that_it_is_given(play, steps, fates):
    story = play().story
    story.fire_timer(0)
    [flight] = [each for each in story.in_flight.all() if each.ends == ("0", "1")]
    for name in steps:
        getattr(story, name)("request_vote", 0, to=1, nth=int(name == "deliver" and steps == ["double", "deliver"]))
    story.wait(0.04)
    ends = (each for each in story.cluster.journal if type(each) in (Delivered, Dropped))
    assert [type(each) for each in ends if each.message == flight.message] == fates
    assert story.cluster.coordinator.warnings == []


def test_a_step_that_does_not_apply_is_left_out_with_a_warning(play):
    story = play().story
    story.drop("append_entries", 0, to=1)
    story.restart(0)
    story.pause(1)
    story.submit(1, "a")
    story.resume(0)
    assert len(story.cluster.coordinator.warnings) == 4
    assert story.setbacks == story.cluster.coordinator.warnings


@pytest.mark.slow
@pytest.mark.parametrize(
    "wrong", [step("crash", 3), step("crash"), step("wait", -1), step("put", "k", "v"), step("_take_over")], ids=str
)
def test_a_wrong_step_is_refused_and_the_story_goes_on(play, wrong):
    session = play()
    with pytest.raises(UsageError):
        session.act(wrong)
    session.advance(1)
    assert "L" in roles(session)
    assert [each.name for _, each in session.steps] == ["wait"]


@pytest.mark.slow
def test_going_back_in_a_scene_and_running_on_repeats_it_and_a_step_begins_a_branch(play):
    session = play()
    script = step("elect", 2), step("submit", 2, "a"), step("wait", 0.0123), step("crash", 1), step("wait", 0.1)
    session.start(dataclasses.replace(session.opening, script=script))
    end, digest = session.now, session.story.cluster.journal.digest()
    for instant in (0.03, 0.008, 0):
        session.go_back(instant)
        assert session.now == round(instant * 1e9)
        session.go_to_caption()
        assert (session.now, session.story.cluster.journal.digest()) == (end, digest)
    session.go_back(0.0005)
    session.act(step("elect", 0))
    session.advance(0.05)
    assert (roles(session), logs(session)) == ("L1 F1 F1", ["", "", ""])


@pytest.mark.slow
def test_undo_restores_each_earlier_run_exactly(play):
    session = play()
    moves = [
        lambda: session.act(step("elect", 0)),
        lambda: session.act(step("crash", 0)),
        lambda: session.act(step("crash", 1)),  # at the same instant
        session.go_to_event,
        lambda: session.go_back(0.002),  # into the election
    ]
    earlier_runs = []
    for move in moves:
        earlier_runs.append((session.now, session.all_steps, session.story.cluster.journal.digest()))
        with session.undoable():
            move()

    for earlier_run in reversed(earlier_runs):
        session.undo()
        assert (session.now, session.all_steps, session.story.cluster.journal.digest()) == earlier_run
    with pytest.raises(UsageError):
        session.undo()


@pytest.mark.slow
def test_the_steps_outlast_a_test_that_fails_before_its_story_begins():
    errors = []

    @contextlib.contextmanager
    def begin(run):
        if errors:
            raise errors.pop()
        yield new_story(run, 3)

    with contextlib.closing(Session(Run(1, Options()), Opening("", begin, {}))) as session:
        session.act(step("elect", 0))
        steps = session.all_steps
        errors.append(AssertionError("an earlier cluster fails"))
        with pytest.raises(AssertionError):
            session.reload()
        assert (session.has_story, session.all_steps) == (False, steps)

        session.reload()
        assert (session.has_story, session.all_steps, roles(session)[:2]) == (True, steps, "L1")


@pytest.mark.slow
def test_a_store_takes_puts_and_gets(play):
    session = play(store=True)
    for each in (step("elect", 0), step("put", "k", "v"), step("wait", 0.3), step("get", "k"), step("wait", 0.3)):
        session.act(each)
    assert session.story.cluster.clerks.history[-1].output.value == "v"


@pytest.mark.slow
def test_after_an_edit_the_same_steps_are_taken_on_the_new_code(play, tmp_path):
    solution = plant_mutant("older-term-committed", tmp_path)
    session = play(solution)
    open_scene(session, "figure-8")
    list(to_the_end(session))
    assert session.verdict.rule == "own-term"
    with pytest.raises(UsageError, match="go back"):
        session.act(step("heal"))
    (solution / "raft" / "raft.py").write_text("def broken(:")
    session.reload()
    assert session.verdict.rule == "starts"
    (solution / "raft" / "raft.py").write_text((ROOT / "raft" / "raft.py").read_text())
    session.reload()
    assert session.verdict is None
    assert list(to_the_end(session))[-1][1:] == ["13"] * 4


FIGURE_7 = ["1114455666", "111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"]
RAFTS = [each.name for each in load_all(ROOT) if "2D" in each.parts and each.name != "no-op"]
WARNED = "async-that-blocks", "waits-for-the-heartbeat"
"""Designs that show what is only a warning."""
WITHOUT_ROLES = "one-thread", "pre-vote", "pre-vote-as-a-flag", "preferred-leader"
"""Designs that only record whether they lead. That field is found once there has been a leader."""


@pytest.mark.weekly
@pytest.mark.parametrize("design", RAFTS)
def test_the_scenes_show_the_papers_figures_on_every_correct_raft(play, tmp_path, monkeypatch, design):
    """Recording the code takes most of the time. The two long scenes are recorded and drawn only on the reference."""
    session = play(plant(next(each for each in load_all(ROOT) if each.name == design), tmp_path / design))
    shown = {}
    for name in SCENES:
        is_drawn = design == "reference" or not name.startswith("figure-")
        monkeypatch.setattr("tester.commands.play.session.Stretch", Stretch if is_drawn else lambda *_: None)
        open_scene(session, name)
        shown[name] = [(logs, is_drawn and roles(session)) for logs in to_the_end(session)]
        assert session.verdict is None
        assert design in WARNED or session.story.cluster.coordinator.warnings == []
    expected_roles = ["1 1 1", "N2 L2 N2"] if design in WITHOUT_ROLES else ["C1 C1 C1", "F2 L2 F2"]
    assert [roles for _, roles in shown["split-vote"]] == expected_roles
    assert [logs for logs, _ in shown["figure-7"][-2:]] == [FIGURE_7, ["11144556668"] * 7]
    assert [logs for logs, _ in shown["figure-8"][-2:]] == [["12", "12", "12", "1", "13"], ["12", *["13"] * 4]]
    snapshots = [note for note in session.reader.so_far(session.now).notes if note.kind == "snapshot"]
    assert [note.host for note in snapshots] == ["2"]


@pytest.mark.slow
def test_with_a_no_op_the_scene_of_figure_8_keeps_the_old_entry(play, tmp_path, monkeypatch):
    monkeypatch.setattr("tester.commands.play.session.Stretch", lambda *_: None)
    session = play(plant(next(each for each in load_all(ROOT) if each.name == "no-op"), tmp_path))
    open_scene(session, "figure-8")
    assert list(to_the_end(session))[-1][:3] == ["11224"] * 3
    assert session.verdict is None


@pytest.mark.slow
def test_a_test_goes_on_to_its_verdict_unless_a_step_takes_over(tmp_path):
    run, test = Run(2, Options(solution=plant_mutant("double-vote", tmp_path))), graded_test("test_many_elections")
    with contextlib.closing(
        Session(run, Opening("", lambda run: inside_a_test(run, lambda: test.attempt(run)), {}))
    ) as session:
        session.advance(5)
        assert session.verdict.rule == "one-vote"
        session.go_back(0.4)
        session.act(step("submit", 0, "a"))
        session.advance(3)
        assert session.verdict is None
        assert sum(type(each) is Applied for each in session.story.cluster.journal) == 7, "nobody was cut off"


@pytest.mark.parametrize("text", ["a\"b'c\\", "\n\u2028ü\ud800"], ids=["quotes", "unprintable"])
def test_a_saved_test_keeps_any_text_and_overwrites_nothing(tmp_path, text):
    path = save_test(tmp_path, "../Figure 8!", {"seed": 1}, [step("submit", 0, text)], f"a\nverdict {text}")
    assert path == tmp_path / "test_figure_8.py"
    told, names = [], {}
    exec(path.read_text(encoding="utf-8"), names)
    names["test_figure_8"](lambda **_: type("Story", (), {"submit": lambda *args: told.append(args), "wait": id}))
    assert told == [(0, text)]
    with pytest.raises(UsageError, match="exists"):
        save_test(tmp_path, "figure 8", {}, [], "")


def test_the_guides_story_runs_without_a_warning(play_cluster, lab_run):
    names = {}
    exec(textwrap.dedent(re.search(r"```python\n(.*?)```", (ROOT / "docs/guides/play.md").read_text(), re.S)[1]), names)
    names["test_lost_heartbeat"](play_cluster)
    assert lab_run.clusters[0].now > 1
    assert lab_run.warnings == []
