"""What a student sees while debugging: the verdict whatever happens, the last output, and explained slips."""

import re
import shutil

import pytest

from tester.clusters.options import forget_compiled_code
from tester.report.omissions import STRICT
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process
from tests.harness.report_reading import code_section, flattened

pytestmark = pytest.mark.slow

TESTS = """
def test_votes(raft_cluster):
    raft_cluster(servers=3).one_leader()

def test_next():
    pass
"""
TOO_FEW_VOTES = "if self.tally > len(self.peers) // 2:", "if self.tally > 0:", "if reply.vote_granted:", "if True:"
REFUSES = "RequestVoteReply(self.current_term, True)", "RequestVoteReply(self.current_term, False)"
BUG = *TOO_FEW_VOTES, *REFUSES
FIRST_CALL = "\n[1] server "
SPAWN = "threading.Thread(target=function, args=(peer, self.current_term), daemon=True).start()"


@pytest.fixture
def session(pytester):
    """Runs pytest on the Go-shaped Raft, after replacing each given text with the next one."""
    original = ROOT / "tests" / "correct" / "go-shaped" / "raft"
    shutil.copytree(original, pytester.path / "mine" / "raft")
    pytester.makepyfile(test_mine=TESTS)

    def run(*texts, options=()):
        source = (original / "raft.py").read_text()
        for before, after in zip(texts[::2], texts[1::2], strict=True):
            assert before in source
            source = source.replace(before, after)
        (pytester.path / "mine" / "raft" / "raft.py").write_text(source)
        forget_compiled_code()
        return run_in_process(pytester, "test_mine.py", "--solution=mine", "--seed=1", "-n0", *options)

    return run


@pytest.mark.parametrize(
    ("broken", "missing", "remains"),
    [
        ("labrpc.analysis.recording.fields.Fields.update", "the code that led to the failure", "timeline.html"),
        ("tester.report.causes.find_causes.backward_slice", "the code that led to the failure", "timeline.html"),
        ("tester.report.compose.report.clues_of", "the clues", FIRST_CALL),
        ("tester.report.compose.report.relevant_remarks", "the clues", "What happened"),
        ("tester.report.compose.report.story_of", "the sequence diagram", FIRST_CALL),
        ("tester.report.compose.report_sections.diagram_lines", "the sequence diagram", FIRST_CALL),
        ("tester.report.compose.report_sections.code_lines", "the code that led to the failure", "What happened"),
        ("tester.report.compose.report.picture_of", "the picture", FIRST_CALL),
        ("tester.report.compose.report_page.report_page", "timeline.html", FIRST_CALL),
        ("tester.plugin.report.short_report", "an explanation", "fails with seed 1"),
    ],
)
def test_an_error_in_an_explanation_costs_only_that_part(session, monkeypatch, broken, missing, remains):
    monkeypatch.setattr(broken, lambda *args, **options: {}["planted"])
    monkeypatch.delenv(STRICT)
    result = session(*BUG, options=["-v", "-o", "verbosity_assertions=0", "--shrink", "--shrink-budget=2runs"])
    result.assert_outcomes(failed=1, passed=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    text = result.stdout.str()
    assert re.findall(r"This report lacks (.*), because .*KeyError: 'planted'", text) == [missing]
    assert all(part in text for part in ("at most 1 of 3 votes", "test_mine.py::test_votes --seed 1", remains))


def test_such_an_error_fails_our_own_tests(session, monkeypatch):
    monkeypatch.setattr("labrpc.analysis.recording.fields.Fields.update", lambda *args: {}["planted"])
    assert session(*BUG).ret == pytest.ExitCode.INTERNAL_ERROR


def test_a_pass_after_an_edit_comes_with_the_command_for_more_seeds(session):
    assert "more seeds" not in session().stdout.str() + session(*BUG).stdout.str()
    [line] = [line for line in session().stdout.lines if "may only have changed the timing" in line]
    assert line.endswith(": tester hunt test_mine.py::test_votes --solution mine")
    assert "more seeds" not in session().stdout.str(), "the advice is given once"


def test_a_pass_after_a_name_error_comes_without_advice(session):
    session("self.state = LEADER", "self.state = LAEDER").assert_outcomes(failed=1, passed=1)
    assert "more seeds" not in session().stdout.str()


def test_the_output_just_before_the_failure_is_kept(session):
    floods = "time.sleep(pause)", "print('x' * 300_000); time.sleep(pause)"
    wins = "self.state = LEADER", "self.state = LEADER; print('I have won')"
    text = session(*BUG, *floods, *wins, options=["-v"]).stdout.str()
    assert re.search(r"(?s)\n\[1\] server .*What the servers printed.*I have won", text)


def test_a_line_without_an_end_is_shown(session):
    ticks = "time.sleep(pause)", "print('tick', end=''); time.sleep(pause)"
    assert "  tick" in session(*BUG, *ticks, options=["-v"]).stdout.str()


@pytest.mark.parametrize("is_retrieved", [False, True])
def test_the_exception_of_a_pools_task_is_a_clue_unless_it_was_retrieved(session, is_retrieved):
    submit = "ThreadPoolExecutor().submit(function, peer, self.current_term)"
    if is_retrieved:
        submit += ".add_done_callback(lambda future: future.exception())"
    pool = "import time", "import time; from concurrent.futures import ThreadPoolExecutor", SPAWN, submit
    text = session(*pool, "reply.vote_granted", "reply.granted").stdout.str()
    assert bool(re.search(r"clue: .*AttributeError: .*'granted' at raft/raft.py:\d+", flattened(text))) != is_retrieved


@pytest.mark.parametrize("args", ["(peer)", "(peer,)"])
def test_wrong_arguments_of_a_thread_are_blamed_on_the_line_that_made_it(session, args):
    text = session("args=(peer, self.current_term)", f"args={args}").stdout.str()
    assert re.search(r"TypeError: .* of the thread made at raft/raft.py:\d+", flattened(text))
    assert f"args={args}, daemon=True" in text


def test_a_missing_init_file_is_named(session, pytester):
    (pytester.path / "mine" / "raft" / "__init__.py").unlink()
    assert flattened("raft/__init__.py is missing; restore it") in flattened(session().stdout.str())


def test_a_generator_and_a_decorator_that_decides_keep_their_own_rows(session):
    helpers = """
def if_alive(method):
    def wrapper(self, *args):
        if not self.dead:
            return method(self, *args)
    return wrapper

def counted(tally):
    for vote in range(tally):
        if vote >= 0: yield vote

class Raft:"""
    edits = "class Raft:", helpers, "    def send_", "    @if_alive\n    def send_"
    text = session(*BUG, *edits, "self.tally > 0", "list(counted(self.tally))", options=["-v"]).stdout.str()
    assert ": send_request_vote(" in code_section(text)
    assert ": wrapper(" not in code_section(text)
    assert re.search(r"if list\(counted\(self.tally\)\):[\s└]+true", text), text
