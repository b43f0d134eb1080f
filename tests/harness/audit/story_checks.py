"""Checks every event of a story against the raw journal or the recording, and not against the story's trace."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import Any

from labrpc.base.host_names import host_title
from labrpc.wire import journal
from tester.judge.linearizability import rival_events
from tester.report.causes.chain import Link
from tester.report.story.events import ARROWS, Kind, Story, StoryEvent
from tests.harness.audit import held_threads
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.deeds import fields_of, is_refusal
from tests.harness.audit.failures import Failure
from tests.harness.audit.journal_facts import APPEND, INSTALL, VOTE
from tests.harness.audit.raw_journal import decoded, is_rounded
from tests.harness.audit.state_checks import LOG_ROW
from tests.harness.audit.subject_checks import MOVE_ROW

_NOTES = {
    r"(applies|Raft delivers) .*": journal.Applied,
    r"(installs|loads|applies|gives) .*snapshot.*": journal.Applied,
    r"\[apply_ch\] an ApplyMsg with neither .*": journal.Applied,
    r"(saves|last save) .*": journal.Saving,
    r"save \d+ is durable": journal.Saved,
    r"\w+\(.* begins": journal.Controlled,
    r"\w+\(.* (returns|says:).*": journal.Returned,
}
"""The words of a note -> the event that it must be."""
_FAULTS = {"crashes": journal.Stopped, "is shut down": journal.Stopped, "restarts": journal.Booted}
_FAULTED = {"disconnected": "disconnect", "paused": "pause", "resumed": "resume"}
_NOUNS = {VOTE: "vote request", APPEND: "append", INSTALL: "snapshot"}


def examine(story: Story, failure: Failure, audit: Audit) -> None:
    if not story.events:
        return
    times, lanes = [event.at for event in story.events], {lane.host for lane in story.lanes}
    has_lanes = all(host in lanes for event in story.events for host in event.hosts)
    rivals = rival_events(failure.report.verdict)
    has_one_failure = sum(event.is_failure for event in story.events if event.order not in rivals) == 1
    audit.add(Check.STORY_IN_ORDER, times == sorted(times) and has_lanes and has_one_failure, story.events)
    run, links = _Run(failure), failure.report.causes.brief_chain
    for place, event in enumerate(story.events):
        if event.call:
            audit.add(Check.CALL_OF_AN_EVENT, run.involves(event, links[event.call - 1]), event)
        if event.kind in ARROWS:
            run.examine_arrow(event, audit)
        elif event.kind == Kind.FOLD:
            audit.add(Check.FOLD_IS_TRUE, run.has_fold(event, *story.events[place - 1 : place + 2 : 2], story), event)
        elif event.kind != Kind.ROLE and not (LOG_ROW.fullmatch(event.text) or MOVE_ROW.fullmatch(event.text)):
            check, holds = run.judge(event)
            audit.add(check, holds, event)


class _Run:
    def __init__(self, failure: Failure) -> None:
        self._failure, self._events = failure, failure.events
        self._sent = {event.message: event for event in self._events if type(event) is journal.Sent}
        self._requests = [event for event in self._sent.values() if not event.reply_to]
        self._arrivals = defaultdict(list)
        for event in self._events:
            if type(event) is journal.Delivered:
                self._arrivals[event.message].append(event.at)

    def _raw(self, event: StoryEvent) -> Any:
        """Returns the journal's event that `event` claims to be, or None if that happened at another time."""
        raw = self._events[event.order - 1] if 0 < event.order <= len(self._events) else None
        return raw if raw is not None and raw.at == event.at else None

    def involves(self, event: StoryEvent, call: Link) -> bool:
        """The result of a get also involves the server whose answer has that result."""
        if call.host in event.hosts or not call.event:
            return call.host in event.hosts
        answer, result = self._events[call.event - 1], self._raw(event)
        is_its_answer = (
            type(answer) is journal.Sent and answer.target == event.host and type(result) is journal.Returned
        )
        return is_its_answer and decoded(result)[1] == fields_of(answer).get("version", decoded(result)[1])

    # -------------------------------------------------------------- arrows

    def examine_arrow(self, event: StoryEvent, audit: Audit) -> None:
        raw = self._raw(event)
        sent = self._sent.get(raw.message) if type(raw) is _kind_of_arrow(event) else None
        audit.add(Check.ARROW_ENDS, sent is not None and (sent.source, sent.target) == event.hosts, event)
        if sent is None:
            return
        audit.add(Check.ARROW_FATE, self._has_fate(event, sent), event)
        if sent.method in (VOTE, APPEND, INSTALL):
            asked = fields_of(self._sent.get(sent.reply_to))
            audit.add(Check.ARROW_LABEL, _is_true_label(event.text, fields_of(sent), asked), event)

    def _has_fate(self, arrow: StoryEvent, sent: Any) -> bool:
        report, arrivals = self._failure.report, self._arrivals[sent.message]
        is_unread = bool(arrivals) and self._failure.witness.is_unread(sent.message)
        if "(call timed out)" in arrow.text:
            return arrow.kind == Kind.LOST and is_unread
        if arrow.kind == Kind.LOST:
            is_dropped = any(type(each) is journal.Dropped and each.message == sent.message for each in self._events)
            return is_dropped and not arrivals
        if arrow.kind == Kind.SENT:
            failed_at = max(event.at for event in report.story.events if event.is_failure)
            return all(at >= failed_at for at in arrivals)
        if is_unread and report.recording:  # without a recording, a head only says that the reply reached the host
            return False
        if arrow.kind == Kind.LATE:
            said = re.search(r"(sent at|copy from) ([\d.]+) s", arrow.text)
            fitting_arrivals = arrivals[1:] if said[1] == "copy from" else arrivals[:1]
            return arrow.at in fitting_arrivals and is_rounded(sent.at / 1e9, said[2])
        return bool(arrivals)

    # -------------------------------------------------------------- everything else

    def judge(self, event: StoryEvent) -> tuple[Check, bool]:
        match event.kind:
            case Kind.CHANGE:
                return Check.CHANGE_WAS_RECORDED, self._has_change(event)
            case Kind.FAULT if held_threads.is_about_a_thread(event):
                return Check.THREAD_WAS_HELD, held_threads.is_true(event, self._failure)
            case Kind.FAULT:
                return Check.FAULT_HAPPENED, self._has_fault(event)
            case Kind.REPEAT:
                return Check.REPEAT_IS_TRUE, self._has_repeat(event.text)
        return Check.NOTE_HAPPENED, self._has_note(event)

    def _has_note(self, event: StoryEvent) -> bool:
        if event.order > len(self._events):  # the end of the run, which the journal lacks
            return event.is_failure and self._has_ending(event)
        if event.text.startswith(("handles ", "runs ")):
            links = self._failure.report.causes.brief_chain
            times = (
                min(at, self._end) for link in links if link.host == event.host for at in (link.at, link.decided_at)
            )
            return event.at in times
        raw = self._raw(event)
        kinds = [kind for words, kind in _NOTES.items() if re.fullmatch(words, event.text)]
        if getattr(raw, "host", None) != event.host:
            return False
        if index := re.match(r"(?:applies|Raft delivers) (?:\d+–)?(\d+)", event.text):
            return type(raw) is journal.Applied and fields_of(raw).get("command_index") == int(index[1])
        return type(raw) in (kinds or (journal.Reported, journal.Printed, journal.Annotated))

    @property
    def _end(self) -> int:
        return self._failure.report.trace.end

    def _has_ending(self, event: StoryEvent) -> bool:
        if event.text.endswith("has not returned"):
            returned = {each.control for each in self._events if type(each) is journal.Returned}
            calls = (each for each in self._events if type(each) is journal.Controlled and each.control not in returned)
            return any(each.host == event.host and event.text.startswith(f"{each.name}(") for each in calls)
        verdict = self._failure.report.verdict
        if event.text.startswith("raises "):
            return event.host == verdict.hosts[0] and event.text[7:] in ("an exception", verdict.facts.get("type"))
        return event.at >= self._events[-1].at

    def _has_fault(self, event: StoryEvent) -> bool:
        raw = self._raw(event)
        kind = next((kind for words, kind in _FAULTS.items() if event.text.startswith(words)), None)
        if kind is not None or event.text == "starts":
            return type(raw) is (kind or journal.Booted) and raw.host == event.host
        if type(raw) is not journal.Faulted:
            return False
        if event.text in _FAULTED:
            return raw.kind == _FAULTED[event.text] and raw.detail.split()[0] == event.host
        if event.text.startswith("partition "):
            return (raw.kind, raw.detail) == ("partition", event.text.removeprefix("partition "))
        return not event.host or raw.detail.split()[:1] in ([], [event.host])

    def _has_change(self, event: StoryEvent) -> bool:
        changes = self._failure.evidence.recording.changes
        for change in (
            each for each in changes if (each.origin.host, min(each.origin.at, self._end)) == (event.host, event.at)
        ):
            name, edit = change.field.rpartition(".")[2], change.edit
            if event.text in (change.text, f"{name} = {change.value}"):
                return True
            # The row of a subject may quote only the first item of a change, and omit the path to its shard.
            quoted = re.escape(event.text.removesuffix(" is set"))
            ending = " = " if event.text.endswith(" is set") else "(, |$)"
            if re.match(quoted + ending, re.sub(r"\w+\[\d\d?\]\.", "", change.text)):
                return True
            if edit is not None and name in event.text:
                lengths = f"length {edit.old_length} → {edit.new_length}"
                if event.text.endswith(lengths) or event.text == f"overwrites {name}[{edit.first}]":
                    return True
        return False

    def has_fold(self, fold: StoryEvent, before: StoryEvent, after: StoryEvent, story: Story) -> bool:
        length, _, filling = fold.text.partition(" s ")
        told = {self._events[event.order - 1].message for event in story.events if event.kind in ARROWS}
        hidden = [sent for sent in self._requests if before.at < sent.at < after.at and sent.message not in told]
        hidden = [sent for sent in hidden if not re.fullmatch(r"Socket\.(?!data).*", sent.method)]
        phrases = re.findall(r"(\d+) (heartbeat|append|snapshot|\w+ request)", filling.replace(",", ""))
        nouns = [_noun_for(request) for request in hidden]
        if "Raft request" in filling:  # a service's story counts them together
            nouns = [noun if noun == "other request" else "Raft request" for noun in nouns]
        is_counted = {noun: int(count) for count, noun in phrases} == Counter(nouns)
        return is_rounded((after.at - before.at) / 1e9, length) and (filling == "later" or is_counted)

    def _has_repeat(self, text: str) -> bool:
        at = re.search(r"(?:from|after|since) ([\d.]+) s", text)
        since = round(float(at[1]) * 1e9) if at else 0
        if count := re.search(r"sends (\d+) such requests", text):
            return len(self._requests_in(text, since - 1_000_000)) >= int(count[1])
        if found := re.fullmatch(r"(.*) leaves (\d+) requests? unanswered", text):
            answered = {sent.reply_to for sent in self._sent.values()}
            arrived = [sent for sent in self._requests if self._arrivals[sent.message] and sent.message not in answered]
            return sum(host_title(sent.target) == found[1] for sent in arrived) >= int(found[2])
        if " sends " in text:
            return not self._requests_in(text, since + 1_000_000)
        votes = [sent for sent in self._requests if sent.method == VOTE]
        if count := re.match(r"vote requests in (\d+) terms", text):
            return len({fields_of(sent)["term"] for sent in votes if sent.at > since - 1_000_000}) >= int(count[1])
        return not any(sent.at > since + 1_000_000 and not fields_of(sent).get("pre_vote") for sent in votes)

    def _requests_in(self, text: str, since: int) -> list[Any]:
        """Returns the requests after `since` between the hosts that `text` names."""
        sender, _, rest = text.partition(" sends ")
        hosts = {host for sent in self._requests for host in (sent.source, sent.target)}
        receivers = {host for host in hosts if f"{host_title(host)} " in rest} or hosts
        later = (sent for sent in self._requests if sent.at > since)
        return [sent for sent in later if host_title(sent.source) == sender and sent.target in receivers]


