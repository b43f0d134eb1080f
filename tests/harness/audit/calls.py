"""Checks the headings of the calls that a report shows, against the journal and Python's own stacks at its events."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.trail import Received, Trail
from labrpc.wire.journal import Booted, Controlled, Delivered, Returned
from tester.report.causes.chain import Link
from tester.report.story.events import Kind
from tester.trace.source_lines import SourceLines
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import Failure


def examine(failure: Failure, audit: Audit) -> None:
    for link in (link for link in failure.report.causes.chain if link.event):
        heading = f"{link.host} {link.text}, in {link.function} (event {link.event})"
        if link.event == link.handled:
            audit.add(Check.HANDLED_MESSAGE, _has_arrived(failure, link), heading)
        elif link.text == "raises":
            audit.add(Check.EVENT_OF_A_CALL, _has_raised(failure, link), heading)
        elif link.text == "runs at the restart":
            audit.add(Check.RESTART_OF_A_CALL, _has_restarted(failure, link), heading)
        else:
            audit.add(Check.EVENT_OF_A_CALL, _is_inside(failure, link), heading)


def examine_marks(failure: Failure, audit: Audit) -> None:
    story = failure.report.story
    for number, link in enumerate(failure.report.causes.brief_chain if story.events else (), 1):
        audit.add(Check.CALL_HAS_A_ROW, [row.call for row in story.events].count(number) == 1, link.heading)
        if site := story.marked_sites.get(number):
            is_true = _has_made_a_row(failure, link, site) or _has_decided_on_the_message(failure, link, site)
            audit.add(Check.MARKED_STATEMENT, is_true, f"{site} in {link.heading}")


def _has_decided_on_the_message(failure: Failure, link: Link, site: str) -> bool:
    """Whether the source has a decision at `site`, and the thread that received the call's message then ran it."""
    recording, (file, _, line) = failure.evidence.recording, site.rpartition(":")
    sent = recording.origins.get(link.handled)
    if site != link.deciding_site or sent is None or int(line) not in _lines_of_decisions(recording.sources[file]):
        return False
    trails = (trail for trail in failure.evidence.recorder.trails if trail.host == link.host)
    return any(origin == sent for trail in trails for origin in _last_messages_at(trail, site))


def _last_messages_at(trail: Trail, site: str) -> Iterator[Origin]:
    """For each execution of `site`, yields the origin of the last message that its thread had received."""
    thread_by_position = {turn.step: turn.thread for turn in trail.turns}
    thread, origin_by_thread = None, {}
    for position, entry in enumerate(trail):
        thread = thread_by_position.get(position, thread)
        if type(entry) is Received and not entry.is_applied:
            origin_by_thread[thread] = entry.origin
        elif type(entry) is str and entry.startswith(f"{site}@") and thread in origin_by_thread:
            yield origin_by_thread[thread]


def _lines_of_decisions(source: str) -> set[int]:
    nodes = [node.pattern if isinstance(node, ast.match_case) else node for node in ast.walk(ast.parse(source))]
    return {node.lineno for node in nodes if isinstance(node, ast.If | ast.While | ast.pattern)}


def _has_made_a_row(failure: Failure, link: Link, site: str) -> bool:
    recording, report = failure.evidence.recording, failure.report
    sites = {f"{site.rpartition(':')[0]}:{line}" for line in SourceLines(recording.sources).line_numbers(site)}
    if report.verdict.place in sites:
        return True
    origin = recording.origins.get(link.event)
    is_of_the_host = origin is not None and origin.host == link.host
    if is_of_the_host and (sites & {*origin.stack} or _ends_in_a_helper(failure, link, site)):
        return True
    if is_of_the_host and _returns_through_finally(recording.sources, site, origin.stack[0]):
        return True
    rows = [row for row in report.story.events if row.host == link.host and row.kind in (Kind.CHANGE, Kind.ROLE)]
    last_row_at = max((row.at for row in rows), default=-1)
    writes = (change.origin for change in recording.changes if change.origin.host == link.host)
    return any(sites & {*write.stack[:1]} and min(write.at, report.trace.end) <= last_row_at for write in writes)


def _ends_in_a_helper(failure: Failure, link: Link, site: str) -> bool:
    """Whether `site` is the last line of a call whose result came right after a statement of another function.

    A result leaves the host after its call has returned, so its origin has only that statement instead of a stack.
    """
    recording, function = failure.evidence.recording, link.function.partition("(")[0]
    function_at = SourceLines(recording.sources).function
    if type(failure.events[link.event - 1]) is not Returned:
        return False
    own_sites = [line.site for line in link.lines if function_at(line.site) == function]
    return own_sites[-1:] == [site] and function_at(recording.origins[link.event].stack[0]) != function


def _returns_through_finally(sources: Mapping[str, str], site: str, last_site: str) -> bool:
    """Whether `site` is a `return` in a `try` statement whose `finally` clause has the call's last statement."""
    (file, _, line), (last_file, _, last_line) = site.rpartition(":"), last_site.rpartition(":")
    if file != last_file:
        return False
    for statement in ast.walk(ast.parse(sources[file])):
        if isinstance(statement, ast.Try) and statement.finalbody:
            returns = {node.lineno for node in ast.walk(statement) if isinstance(node, ast.Return)}
            if int(line) in returns and statement.finalbody[0].lineno <= int(last_line) <= statement.end_lineno:
                return True
    return False


def _has_arrived(failure: Failure, link: Link) -> bool:
    """Whether the message had reached the call's host when the call ran."""
    sent = failure.events[link.event - 1]
    arrivals = (event.at for event in failure.events if type(event) is Delivered and event.message == sent.message)
    return sent.target == link.host and any(at <= link.at for at in arrivals)


def _has_raised(failure: Failure, link: Link) -> bool:
    origin = failure.evidence.recorder.raised.origin
    return (origin.host, origin.at) == (link.host, link.at) and link.place_of(link.failing_site) is not None


def _has_restarted(failure: Failure, link: Link) -> bool:
    event = failure.events[link.event - 1]
    return type(event) is Booted and event.incarnation > 1 and (event.host, event.at) == (link.host, link.at)


def _is_inside(failure: Failure, link: Link) -> bool:
    """Whether the function was on the stack when the event was made, or the event is the result of that function."""
    recording, event = failure.evidence.recording, failure.events[link.event - 1]
    origin, function = recording.origins[link.event], link.function.partition("(")[0]
    is_sent = link.text.startswith(("answers ", "sends "))
    if origin.host != link.host or link.at != (event.at if is_sent else origin.at):
        return False
    if link.text.startswith("answers "):  # only the handler itself answers
        return event.method.rpartition(".")[2] == function.rpartition(".")[2]
    if type(event) is Returned:
        calls = (other for other in failure.events if type(other) is Controlled and other.control == event.control)
        return next(calls).name == function.rpartition(".")[2]
    return function in map(SourceLines(recording.sources).function, origin.stack)
