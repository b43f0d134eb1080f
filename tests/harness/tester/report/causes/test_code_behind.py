"""What reports and pages show of the code under test: the lines behind a verdict, fields, and logs."""

from __future__ import annotations

import contextlib
import shlex
import shutil

import pytest
from typer.testing import CliRunner

from labrpc.analysis.recording.child_recorder import ChildRecorder
from labrpc.errors import UsageError
from tester.base.shell_words import folded
from tester.cli import app
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.report.causes.code_facts import CodeFacts
from tester.report.causes.dependencies import Dependencies
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_text import report_text
from tester.report.compose.second_run import second_run
from tester.report.saved import folder
from tester.report.saved.folder import write_run
from tests.harness.conftest import ROOT
from tests.harness.pages import settle
from tests.harness.report_reading import flattened
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow


@pytest.fixture
def failed(tmp_path):
    """The evidence of the first of a few seeds under which a test fails on a solution, or on a mutant of that name."""
    with contextlib.ExitStack() as stack:

        def evidence(solution, test, seeds=(1, 2), **options):
            solution = plant_mutant(solution, tmp_path / "planted") if isinstance(solution, str) else solution
            for seed in seeds:
                made = stack.enter_context(attempt(graded_test(test), Run(seed, Options(solution=solution, **options))))
                if made.error is not None:
                    return Evidence(made.run, made.error, test, f"pytest {test}", recorder=second_run(made).recorder)
            pytest.fail(f"{test} passes")

        yield evidence


def functions(evidence):
    return {link.function.partition("(")[0] for link in Report.of(evidence).causes.chain}


@pytest.mark.weekly
@pytest.mark.parametrize("seed", [1, 2, 3, 4, 7])
def test_a_lost_put_is_followed_back_to_the_install_that_lacked_it(failed, tmp_path, seed):
    solution = tmp_path / "solution"
    for package in ("raft", "kvraft", "shardkv"):
        shutil.copytree(ROOT / package, solution / package)
    file, put = solution / "shardkv" / "shards.py", "    shard.entries[args.key] = "
    text = file.read_text().replace(put, f"    shard.stale = dict(shard.entries)\n{put}")
    file.write_text(text.replace("FreezeReply(dict(shard.entries)", "FreezeReply(getattr(shard, 'stale', {})"))
    evidence = failed(solution, "test_shard_storm", [seed])
    chain = Report.of(evidence).causes.chain
    installs = [link for link in chain if "_install" in link.function + "".join(row.text for row in link.lines)]
    assert "{}" in [row.outcome for link in installs for row in link.lines if "shard.entries =" in row.text]


def test_code_in_another_process_is_also_recorded_in_another_process(failed):
    evidence = failed("double-vote", "test_many_elections", [2], servers="processes")
    assert isinstance(evidence.recorder, ChildRecorder)
    assert "request_vote" in report_text(Report.of(evidence), place="")


def test_a_narrow_terminal_gets_whole_words_and_a_command_that_still_works(failed):
    evidence = failed("log-not-restored", "test_persist_basic")
    head = report_text(Report.of(evidence), place="", columns=80).partition("\n\n")[0]
    assert max(map(len, head.splitlines())) <= 80
    assert flattened(evidence.verdict.text) in flattened(head)
    command = "pytest tests/labs/test_2a_election.py::test_many_elections --seed 2 --solution 'a folder/with blanks'"
    lines = folded(command, 80, indent=14, is_windows=False)
    assert max(map(len, (" " * 14 + lines).splitlines())) <= 80
    assert shlex.split(lines.replace("\\\n", "")) == shlex.split(command)
    assert folded(command, 80, indent=14, is_windows=True) == f"\n{command}"


