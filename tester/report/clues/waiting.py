"""Clues about calls that do not return: what the clerk hears again and again, or what a submit's server has done."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.wire.codec import Record
from tester.base.text import seconds
from tester.judge.graded_rules import DISTINCT_RESULTS, OWN_RESULT
from tester.judge.trace.clerk_run import ClerkRequest
from tester.judge.trace.message_text import words
from tester.judge.trace.run_elements import Call
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["equal_results", "start_that_waits", "what_a_clerk_hears", "what_a_submit_waits_for", "whose_result"]

_LATEST = 40
_LONG_NS = 1_000_000_000
_RACE_NS = 2_000_000


@about(CALLS_RETURN)
def what_a_clerk_hears(run: JudgedRun) -> Iterator[Clue]:
    """The latest requests of a clerk that hangs, each kind with its answer."""
    exchanges = run.clerks.exchanges.get(run.host, [])[-_LATEST:]
    if not exchanges:
        return
    kinds: Counter[str] = Counter()
    written = {each.value for each in run.clerks.exchanges[run.host] if each.is_put}
    for each in exchanges:
        answer = f"answered {each.error}" if each.answer_order else "not answered"
        if each.answer_order and not each.is_put and each.error == "OK":
            own = " that it has put itself" if each.value and each.value in written else ""
            answer = f"answered {each.value!r}{own}"
        asked = f"put({each.key!r}, …, version {each.version})" if each.is_put else each.asked
        kinds[f"{asked} to server {each.request.target}, {answer}"] += 1
    text = "; ".join(f"{f'{count} times' if count > 1 else 'once'} {kind}" for kind, count in kinds.most_common(3))
    since = seconds(exchanges[0].request.sent)
    text += _contradiction(exchanges)
    last, wanted = exchanges[-1], run.clerks.calls[run.host][-1]
    if not last.answer_order and run.reading.end - last.request.sent > _LONG_NS:
        text += f"; it has waited for that answer since {seconds(last.request.sent)}"
    elif wanted.name == "acquire" and wanted.args and not any(str(wanted.args[0]) in each.key for each in exchanges):
        text += f": it wants lock {str(wanted.args[0])!r}, and asks for another key"
    yield Clue(
        f"the latest requests of clerk {exchanges[0].request.source[1:]}, since {since}: {text}",
        (exchanges[-1].request.order,),
    )


def _contradiction(exchanges: Sequence[ClerkRequest]) -> str:
    """Whether a server says that there is no such key, and refuses to create it."""
    missing = {(each.key, each.request.target) for each in exchanges if not each.is_put and each.error == "NO_KEY"}
    for each in exchanges:
        if each.is_put and each.version == 0 and each.error == "VERSION" and (each.key, each.request.target) in missing:
            return f": server {each.request.target} says that there is no {each.key!r}, and that its version is not 0"
    return ""


@about(CALLS_RETURN)
def what_a_submit_waits_for(run: JudgedRun) -> Iterator[Clue]:
    """Whether the server of a submit that hangs still leads, and what it has applied since the call."""
    submits = [call for call in run.clerks.calls[run.host] if call.name == "submit"]
    open_calls = [call for call in submits if call.end is None]
    if run.facts.get("call") != "submit" or not open_calls:
        return
    server, call = run.host, open_calls[0]
    led = [
        (appends[0].message.order, appends[-1].message.sent, term)
        for (name, term), appends in run.appends_by_leader.items()
        if name == server and appends[0].message.order < call.order
    ]
    _, last, term = max(led, default=(0, 0, 0))
    began = f"the oldest submit that waits began at {seconds(call.start)}"
    if last < call.start:
        yield Clue(
            f"{began}, when server {server} did not lead{' any more' if term else ''}: what did start return?",
            (call.order,),
        )
        return
    if run.reading.end - last > _LONG_NS:
        returned = [each for each in submits if each.end is not None and each.start <= last <= each.end]
        some = (
            f"; {len(returned)} of {len(returned) + len(open_calls)} that waited then have returned" if returned else ""
        )
        yield Clue(
            f"{began}; server {server} led term {term} only until {seconds(last)}: a submit returns when its server "
            f"stops leading in that term{some}",
            (call.order,),
        )
        return
    commit = max((each.commit for each in run.appends if each.message.source == server), default=0)
    last_index = run.highest_applied(server, run.reading.events)
    done = f"has put all commands up to index {last_index} into apply_ch: who takes them out, and tells the submit?"
    if last_index < commit:
        done = (
            f"has put nothing after index {last_index} into apply_ch, though it says that index {commit} is committed"
        )
    yield Clue(f"{began}; server {server} has led term {term} all the time, and {done}", (call.order,))


@about(OWN_RESULT)
def whose_result(run: JudgedRun) -> Iterator[Clue]:
    """Why a submit may have got a result that is not its own: a snapshot, or marks that are not unique."""
    server = run.host
    ends = [call.end for call in run.clerks.calls[server] if call.name == "submit" and call.end is not None]
    taken = [note for note in run.notes(server, "snapshot") if any(abs(note.at - end) < _RACE_NS for end in ends)]
    if taken and not run.facts.get("has_value"):
        yield Clue(
            f"submits at server {server} returned just as it took the leader's snapshot of index {taken[-1].value}, at "
            f"{seconds(taken[-1].at)}: what a snapshot covers need not be the request that waited there",
            (taken[-1].order,),
        )
        return
    marks: dict[str, tuple[int, str]] = {}
    for index, command in run.commands.items():
        if not isinstance(command, Record) or len(command.fields) < 2:
            continue
        name, mark = next(iter(command.fields.items()))
        first, text = marks.setdefault(repr(mark), (index, words(command)))
        if first != index:
            yield Clue(
                f"index {first} and index {index} of the log have the same {name}: {text} and {words(command)}; by "
                "what does a submit know its own entry?"
            )


@about(CALLS_RETURN)
def start_that_waits(run: JudgedRun) -> Iterator[Clue]:
    """For a call of `start` that does not return."""
    if run.facts.get("call") == "start":
        yield Clue("start returns at once: who called it learns of the agreement through apply_ch, or never")


@about(DISTINCT_RESULTS)
def equal_results(run: JudgedRun) -> Iterator[Clue]:
    """Submits that returned the same value at the same moment."""
    results: dict[str, list[Call]] = defaultdict(list)
    for call in run.reading.calls:
        if call.name == "submit" and call.end is not None:
            results[repr(call.result)].append(call)
    for text, calls in results.items():
        for one, other in pairwise(calls):
            if one.host == other.host and one.end is not None and other.end is not None:
                yield Clue(
                    f"two submits at server {one.host} returned {text}, at {seconds(one.end)} and "
                    f"{seconds(other.end)}: where does the result of one wait until its submit takes it?",
                    (one.end_order, other.end_order),
                )
