"""Checks of the verdicts; see sentences.py. This file has the phrases that claim no order, and imports the checks."""

from __future__ import annotations

from tests.harness.audit import verdict_checks_of_raft, verdict_checks_of_services
from tests.harness.audit.sentences import claims_no_order

__all__ = ["verdict_checks_of_raft", "verdict_checks_of_services"]

# Places in a log, and the rules that a verdict quotes.
claims_no_order("tester/judge/linearizability.py:_undecided", "let a client stop after a few timeouts")  # advice
claims_no_order("tester/judge/applied_commands.py:_commands", "the state at its last included index")
claims_no_order("tester/judge/log_matching.py:on_append", "terms never fall along a log")
claims_no_order("tester/judge/up_to_date.py:on_vote", "as its last entry")
claims_no_order("tester/judge/replica_records.py:difference", r"has taken no command after index \d+")
claims_no_order("tests/labs/test_2c_persistence.py:test_persist_alone", r"the command after index \d+")
claims_no_order("tester/judge/shard_rules.py:_move_answered", "an older number gets OLD, also after a delete")
claims_no_order("tester/judge/shard_rules.py:_operation_answered", "a key's version never goes back")

# What a test or a storm plans to do.
claims_no_order("tester/clusters/leader_changes.py:", "send a get to an old leader after a new one had committed")
claims_no_order("tester/clusters/storm/faults.py:_echo", r"requests of .* arrive again after")
claims_no_order("tester/clusters/storm/late.py:_delay", "arrives again after")
claims_no_order("tester/clusters/storm/late.py:_pause", r"right after \w+ \S+ has sent")
claims_no_order("tester/clusters/storm/small_scenario.py:_send", "arrives again after")
claims_no_order("tester/clusters/storm/streaks.py:_streak", r"restarts .* after a streak")
for _writer in ("adversary.py:_arm", "follow_up.py:_on_warning"):
    claims_no_order(f"tester/clusters/storm/{_writer}", r"^(?:right|[\d.]+ \w?s) after [^,]*, ")

# Options, values and inputs.
claims_no_order("tester/clusters/storm/txn_storm.py:txn_storm", "'last'")
claims_no_order("tests/labs/test_1a_mapreduce.py:", r"['\"]last\b")
for _writer in (
    "tester/clusters/leader_changes.py:__init__",
    "tests/labs/test_2a_election.py:test_long_outage",
    "tests/labs/test_3a_kvserver.py:test_lock_many_clients",
    "tests/labs/test_4a_kvraft.py:test_no_majority",
):
    claims_no_order(_writer, "^never$")

# The message of an exception, and a quoted line of code, are not the lab's.
claims_no_order("labrpc/simulation/coordinator.py:_control_overdue", r"\.py:\d+ in \S+: while .*")
claims_no_order("labrpc/simulation/coordinator.py:_fault", r"thread .* died: .*")
