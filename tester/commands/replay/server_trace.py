"""Prints what a single server receives and does while it is replayed from its recorded inbox.

0.318103     -> 1  Raft.request_vote RequestVoteArgs(term=1, ...)        it sends a message
0.322200  1 ->     reply to Raft.request_vote: RequestVoteReply(...)     it receives a message
0.322301           | won term 1                                          it prints a line
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from rich.console import Console
from rich.text import Text

from labrpc.analysis.replay.recorded_inbox import Born, Difference, Ended, Inbox, Lived, Stepped, size_of
from labrpc.base.host_names import host_title
from labrpc.storage.file_system.server_disk import in_words
from labrpc.virtual.step_machine import Step
from labrpc.wire import frames
from tester.base.terminal_excerpt import Excerpt, clipped
from tester.trace.message_text import words
from tester.trace.packet_text import packet_text
from tester.trace.payload_decoding import value_of

_STYLES = {"in": "cyan", "out": "green", "own": "bold", "life": "bold yellow", "fault": "bold red", "": ""}


class Result(NamedTuple):
    steps: int
    messages: int
    """How many calls and answers the server sent."""
    difference: Difference | None


class _Line(NamedTuple):
    at: int
    kind: str
    text: str


def print_incarnation(console: Console, inbox: Inbox, lived: Iterator[Lived], *, is_bounded: bool = False) -> Result:
    """Prints each step of the server as it is replayed. Returns the counts, and any difference from the recording.

    Args:
        is_bounded: whether to shorten long output for a terminal, by clipping lines and omitting the middle.
    """
    describer = _Describer(inbox.head.host)
    steps = messages = 0
    difference = None
    shown = Excerpt[_Line](
        lambda line: _print_line(console, line, is_bounded=is_bounded),
        lambda count: console.print(f"… {count:,} lines are left out; add `| less` to the command to see them all"),
        is_bounded=is_bounded,
    )
    for step in lived:
        lines = list(describer.lines_of(step))
        if step.difference is not None:  # the caller reports the difference
            lines = [line for line in lines if line.at <= step.difference.at]
        for line in lines:
            shown.add(line)
        if isinstance(step.record, Stepped):
            steps += 1
            messages += sum(isinstance(effect, frames.Call | frames.Answer) for effect in step.effects)
        difference = step.difference
    shown.close()
    return Result(steps, messages, difference)


def _print_line(console: Console, line: _Line, *, is_bounded: bool) -> None:
    text = Text(clipped(line.text) if is_bounded else line.text, style=_STYLES[line.kind])
    console.print(Text(f"{line.at / 1e9:11.6f}  "), text, sep="", soft_wrap=True)


class _Describer:
    """Describes a server's inputs and effects as lines of text. It remembers calls, so it can name them in replies."""

    def __init__(self, host: str) -> None:
        self._title = host_title(host)
        self._calls: dict[tuple[int, int], tuple[str, str]] = {}
        self._requests: dict[tuple[int, int], str] = {}
        self._controls: dict[tuple[int, int], str] = {}

    def lines_of(self, lived: Lived) -> Iterator[_Line]:
        record = lived.record
        if isinstance(record, Born):
            return
        if isinstance(record, Ended):
            yield _Line(record.at, "life", f"{self._title} is gone, incarnation {record.incarnation}")
            return
        for item in record.inbox:
            kind, text = self._input_text(record.incarnation, item)
            yield _Line(record.now, kind, text)
        for effect in lived.effects:
            kind, text = self.effect_text(record.incarnation, effect)
            if text:
                yield _Line(effect.at, kind, text)

    def _input_text(self, incarnation: int, item: frames.InboxItem) -> tuple[str, str]:
        if isinstance(item, frames.Boot):
            size = f"{len(item.raft_state)} bytes of state and {len(item.snapshot)} of snapshot"
            disk = size if item.raft_state or item.snapshot else "nothing"
            return "life", f"{self._title} starts, incarnation {incarnation}, with {disk} on its disk"
        if isinstance(item, frames.Request):
            self._requests[incarnation, item.call] = item.method
            return "in", f"<- {item.method} {_text(item.payload)}"
        if isinstance(item, frames.Reply):
            target, method = self._calls.pop((incarnation, item.call), ("?", "?"))
            reply = item.error or (_text(item.payload) if item.payload is not None else "no reply arrives")
            return "in", f"<- {target} to {method}: {reply}"
        if isinstance(item, frames.Control):
            self._controls[incarnation, item.control] = item.name
            given = value_of(item.payload) or ()
            return "in", f"<- the test calls {item.name}({', '.join(map(words, given))})"
        if isinstance(item, frames.SetClock):
            return (
                "in",
                f"the test changes this clock: it is {item.offset_ns / 1e9:g} s ahead and runs {item.drift_ppm} ppm "
                "fast",
            )
        if isinstance(item, frames.Disturb):
            return "in", f"the test injects a fault: {item.kind}, {item.ns / 1e9:g} s"
        if isinstance(item, frames.Packet):
            return "in", f"<- {item.peer} {packet_text(item.kind, item.port, item.data)}"
        return "in", "the test counts the running threads"

    def effect_text(self, incarnation: int, effect: frames.Effect) -> tuple[str, str]:
        """Returns the style (a key of `_STYLES`) and the text for `effect`. The text is "" if it is not shown."""
        if isinstance(effect, frames.Call):
            self._calls[incarnation, effect.call] = (effect.target, effect.method)
            return "out", f"-> {effect.target} {effect.method} {_text(effect.payload)}"
        if isinstance(effect, frames.Packet):
            return "out", f"-> {effect.peer or 'localhost'} {packet_text(effect.kind, effect.port, effect.data)}"
        if isinstance(effect, frames.Answer):
            method = self._requests.pop((incarnation, effect.call), "?")
            answer = effect.error or (
                _text(effect.payload) if effect.payload is not None else "the handler ended without a reply"
            )
            return "out", f"-> answers {method}: {answer}"
        if isinstance(effect, frames.ControlResult):
            return "out", f"-> {self._controls.pop((incarnation, effect.control), '?')} gives {_text(effect.payload)}"
        if isinstance(effect, frames.Save):
            snapshot = "" if effect.snapshot is None else f" and a snapshot of {size_of(effect.snapshot)}"
            return "", f"saves {size_of(effect.raft_state)} bytes{snapshot} (save #{effect.number})"
        if isinstance(effect, frames.Saved):
            return "", f"save #{effect.number} has reached the disk"
        if isinstance(effect, frames.DiskChange):
            return "", in_words(effect)
        if isinstance(effect, frames.Apply):
            return "", f"applies {_text(effect.payload)}"
        if isinstance(effect, frames.Output):
            return "own", f"| {effect.text}"
        if isinstance(effect, frames.Annotation):
            return "own", f"# {effect.tag}: {effect.text}"
        if isinstance(effect, frames.Diagnosis):
            return "fault", f"! {effect.text}{f' at {effect.site}' if effect.site else ''}"
        return "", ""


def both_in_words(host: str, difference: Difference) -> tuple[str, str]:
    """Describes what the server did in the recording, and what it does now. If both read alike, adds the full data."""
    was, now = (_in_words(host, action, whole=False) for action in (difference.was, difference.now))
    if was != now:
        return was, now
    return _in_words(host, difference.was, whole=True), _in_words(host, difference.now, whole=True)


def _in_words(host: str, action: frames.Effect | Step | None, *, whole: bool) -> str:
    if action is None:
        return "nothing"
    if isinstance(action, Step):
        wake = "when a message arrives" if action.wake is None else f"at {action.wake / 1e9:.9f} s"
        return f"its clock is at {action.clock / 1e9:.9f} s after this step, and it continues {wake}"
    text = _Describer(host).effect_text(0, action)[1]
    if whole:
        contents = [getattr(action, name, None) for name in ("raft_state", "snapshot", "payload")]
        text += "".join(f": {value_of(data) or data!r}" for data in contents if data)
    return f"{action.at / 1e9:.9f} s  {text}"


def _text(payload: bytes) -> str:
    return words(value_of(payload))