def _kind_of_arrow(event: StoryEvent) -> type:
    return journal.Delivered if event.kind == Kind.LATE else journal.Sent


def _noun_for(request: Any) -> str:
    if request.method == APPEND and not fields_of(request).get("entries"):
        return "heartbeat"
    return _NOUNS.get(request.method, "other request")


def _is_true_label(text: str, fields: dict[str, Any], asked: dict[str, Any]) -> bool:
    """Whether everything that the label of a Raft message states agrees with the message's `fields`."""
    for name, value in re.findall(r", (\w+)[ =](-?\d+|True|False|None)(?=,| |$)", text):  # a student's own fields
        if name != "term" and name in fields and str(fields[name]) != value:
            return False
    previous, entries = fields.get("prev_log_index", 0), fields.get("entries") or ()
    statements = {
        r"^yes": lambda: fields.get("vote_granted") is True,
        r"^no\b": lambda: fields.get("vote_granted") is not True,
        r"^ok": lambda: fields.get("success", not is_refusal(fields, asked)),
        r"^refused": lambda: is_refusal(fields, asked),
        r"^heartbeat": lambda: not entries,
        r"^append (\d+)": lambda first: first == previous + 1,
        r"^append (?:\d+–)?(\d+)": lambda last: last == previous + len(entries),
        r"^snapshot up to (\d+)": lambda index: index == fields.get("last_included_index"),
        r"[?,] term (\d+)": lambda term: term in (fields.get("term"), text.startswith("yes") and asked.get("term")),
        r", prev (\d+)": lambda index: index == previous,
        r", prev \d+ \(term (\d+)": lambda term: term == fields.get("prev_log_term"),
        r", commit (\d+)": lambda index: index == fields.get("leader_commit"),
        r"log ends at (\d+)": lambda index: index == fields.get("last_log_index"),
        r"log ends at \d+ \(term (\d+)": lambda term: term == fields.get("last_log_term"),
    }
    found = ((re.search(pattern, text), holds) for pattern, holds in statements.items())
    return all(holds(*map(int, match.groups())) for match, holds in found if match)
