"""Checks what a report says about a lock, a transaction, a shard or a configuration against the raw journal."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import Any, NamedTuple

from labrpc.base.host_names import group_of, host_named, host_title
from labrpc.wire.journal import Delivered, Sent
from tester.report.story.events import ARROWS, StoryEvent
from tests.harness.audit import raw_journal
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.deeds import fields_of
from tests.harness.audit.failures import Failure
from tests.harness.audit.raw_journal import decoded
from tests.harness.audit.sentences import Sentence

MOVE_ROW = re.compile(r"shard (\d+) ?(?:from group (\d+))? ?(?:to (?:group )?(\d+))?, config (\d+): (.*)")
TABLES = "The lock", "The key", "The transaction", "Shard"

_STEPS = {"frozen": "freeze", "installed": "install", "deleted": "delete"}


class _Answer(NamedTuple):
    """A request to a store, and the code of a reply to it."""

    sender: str
    group: str
    method: str
    fields: dict[str, Any]
    err: str
    reply: Sent


def examine(failure: Failure, audit: Audit) -> None:
    report = failure.report
    if report.causes.subject is None:
        return
    run = _Run(failure)
    for row in report.story.events:
        if move := MOVE_ROW.fullmatch(row.text):
            audit.add(Check.MOVE_ROW, run.has_move(row, *move.groups()), row)
        elif row.kind in ARROWS and report.causes.subject.is_concise:
            audit.add(Check.SERVICE_LABEL, run.has_label(row), row)
    if report.picture and report.picture.title.startswith(TABLES):
        heading, *lines = (line.plain.removesuffix("✗") for line in report.picture.lines)
        for line in lines:
            audit.add(Check.SUBJECT_TABLE, run.has_row(report.picture.title, _cells(heading, line)), line)
    for clue in report.causes.clues:
        if (holds := run.has_culprit(clue.text)) is not None:
            audit.add(Check.SUBJECT_CLUE, holds, clue.text)


def _cells(heading: str, line: str) -> dict[str, str]:
    columns = list(re.finditer(r"\S+(?: \S+)*", heading))
    ends = [*(column.start() for column in columns[1:]), None]
    return {column[0]: line[column.start() : end].strip() for column, end in zip(columns, ends, strict=True)}


def _agrees(text: str, value: Any) -> bool:
    """Whether each string, id, code, flag and number that `text` quotes is in `value`."""
    whole = repr(value).replace("\\", "")
    pieces = [piece for string in re.findall(r"'([^']*)'", text.replace("\\", "")) for piece in string.split("…")]
    rest = re.sub(r"'[^']*'", "", text)
    words = re.findall(r"\d{7,}|\b[A-Z_]{2,}\b|\w+=(?:True|False)", rest)
    patterns = [rf"\b{name}={number}\b" for name, number in re.findall(r"(version|shard) (\d+)(?! at)", rest)]
    patterns += (rf"\[{number},\[|number={number}\b" for number in re.findall(r"config\w* (\d+)", rest))
    patterns += (rf",\[(\d+,){{{shard}}}{group}\b" for shard, group in re.findall(r"shard (\d+) at group (\d+)", rest))
    named = re.sub(r"'(\w+)': ", r"\1=", whole)
    return all(piece in whole or piece in named for piece in (*pieces, *words)) and all(
        re.search(pattern, named) for pattern in patterns
    )


class _Run:
    def __init__(self, failure: Failure) -> None:
        self._events = failure.events
        self._calls = raw_journal.calls(Sentence("", (), self._events))
        self._sent = {event.message: event for event in self._events if type(event) is Sent}
        self._delivered = {event.message for event in self._events if type(event) is Delivered}
        self._replies = defaultdict(list)
        self._answers = []
        end = max(row.at for row in failure.report.story.events)
        for reply in self._sent.values():
            self._replies[reply.reply_to].append(reply)
            if reply.reply_to in self._sent and reply.method.startswith("KV.") and reply.at <= end:
                err = fields_of(reply).get("err")
                asked = group_of(reply.source), reply.method[3:], fields_of(self._sent[reply.reply_to])
                self._answers.append(_Answer(reply.target, *asked, getattr(err, "member", err), reply))

    def _accepted(self, *methods: str, **fields: Any) -> list[_Answer]:
        answers = (each for each in self._answers if each.method in methods and each.err == "OK")
        return [each for each in answers if all(each.fields.get(name) == value for name, value in fields.items())]

    def has_label(self, row: StoryEvent) -> bool:
        """A row that joins a request with its answer also claims that both have arrived."""
        message = self._sent[self._events[row.order - 1].message]
        text = re.sub(r" \(answered (.*)\)$", r": \1", row.text)
        asked, *answered = re.split(r"(?<!'): |(?<='): (?![\d'\[].*\})", text, maxsplit=1)
        if not answered:
            return _is_label_of(asked, message)
        request = self._sent.get(message.reply_to, message)
        replies = [message] if message.reply_to else self._replies[message.message]
        arrived = (reply for reply in replies if reply.message in self._delivered)
        return _is_label_of(asked, request) and any(_is_label_of(answered[0], reply) for reply in arrived)

    def has_move(self, row: StoryEvent, shard: str, source: str, target: str, number: str, phrases: str) -> bool:
        move = {"shard": int(shard), "number": int(number)}
        answers = [each for each in self._answers if move.items() <= each.fields.items()]
        own = {
            (each.method, each.group, each.err)
            for each in answers
            if each.sender == row.host and each.reply.at >= row.at
        }

        def holds(phrase: str) -> bool:
            if phrase.startswith("not "):
                return not self._accepted(_STEPS[phrase[4:]], **move)
            step, _, err = phrase.partition(" gets ")
            method = _STEPS.get(step, step)
            return (method, target if method == "install" else source, err or "OK") in own

        return all(map(holds, phrases.split(", ")))

    def has_row(self, title: str, cells: dict[str, str]) -> bool:
        if title.startswith("Shard"):
            steps = self._accepted(*_STEPS.values(), shard=int(title.split()[1]))
            last = [step for step in steps if step.group == cells["group"]][-1:]
            facts = [(step.group, step.method, str(step.fields["number"]), host_title(step.sender)) for step in last]
            return facts == [tuple(cells.values())]
        if title.startswith("The transaction"):
            return self._has_commit(cells) and self._has_get(cells)
        writer = host_named(cells["written by"].partition("'")[0])
        puts = [
            put
            for put in self._accepted("put")
            if put.sender == writer and _agrees(cells["value"], put.fields["value"])
        ]
        if "at" in cells:
            return any(raw_journal.is_rounded(put.reply.at / 1e9, cells["at"][:-2]) for put in puts)
        return any(
            put.fields["version"] + 1 == int(cells["version"]) and repr(put.fields["key"]) in title for put in puts
        )

    def _has_commit(self, cells: dict[str, str]) -> bool:
        key, written = cells["key"].strip("'"), cells.get("writes", "")
        calls = [call for call in self._calls if (call.name, host_title(call.host)) == ("commit", cells["of"])]
        if "called at" in cells:
            time = cells["called at"].removesuffix(" s")
            calls = [call for call in calls if raw_journal.is_rounded(self._events[call.begin - 1].at / 1e9, time)]
        return any(
            cells["expects"] == f"version {expected.get(key)}"
            and bool(written) == (key in writes)
            and _agrees(written, writes.get(key))
            for expected, writes in (call.args for call in calls)
        )

    def _has_get(self, cells: dict[str, str]) -> bool:
        gets = (
            call for call in self._calls if call.name == "get" and repr(call.args[0]) == cells["key"] and call.result
        )
        results = (dict(zip(("value", "version", "err"), get.result, strict=True)) for get in gets)
        return not cells.get("the get returned") or any(_agrees(cells["the get returned"], each) for each in results)

    def has_culprit(self, text: str) -> bool | None:
        """Returns None if `text` is not the clue of a subject."""
        puts = self._accepted("put")
        if said := re.match(r"(.*) stored (configuration \d+) over (configuration \d+)", text):
            key = [put for put in puts if not put.group][-1].fields["key"]
            old, new = self._accepted("put", key=key)[-2:]
            return host_title(new.sender) == said[1] and _agrees(said[2], new.fields) and _agrees(said[3], old.fields)
        if said := re.match(r"(.*)'s \w+\(\) made the last write to the lock, ('.*')", text):
            own = [put for put in puts if host_title(put.sender) == said[1] and _agrees(said[2], put.fields)]
            return any(put is self._accepted("put", key=put.fields["key"])[-1] for put in own)
        if said := re.search(r"froze shard (\d+) at group (\d+) .* no group has answered", text):
            freeze = self._accepted("freeze", shard=int(said[1]))[-1]
            return freeze.group == said[2] and not self._accepted("install", **freeze.fields)
        if said := re.search(r"gives shard (\d+) to group (\d+), but", text):
            return all(step.group != said[2] for step in self._accepted("install", shard=int(said[1]))[-1:])
        if said := re.search(r"answers (.*)'s \S+ with the id of (.*)'s transaction", text):
            return self._has_heard_of(host_named(said[1]), host_named(said[2]))
        return None

    def _has_heard_of(self, waiter: str, holder: str) -> bool:
        heard = repr([decoded(each.reply) for each in self._answers if each.sender == waiter])
        sent = repr([decoded(message) for message in self._sent.values() if message.source == holder])
        return any(each in heard for each in re.findall(r"[\da-f]{7,}", sent))


def _is_label_of(text: str, message: Sent) -> bool:
    body = decoded(message)
    if not (message.reply_to and message.method.startswith("Storage.")) or isinstance(body, list):
        return _agrees(text, body)
    if isinstance(body, str):
        return text.startswith(f"{len(body)} characters")
    has_failed = not body and message.method != "Storage.end_write"
    return text.startswith("no such file" if has_failed else "OK")
