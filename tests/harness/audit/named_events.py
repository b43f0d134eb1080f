"""Checks that verdicts name their events: in the code that makes them, and in a failed run."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from typing import Any

from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Delivered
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
    "tester/clusters/storm/adversary.py:_job": "it narrows a type",
    "tester/clusters/storm/calm.py:converge": "it narrows a type",
    "tester/clusters/subjects/of_raft.py:_await_heartbeats": _ABSENT,
    "tester/clusters/subjects/of_raft.py:_force_a_snapshot": _ABSENT,
    "tester/clusters/txn_cluster.py:clerk": "it narrows a type",
    "tester/clusters/txn_traffic.py:check": "no single get of a sum is wrong, since the history is serializable",
    "tester/judge/convergence.py:lack": _CALLER,
    "tester/judge/data_races.py:verdict_on": "its place in the code locates it",
    "tester/judge/job_output.py:fault_in": _CALLER,
    "tester/judge/replica_records.py:difference": _CALLER,
    "tester/judge/replica_records.py:unrestored": _CALLER,
    "tests/labs/test_2b_log.py:test_rpc_count": "two asserts compare the results of twelve calls with each other",
    "tests/labs/test_2c_persistence.py:churn": "it compares all commands with the whole log",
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


def problems_of(verdict: Verdict, journal: Sequence[Any]) -> Iterator[str]:
    """Yields what is wrong with the events of `verdict`. Their numbers must be those of `journal`."""
    if not verdict.events:
        is_listed = verdict.rule == "assertion" and any(
            place.split("/")[-1].partition(":")[0] == verdict.place.partition(":")[0] for place in PLACES_WITHOUT_EVENTS
        )
        if not is_listed and verdict.rule not in RULES_WITHOUT_EVENTS:
            yield f"no event in verdict: {verdict}"
    elif verdict.blamed_event not in verdict.events:
        yield f"event {verdict.blamed_event} is not among {verdict.events} in verdict: {verdict}"
    elif any(type(journal[number - 1]) is Delivered for number in verdict.events[:-1]):
        yield f"a delivery in place of its message in verdict: {verdict}"