def test_watch_lists_the_changes_of_a_field_with_their_lines(failed, tmp_path):
    folder.keep(tmp_path, failed("double-vote", "test_many_elections", [2]), "")
    command = ["timeline", "--root", str(tmp_path), "--server", "2", "--watch"]
    rows = CliRunner().invoke(app, [*command, "voted_for"]).output.splitlines()
    assert [row.split()[5] for row in rows] == ["None", "0", "None", "1"]
    assert "in Raft._become_follower_locked, thread Raft.request_vote" in rows[2]
    with pytest.raises(
        UsageError, match=r"no server or client has an attribute vote; recorded attributes: .*Raft\.voted_for"
    ):
        CliRunner().invoke(app, [*command, "vote"], catch_exceptions=False)


@pytest.mark.weekly
def test_the_page_leads_from_a_value_and_from_a_save_to_their_lines(failed, tmp_path, open_in_browser):
    evidence = failed("log-not-restored", "test_persist_basic")
    write_run(tmp_path, evidence, Report.of(evidence))
    page = open_in_browser(tmp_path / "timeline.html")
    page.locator("html[data-ready]").wait_for()
    page.locator("#show-chart").click()
    page.get_by_role("button", name="Show the details").click()
    page.locator("#code li.here").first.wait_for()
    assert page.locator("#remarks .found").is_visible()
    assert page.locator("[data-filter=save]").get_attribute("aria-pressed") == "true"
    assert page.locator("#axis").get_attribute("aria-pressed") == "true"
    assert "1" in page.locator("#logs td.entry").all_inner_texts()
    assert page.locator("#fields .changed").count()

    page.locator("#fields button", has_text="LEADER").click()
    settle(page)
    assert "self.role = Role.LEADER" in page.locator("#code li.here").inner_text()
    page.get_by_text("change before").click()
    settle(page)
    assert "self.role = Role.CANDIDATE" in page.locator("#code li.here").inner_text()
    assert "thread election timer" in page.locator("#code-of").inner_text()

    page.locator("#events li", has_text="saves").first.click()
    settle(page)
    assert "self.persister.save" in page.locator("#code li.here").inner_text()

    page.set_viewport_size({"width": 390, "height": 800})
    assert page.locator("#chart").bounding_box()["y"] < 800 / 3


def test_the_lines_behind_a_message_of_an_async_raft_are_those_of_its_own_task(failed, tmp_path):
    ChangedSolution("async", ROOT, "async").write(tmp_path)
    file = tmp_path / "raft" / "raft.py"
    file.write_text(file.read_text().replace("self.voted_for in (None, args.candidate_id) and ", ""))
    evidence = failed(tmp_path, "test_many_elections")
    assert "Raft.request_vote" in functions(evidence)
    graph = Dependencies(evidence.recorder.trails, CodeFacts(evidence.recording.sources))
    steps = filter(None, map(graph.step_of, evidence.recording.origins.values()))
    stacks = {tuple(each.code.function for each in step.callers()) for step in steps}
    assert {stack for stack in stacks if stack[0] == "Raft.request_vote"} == {("Raft.request_vote",)}
    assert ("Raft.become_candidate", "Raft.watch_leader") in stacks


@pytest.mark.weekly
def test_a_report_shows_no_line_from_before_its_recording_began(failed, tmp_path, monkeypatch):
    monkeypatch.setattr("tester.report.compose.second_run.RECORDED_EVENTS", 500)
    solution = tmp_path / "solution"
    for package in ("raft", "kvraft", "shardkv"):
        shutil.copytree(ROOT / package, solution / package)
    file, check = solution / "shardkv" / "controller.py", "        if new.number != current"
    waits = "        while self.current() != new:\n            time.sleep(0.5)\n"
    file.write_text(file.read_text().replace(check, waits + check) + "import time\n")
    evidence = failed(solution, "test_group_joins")
    texts = {line.text.strip() for link in Report.of(evidence).causes.chain for line in link.lines}
    assert evidence.recording.begin > 0
    assert "while self.current() != new:" in texts
    assert not {"begun, current = self._read_both()", "return is_decided"} & texts
