"""Part 5: each rule of the judge names its mistake, and timelines show where the shards are."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import shutil

import pytest

from labrpc.base.verdict import ASSERTION, Verdict
from tester.clusters.about.subject import SUBJECT_OCCURS
from tester.clusters.run import Options, Run
from tester.clusters.shard_cluster import ShardCluster
from tester.clusters.shard_traffic import Keys, key_in, put_at_the_leaders
from tester.engine.graded import graded_test
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.clerk_rules import CERTAIN_VERSION
from tester.judge.graded_rules import DELETED_IN_TIME, NOT_LEFT_FROZEN, RIGHT_CONFIGURATION
from tester.judge.shard_rules import (
    DELETE_AFTER_INSTALL,
    FROZEN_REFUSES,
    NO_LOST_PUT,
    NO_STRAY_REQUEST,
    OLD_IS_REFUSED,
    ONE_OWNER,
    ONLY_OLD_IS_OLD,
    SHARD_WAITS,
)
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.drawings import perfetto
from tester.report.saved.folder import write_run
from tester.report.story.listing import listing_of
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_in
from tests.harness.pages import settle
from tests.harness.sandboxed import sandboxed_run
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, golden

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("mutant", "test", "rule"),
    [
        ("frozen-shard-answers-gets", "test_requests_come_again", FROZEN_REFUSES),
        ("refused-freeze-installed", "test_recovery_storm", NO_STRAY_REQUEST),
        ("install-again-overwrites", "test_requests_come_again", NO_LOST_PUT),
        ("deleted-before-installed", "test_group_joins", DELETE_AFTER_INSTALL),
        ("number-deleted-with-its-shard", "test_requests_come_again", OLD_IS_REFUSED),
        ("install-again-is-old", "test_requests_come_again", ONLY_OLD_IS_OLD),
        ("current-read-before-next", "test_controller_returns_at_each_request", ONE_OWNER),
        ("published-before-deleted", "test_controller_dies_at_each_request", DELETED_IN_TIME),
        ("empty-shard-not-moved", "test_group_joins", NOT_LEFT_FROZEN),
        ("maybe-forgotten-between-groups", "test_put_across_a_move", CERTAIN_VERSION),
        ("deleted-shard-keeps-its-keys", "test_moved_shards_are_freed", ASSERTION),
        ("whole-group-frozen", "test_shards_answer_while_others_move", ASSERTION),
        ("clerk-never-pauses", "test_waiting_clerk_is_patient", ASSERTION),
        ("same-number-taken-for-won", "test_rival_controllers", ASSERTION),
        ("every-group-starts-with-all-shards", "test_waiting_clerk_is_patient", SHARD_WAITS),
        ("published-before-the-moves", "test_moved_shards_are_freed", NOT_LEFT_FROZEN),
        ("loser-moves-its-own-shards", "test_rival_controllers", RIGHT_CONFIGURATION),
    ],
    ids=lambda value: getattr(value, "name", value),
)
def test_a_mistake_is_named(tmp_path, mutant, test, rule):
    error = attempt(test, 1, solution=plant_mutant(mutant, tmp_path))
    assert_breaks(Verdict.of(error), rule)
    golden(str(error))


@pytest.mark.parametrize("seed", range(1, 6))
@pytest.mark.parametrize("mutant", ["maybe-forgotten-between-groups", "maybe-forgotten-with-its-group-clerk"])
def test_a_forgotten_put_is_caught_whichever_server_the_clerk_asks_first(tmp_path, mutant, seed):
    error = attempt("test_put_across_a_move", seed, solution=plant_mutant(mutant, tmp_path))
    assert_breaks(Verdict.of(error), CERTAIN_VERSION)


def test_a_recovery_that_hangs_is_not_blamed_on_the_clerk_that_waits_for_it(tmp_path):
    before = "            self._finish(current, begun.configuration)\n"
    hangs = f"            import time; time.sleep(999)\n{before}"
    ChangedSolution("stuck", ROOT, "", [Replacement("shardkv/controller.py", before, hangs)]).write(tmp_path)

    def wait_for_a_frozen_shard(shard_cluster):
        cluster = shard_cluster()
        keys, new = Keys(cluster, [7]), cluster.moved([7], 2)
        cluster.spawn(cluster.controller.change_to, new)
        cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
        cluster.crash(cluster.controller.name)
        cluster.start_group(2)
        keys.check_aside(7)
        cluster.sleep(1)
        cluster.take_over(new)

    test = dataclasses.replace(graded_test("test_one_group"), _function=wait_for_a_frozen_shard)
    with contextlib.closing(Run(1, Options(solution=tmp_path))) as run:
        assert Verdict.of(test.attempt(run)).facts["call"] == "recover"


def test_a_clerk_that_reaches_only_the_leaders_is_stopped_when_a_leader_changes(shard_cluster):
    cluster = shard_cluster(groups=1)
    Keys(cluster, [7])
    with put_at_the_leaders(cluster, key_in(7, "new")) as clerk:
        cluster.crash(*cluster.leaders(1))
    assert not cluster.coordinator.is_up(clerk.name)


DELETE = 'err = source.insist("KV.delete", DeleteArgs(shard, new.number)).err'
LATE_DELETE = (
    'import threading; threading.Timer(1, source.insist, ["KV.delete", DeleteArgs(shard, new.number)]).start()'
)


@pytest.mark.parametrize(
    ("delete", "test", "rule"),
    [
        pytest.param(LATE_DELETE, "test_one_clerk_during_changes_unreliable", None, id="late, elsewhere"),
        pytest.param(LATE_DELETE, "test_moved_shards_are_freed", DELETED_IN_TIME.name, id="late, in its test"),
        pytest.param("pass", "test_group_joins", None, id="never, elsewhere"),
        pytest.param("pass", "test_one_clerk_during_changes_unreliable", SUBJECT_OCCURS.name, id="never, as a subject"),
    ],
)
def test_only_the_tests_about_deletes_demand_them(tmp_path, delete, test, rule):
    ChangedSolution("untidy", ROOT, "", [Replacement("shardkv/controller.py", DELETE, delete)]).write(tmp_path)
    error = attempt(test, 1, solution=tmp_path)
    assert (error and Verdict.of(error).rule) == rule


def test_the_raft_of_a_group_is_judged(tmp_path):
    solution = plant_mutant("shard-shares-its-dictionary-with-messages", tmp_path)
    error = attempt("test_server_misses_changes", 1, solution=solution)
    assert (Verdict.of(error).hosts[0], Verdict.of(error).facts["group"]) == ("2.1", "2")
    golden(str(error))


def test_a_clerk_may_wait_for_a_new_configuration_after_wrong_group(tmp_path):
    before = "                return reply.value, reply.version, reply.err\n"
    waits = (
        "            while reply is not None and self.directory.current().configuration == self.known:\n"
        "                time.sleep(RETRY_INTERVAL)\n"
    )
    ChangedSolution("waiting", ROOT, "", [Replacement("shardkv/clerk.py", before, before + waits)]).write(tmp_path)
    assert attempt("test_requests_come_again", 1, solution=tmp_path) is None


def test_a_clerk_may_have_missed_a_wrong_group_that_was_delivered(tmp_path):
    change = Replacement(
        "shardkv/clerk.py", "in_doubt or has_failed", "in_doubt or has_failed or err is Err.WRONG_GROUP"
    )
    ChangedSolution("impatient", ROOT, "", [change]).write(tmp_path)
    assert attempt("test_shards_move_to_and_fro", 1, solution=tmp_path) is None


def test_the_disks_of_a_group_are_probed(tmp_path):
    shutil.copytree(ROOT / "shardkv", plant_mutant("vote-not-saved", tmp_path) / "shardkv")
    golden(str(attempt("test_one_group", 1, solution=tmp_path)))


def test_an_older_file_of_messages_is_told_what_it_lacks(tmp_path):
    for folder in ("raft", "shardkv", "tests/correct/store/kvraft"):
        shutil.copytree(ROOT / folder, tmp_path / folder.rpartition("/")[2])
    messages = tmp_path / "kvraft" / "rpc.py"
    messages.write_text(messages.read_text().replace('OLD = "OLD"', ""))
    assert "part 5 needs two more members of Err" in str(attempt("test_one_group", 1, solution=tmp_path))


@pytest.mark.parametrize("test", ["test_old_controller_returns", "test_worker_comes_back"])
def test_it_passes_in_the_sandbox(test):
    assert sandboxed_run(ROOT, test, 1, allow_unsandboxed=True).text == ""


@pytest.mark.parametrize("servers", ["threads", "processes"])
def test_it_passes_on_the_real_clock(run_pytest, servers):
    tests = "test_groups_answer_while_others_are_down or test_word_count"
    result = run_pytest("--clock", "real", "--servers", servers, "-k", tests, tests=str(ROOT / "tests" / "labs"))
    result.assert_outcomes(passed=2)


def test_a_solution_of_parts_2_to_4_is_not_asked_for_more(run_pytest, tmp_path):
    solution = plant_mutant("double-vote", tmp_path)
    result = run_pytest("-m", "1A or 5B", "--solution", str(solution), tests=str(ROOT / "tests" / "labs"))
    result.assert_outcomes(skipped=15)
    assert list(rules_in(None).parts) == ["2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B"]
    assert list(rules_in(None, parts=["5A", "1A"]).parts) == ["1A", "5A"]


def test_timelines_show_which_group_has_a_shard(tmp_path, open_in_browser):
    with ShardCluster(Run(1, Options())) as cluster:
        cluster.start_group(2)
        Keys(cluster, [7])
        cluster.change_to(cluster.moved([7], 2))
    evidence = Evidence(cluster.run, NOT_LEFT_FROZEN.failed("look", shard=7), "test")
    served, frozen, moved = (each for each in evidence.trace.holdings if each.shard == 7)
    assert [(each.group, each.is_frozen) for each in (served, frozen, moved)] == [("1", 0), ("1", 1), ("2", 0)]
    assert served.end == frozen.start < moved.start < frozen.end < moved.end
    steps = [f"{kind}(shard 7, number 2)" for kind in ("freeze", "install", "delete")]
    whole_move = ["shard 7 from group 1 to 2, config 2: frozen, installed, deleted"]
    for story, moves in (listing_of(evidence.trace), steps), (Report.of(evidence).story, whole_move):
        texts = [event.text for event in story.events if "shard 7" in event.text and event.host == "k0"]
        assert list(dict.fromkeys(texts)) == moves, [event.text for event in story.events]
    assert "shard 7, frozen" in json.dumps(perfetto.trace_events(evidence.trace))
    write_run(tmp_path, evidence, Report.of(evidence))
    page = open_in_browser(tmp_path / "timeline.html")
    page.locator("html[data-ready]").wait_for()
    page.locator("#show-chart").click()
    page.get_by_role("button", name="Show the details").click()
    settle(page)
    assert "2.1" in page.locator("#states").inner_text()
