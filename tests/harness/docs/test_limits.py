"""Checks that the limits in the handouts' requirements are the numbers that the graded tests and the judge enforce.

A limit that a graded test writes as a literal, instead of naming it, is not covered.
"""

from __future__ import annotations

import pkgutil
import re

import pytest

from tests.harness.docs.documents import DOCS

_PLACEHOLDER = re.compile(r"\{(?P<constant>[\w.]+)(?: in (?P<unit>\w+))?\}")

_FACTOR_BY_UNIT = {None: 1, "seconds": 1e-9, "milliseconds": 1e-6}
"""A placeholder names a unit only if its constant is in nanoseconds."""

LIMITS = [
    ("0", "of the key/value store) may take {tester.clusters.clerks.PATIENCE} seconds"),
    ("0", "or {tester.clusters.shard_cluster.PATIENCE} seconds in parts 5 and 6"),
    ("0", "every running handler returns within {tester.clusters.storm.calm.PATIENCE} seconds"),
    ("0", "end within {labrpc.simulation.shutdown.SHUTDOWN_NS in seconds} seconds after `kill()`"),
    ("1a", "starts another task within {tests.labs.test_1a_mapreduce.SLOW} seconds"),
    ("1a", "not finished {tester.clusters.mapreduce_cluster.TASK_TIMEOUT} seconds after it was assigned"),
    ("1a", "must start that task within {tester.clusters.mapreduce_cluster.PATIENCE} seconds"),
    ("1a", "returns `True` within {tester.clusters.mapreduce_cluster.PATIENCE} seconds"),
    ("1a", "at most {tester.clusters.mapreduce_cluster._MOST_REQUESTS} requests in one second"),
    ("1a", "a warning if it sends more than {tester.clusters.mapreduce_cluster._MANY_REQUESTS}."),
    ("2a", "more than {tester.judge.floods.MOST_PER_SECOND} requests per second"),
    ("2a", "only {tests.labs.test_2b_log.IDLE_RPCS} heartbeats per second"),
    ("2a", "must be longer than {tester.judge.election_timers.AT_ONCE_NS in milliseconds} ms"),
    ("2a", "and shorter than {tests.labs.test_2a_election.LONGEST_TIMEOUT} seconds"),
    ("2b", "span at least {tester.judge.following._SHORTEST_TIMEOUT_NS in milliseconds} ms"),
    ("2b", "apply a new command within {tester.clusters.raft_cluster._SECONDS_PER_START} seconds"),
    ("2b", "all its requests for {tests.labs.test_2b_log.SHORT_CUT_MS} ms"),
    ("2b", "may send {tests.labs.test_2b_log.MOST_KILOBYTES} kB in total"),
    ("2b", "each follower {tests.labs.test_2b_log.IDLE_RPCS} heartbeats per second"),
    ("2b", "is {tests.labs.test_2b_log.BEHIND} entries behind"),
    ("2b", "plus {tests.labs.test_2b_log.IDLE_RPCS} for each second"),
    ("2c", "allows {tests.labs.test_2c_persistence.REPAIR_TIME} seconds instead"),
    ("2d", "at most {tester.clusters.raft_cluster.MOST_RAFT_STATE} bytes"),
    ("2d", "The follower must catch up within {tester.clusters.situations.snapshots.CATCH_UP_TIME} seconds"),
    ("2d", "must still catch up within {tester.clusters.situations.snapshots.CATCH_UP_TIME} seconds"),
    ("3a", "return within {tester.clusters.clerks.PATIENCE} seconds"),
    ("3a", "at most {tests.labs.test_3a_kvserver.MOST_REQUESTS} requests in 2 seconds"),
    ("3a", "the lock within {tests.labs.test_3a_kvserver.LONGEST_HANDOVER} seconds after the holder"),
    ("3a", "never pause for more than {tests.labs.test_3a_kvserver.LONGEST_HANDOVER} seconds"),
    ("3b", "`submit` return within {tests.labs.test_3b_rsm.SLOWEST_REFUSAL} second"),
    ("3b", "down to {tests.labs.test_3b_rsm.MOST_IDLE_STATE} bytes"),
    ("3b", "waits for at least {tests.labs.test_3b_rsm.SHORTEST_TIMEOUT} second"),
    ("3b", "set `max_raft_state` to {tests.labs.test_3b_rsm.MAX_RAFT_STATE} or less"),
    ("3b", "down to {tester.clusters.storm.lab_storms._MOST_IDLE_RSM_STATE} bytes"),
    ("4a", "at most {tests.labs.test_4a_kvraft.MOST_REQUESTS} requests in 2 seconds"),
    ("4a", "within {tests.labs.test_4a_kvraft.SLOWEST_RECOVERY} seconds after the partition ends"),
    ("4a", "never pauses for more than {tests.labs.test_4a_kvraft.SLOWEST_RECOVERY} seconds"),
    ("4a", "fails, {tester.clusters.kv_traffic.PUTS} consecutive calls"),
    ("4a", "at most {tester.judge.floods.MOST_PER_SECOND} requests of each kind"),
    ("4b", "down to {tests.labs.test_4b_snapshots.MOST_RAFT_STATE} bytes"),
    ("4b", "snapshot has at most {tests.labs.test_4b_snapshots.MOST_SNAPSHOT} bytes"),
    ("4b", "less than {tests.labs.test_4b_snapshots.MOST_KEPT} bytes per request"),
    ("5a", "returns within {tester.clusters.shard_cluster.PATIENCE} seconds"),
    ("5a", "at most {tests.labs.test_5a_shards.MOST_REQUESTS} requests in 2 seconds"),
    ("5a", "within {tester.clusters.shard_traffic._MOST_PUTS} writes"),
    ("5a", "at most {tests.labs.test_5a_shards.MOST_GROWTH} times as large"),
    ("6a", "takes at most {tests.labs.test_6a_commit.OTHERS_WITHIN} seconds"),
    ("6a", "all finish within {tests.labs.test_6a_commit.CONTENTION_TIME} seconds"),
    ("6b", "by at most {tester.clusters.txn_traffic.GOES_ON_WITHIN} seconds in total"),
]
"""A handout, and a phrase of its requirements in which a constant's full name stands for the constant's value."""


def value_of(placeholder: re.Match[str]) -> str:
    value = pkgutil.resolve_name(placeholder["constant"]) * _FACTOR_BY_UNIT[placeholder["unit"]]
    return f"{value:,g}"


def requirements_of(handout: str) -> str:
    text = (DOCS / "handouts" / f"{handout}.md").read_text(encoding="utf-8")
    section = text.partition("\n## Requirements\n")[2].partition("\n## ")[0]
    return " ".join(section.split())


def test_the_requirements_state_the_limits_that_the_code_enforces():
    phrases = [(handout, _PLACEHOLDER.sub(value_of, phrase)) for handout, phrase in LIMITS]

    missing = [(handout, phrase) for handout, phrase in phrases if phrase not in requirements_of(handout)]

    assert missing == []


@pytest.mark.parametrize("handout", sorted(page.stem for page in (DOCS / "handouts").glob("[1-9]*.md")))
def test_no_requirement_links_to_the_details_instead_of_stating_its_limit(handout):
    exemptions = {"extra time", "*probe*"}

    links = re.findall(r"\[([^\]]+)\]\(\.\./test-details\.md", requirements_of(handout))

    assert set(links) <= exemptions
