"""Finds the subject that a verdict names, either as one of its facts or through the call that it is about."""

from __future__ import annotations

from itertools import takewhile

from labrpc import shard_of
from labrpc.base import code_rules
from labrpc.base.host_names import group_of, is_clerk
from tester.judge.graded_rules import JOB_ENDS
from tester.judge.linearizability import rival_events
from tester.report.case import Case
from tester.report.subjects.configuration import Configuration
from tester.report.subjects.file import File
from tester.report.subjects.key import Key, Lock
from tester.report.subjects.shard import Shard
from tester.report.subjects.subject import ServiceCase, Subject
from tester.report.subjects.traffic import Exchange, atoms_of, deciding_exchange, exchanges_in
from tester.report.subjects.transaction import Transaction
from tester.trace.run_elements import RAFT, STORE, Call


def subject_of(run: Case) -> Subject | None:
    """Returns None for a failure of Raft, and for a service whose messages the lab does not know."""
    trace = run.trace
    if run.topic.is_rafts_safety or run.topic.failure == "code alone" or run.verdict.breaks(code_rules.NO_DEADLOCK):
        return None
    if set(trace.servers) == {"coordinator", "storage"} and all(clerk[0] == "w" for clerk in trace.clerks):
        return _of_a_job(_case(run))
    if trace.services - {RAFT} != {STORE}:
        return None
    case = _case(run)
    is_sharded = "k0" in trace.clerks and any(map(group_of, trace.servers))
    return _of_a_sharded_store(case) if is_sharded else _of_a_store(case)


def _of_a_store(case: ServiceCase) -> Subject | None:
    for call in case.calls:
        match call.name, call.args:
            case "acquire" | "release", (str(name),):
                return Lock(case, name)
            case "get" | "put", (str(key), *_) if not case.is_waiting:  # no value of a key makes a clerk wait
                return Key(case, key)
    return None


def _of_a_sharded_store(case: ServiceCase) -> Subject | None:
    name, args = (case.calls[0].name, case.calls[0].args) if case.calls else ("", ())
    if name in ("get", "put", "commit") and any(call.name == "commit" for call in case.trace.calls):
        return Transaction(case)
    key = args[0] if name in ("get", "put") else case.verdict.facts.get("key")
    if isinstance(key, str):
        return Shard(case, shard_of(key), key)
    shard = case.verdict.facts.get("shard")
    if type(shard) is int:
        return Shard(case, shard)
    is_about_a_result = any(call.end_order == case.verdict.blamed_event for call in case.calls)
    is_about_a_move = not (is_about_a_result or case.verdict.breaks(code_rules.THREADS_SURVIVE))
    if case.witness is not None and case.witness.move is not None and is_about_a_move:
        return Shard(case, case.witness.move.shard)
    return Configuration(case) if case.calls else None


def _of_a_job(case: ServiceCase) -> Subject | None:
    name = case.verdict.facts.get("file")
    if case.verdict.breaks(code_rules.THREADS_SURVIVE):
        name = _last_used_file(case)
    if isinstance(name, str):
        return File(case, name)
    return File(case, "out-") if case.verdict.breaks(JOB_ENDS) else None  # some output is still to come


def _last_used_file(case: ServiceCase) -> str | None:
    """Returns the file over which a worker has probably stumbled. Of files read in parallel, a missing one counts."""
    own = (each for each in reversed(case.exchanges) if each.sender in case.verdict.hosts[:1] and each.reply)
    uses = list(takewhile(lambda each: each.name in ("read", "rename"), own))
    failures = [use for use in uses if use.reply and use.reply.body in (None, False)]
    for use in (failures or uses)[:1]:
        return str(next(atoms_of(use.request.body), ""))
    return None


def _case(run: Case) -> ServiceCase:
    trace, verdict = run.trace, run.verdict
    exchanges = exchanges_in(trace, run.failed_at)
    blamed = next((each for each in reversed(exchanges) if each.includes(verdict.blamed_event)), None)
    calls = _calls(run, blamed)
    case = ServiceCase(trace, verdict, exchanges, calls, blamed)
    if calls and (blamed is None or case.is_waiting):
        return case._replace(witness=deciding_exchange(calls[0], exchanges))
    return case


def _calls(run: Case, blamed: Exchange | None) -> list[Call]:
    """Returns the clients' calls that the verdict is about, the blamed one first."""
    calls = [call for call in run.named_calls if is_clerk(call.host)]
    if blamed is not None and blamed.call is not None and blamed.call not in calls:
        calls.insert(0, blamed.call)
    if not calls and is_clerk(run.host):
        calls = [call for call in run.trace.calls if call.host == run.host and call.order <= run.failed_at][-1:]
    event = run.verdict.blamed_event
    # Of two results that contradict each other, the earlier one was right until the later operation began.
    later_rivals = (call for call in calls if call.end_order in rival_events(run.verdict) and call.order > event)
    event = max((rival.end_order for rival in later_rivals), default=event)
    return sorted(calls, key=lambda call: (event not in (call.order, call.end_order), call.host != run.host))
