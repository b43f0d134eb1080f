"""Checks that verdicts and clues name their events: in the code that makes verdicts, and in a failed run."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Sequence
from typing import Any

from labrpc.base.verdict import RULES, Verdict
from labrpc.wire.journal import Delivered
from tester.report.clues.clue import Clue
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.journal_facts import clock
from tests.harness.conftest import ROOT

SOURCES = "labrpc/simulation", "tester/clusters", "tester/judge", "tests/labs"

_CALLER = "its caller adds the events"
_ABSENT = "it is about something that has not happened in the whole run"

PLACES_WITHOUT_EVENTS = {
    "labrpc/simulation/coordinator.py:_fault": "its place in the code locates it",
    "labrpc/simulation/disturbance.py:_drawn_schedule": "it narrows a type",
    "labrpc/simulation/event_loop.py:_run_clock": "the whole run is too long",
    "tester/clusters/leader_changes.py:_demand_a_get_at": _ABSENT,
    "tester/clusters/service_cluster.py:_miscounted": _CALLER,
    "tester/clusters/shard_cluster.py:_unfinished_move": _CALLER,
    "tester/clusters/storm/adversary.py:_job": "it narrows a type",
    "tester/clusters/storm/calm.py:converge": "it narrows a type",
    "tester/clusters/about/of_raft.py:_await_heartbeats": _ABSENT,
    "tester/clusters/about/of_raft.py:_force_a_snapshot": _ABSENT,
    "tester/clusters/txn_cluster.py:clerk": "it narrows a type",
    "tester/judge/convergence.py:_no_leader": _CALLER,
    "tester/judge/data_races.py:verdict_on": "its place in the code locates it",
    "tester/judge/durability.py:_compares_logs": "it narrows a type",
    "tester/judge/job_output.py:_fault_in_lines": _CALLER,
    "tester/judge/job_output.py:fault_in": _CALLER,
    "tester/judge/replica_records.py:difference": _CALLER,
    "tester/judge/replica_records.py:unrestored": _CALLER,
}
"""The `file:function` of each assert or verdict that names no event, with the reason."""

RULES_WITHOUT_EVENTS = {
    **dict.fromkeys(
        ("starts", "is-implemented", "threads-survive", "no-deadlock", "no-spin", "no-misuse", "no-race", "error"),
        "its place in the code locates it",
    ),
    **dict.fromkeys(("process-works", "run-budget", "run-limit", "time-limit"), "it is about the whole run"),
    **dict.fromkeys(("subject-occurs", "leader-in-time"), "the message that it would name may never have been sent"),
}


def places_without_events() -> set[str]:
    """Returns the `file:function` of each assert or verdict in `SOURCES` that is given no events."""
    return {
        f"{file.relative_to(ROOT).as_posix()}:{function}"
        for folder in SOURCES
        for file in (ROOT / folder).rglob("*.py")
        for function in unnamed_in(ast.parse(file.read_text(encoding="utf-8")))
    }


def unnamed_in(node: ast.AST, function: ast.FunctionDef | None = None) -> Iterator[str]:
    match node:
        case ast.With([ast.withitem(ast.Call(ast.Attribute(attr="examining")))]):
            return
        case ast.FunctionDef():
            function = function or node
        case ast.Assert() | ast.Raise(ast.Call(ast.Name("AssertionError"))) if function:
            yield function.name
        case ast.Call(ast.Attribute(attr="broken" | "failed"), keywords=keywords) if function:
            is_added = any(isinstance(name, ast.Name) and name.id == "naming" for name in ast.walk(function))
            if not is_added and all(keyword.arg != "events" for keyword in keywords):
                yield function.name
    for child in ast.iter_child_nodes(node):
        yield from unnamed_in(child, function)


def examine_verdict(verdict: Verdict, journal: Sequence[Any], audit: Audit) -> None:
    """Checks the events of `verdict`. Their numbers must be those of `journal`."""
    is_listed = verdict.rule == "assertion" and any(
        place.split("/")[-1].partition(":")[0] == verdict.place.partition(":")[0] for place in PLACES_WITHOUT_EVENTS
    )
    if not is_listed and verdict.rule not in RULES_WITHOUT_EVENTS:
        audit.add(Check.VERDICT_HAS_EVENTS, bool(verdict.events), verdict)
    if verdict.events:
        audit.add(Check.BLAMED_EVENT, verdict.blamed_event in verdict.events, verdict)
        earlier = [type(journal[number - 1]) for number in verdict.events[:-1]]
        audit.add(Check.MESSAGE_NOT_DELIVERY, Delivered not in earlier, verdict)


def examine_clue(clue: Clue, verdict: Verdict, journal: Sequence[Any], audit: Audit) -> None:
    audit.add(Check.CLUE_HAS_EVENTS, bool(clue.orders), clue)
    if printed := set(re.findall(r"\b(\d+\.\d{3}) s\b", clue.text)):
        audit.add(Check.TIMES_OF_A_CLUE, printed <= {clock(journal[number - 1]) for number in clue.orders}, clue)
    # Only the events of a violation of safety date the failure. A thread's death ends the run, as a timeout does.
    if verdict.events and RULES[verdict.rule].kind == "safety" and verdict.rule != "threads-survive":
        audit.add(Check.CLUE_IS_EARLIER, max(clue.orders, default=0) <= max(verdict.events), clue)
