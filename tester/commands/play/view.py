"""Builds the data that the page shows: the timeline of a session's latest events, and the state of the controls."""

from __future__ import annotations

from collections import Counter
from typing import Any

from labrpc.analysis.recording.recording import Change, Recording
from labrpc.base.host_names import host_title, is_clerk
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.service_cluster import WithClerks
from tester.commands.play.session import Session
from tester.engine.plays.story import kind_of
from tester.report.case import Case
from tester.report.causes.find_causes import Causes, find_causes
from tester.report.clues.find_clues import clues_of
from tester.report.drawings.page_cause import PageCause, cause_of
from tester.report.drawings.page_code import code_of
from tester.report.drawings.page_data import data_of
from tester.report.drawings.page_states import RoleBar, role_bars
from tester.trace import message_text
from tester.trace.run_elements import RunTrace

_MOST_FLIGHTS = 60


def view_of(session: Session) -> dict[str, Any]:
    """Returns the session's state as JSON data for the page. The page passes the item "run" to `showRun`."""
    story, verdict, recorder, now = session.story, session.verdict, session.run.code_recorder, session.now
    assert recorder is not None
    cluster, trace = story.cluster, session.states.trace(now)
    causes = Causes()
    if verdict:
        case = Case(trace, verdict)
        causes = find_causes(case, clues_of(case, cluster.protocol) if trace.is_whole else [], recorder)
    run = data_of(trace, verdict_at=now if verdict else None, verdict=verdict)
    margin = max(now - trace.begin, 10**6) // 50
    run |= {
        "is_live": True,
        "span": [trace.begin - margin, now + margin],
        "cause": cause_of(PageCause.of(causes), verdict, recorder.recording),
        "code": code_of(_recent(recorder.recording, trace), run["hosts"]),
    }
    warnings = [text for text in cluster.coordinator.warnings if text not in story.setbacks]
    last_bars = {server: bars[-1] for server, bars in role_bars(trace).items()}
    return {
        "run": run,
        "title": session.opening.title,
        "now": now,
        "verdict": verdict.text if verdict else "",
        "clues": [*(clue.text for clue in causes.clues), *dict.fromkeys(warnings)],
        "troubles": session.troubles,
        "is_halted": session.is_halted,
        "setbacks": story.setbacks,
        "caption": story.caption,
        "has_slow_timers": story.has_slow_timers,
        "ahead": len(session.ahead),
        "can_undo": session.can_undo,
        "steps": [*(str(step) for _, step in session.steps), *(f"{step}  # not reached" for step in session.unreached)],
        "work": "store" if isinstance(cluster, WithClerks) else "raft" if isinstance(cluster, RaftCluster) else "",
        "servers": [_server(session, name, last_bars.get(name)) for name in cluster.names],
        "flights": _flights(session, trace),
    }


def _server(session: Session, name: str, last_bar: RoleBar | None) -> dict[str, Any]:
    coordinator = session.story.cluster.coordinator
    return {
        "name": _argument(name),
        "title": host_title(name),
        "role": last_bar.role if last_bar else "",
        "term": last_bar.term if last_bar else None,
        "is_up": coordinator.is_up(name),
        "is_paused": coordinator.is_paused(name),
        "side": session.story.side_of(name),
    }


def _flights(session: Session, trace: RunTrace) -> list[dict[str, Any]]:
    in_flight, seen, found = session.story.in_flight, Counter[tuple[str, ...]](), []
    held = {flight.sequence for flight in in_flight.held}
    for flight in in_flight.all()[:_MOST_FLIGHTS]:
        (source, target), kind, message = flight.ends, kind_of(flight), trace.messages.get(flight.message)
        request = trace.messages.get(flight.rpc.message) if flight.is_reply else None
        found.append(
            {
                "message": flight.message,
                "kind": kind,
                "source": _argument(source),
                "to": _argument(target),
                "nth": seen[kind, source, target],
                "label": message_text.label_of(message, message_text.kind_of(message, request)) if message else kind,
                "is_held": flight.sequence in held,
                "may_double": flight.is_reply or not is_clerk(source),
            }
        )
        seen[kind, source, target] += 1
    return found


def _argument(host: str) -> int | str:
    return int(host) if host.isdigit() else host


def _recent(recording: Recording, trace: RunTrace) -> Recording:
    """Trims `recording` in place to the period of `trace`. For each field, the last change before it is kept too."""
    older: dict[tuple[str, str], Change] = {}
    for change in recording.changes:
        if change.origin.at < trace.begin:
            older.pop(key := (change.origin.host, change.field), None)
            older[key] = change
    recording.changes[:] = [*older.values(), *(new for new in recording.changes if new.origin.at >= trace.begin)]
    recording.origins = {order: origin for order, origin in recording.origins.items() if order > trace.left_out}
    return recording
