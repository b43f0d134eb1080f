"""Checks what a child process sends, which may be wrong or hostile, before the coordinator acts on it.

    inbox --hear--> what the child was asked     step --check--> a step that the coordinator can accept, or BrokenClaim

A child can lie only about itself: about what it computes and, within a step, about how long that took. It cannot answer
a question that it was not asked, speak for another host, act outside the time of its step, or cost the supervisor more
than `Bounds` allow. Control characters in texts are escaped, since a text may be shown in a terminal or on a page.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import msgspec

from labrpc.base.code_rules import RUN_BUDGET, WARNINGS
from labrpc.base.host_names import host_title
from labrpc.errors import CodeFault
from labrpc.wire import frames
from labrpc.wire.codec import CodecError, decode_record
from labrpc.wire.races import Race

_SLACK_NS = 1_000_000_000
"""How far a step may exceed its quantum. Reading one long message can take that much."""

_REPORTS = WARNINGS | {"boot", "deadlock", "died", "missing", "misuse", "spin", "threads"}
_MOST_PARTS = 20
_MOST_NAME = 1_000
_MOST_TEXT = 10_000
_MOST_DETAIL = 200_000


@dataclass(frozen=True)
class Bounds:
    """Limits on what a host may send. A server that passes the lab's tests stays far below all of them.

    Attributes:
        frame_bytes: the size of the frame for one step.
        effects: the effects of one step, which lasts a millisecond of CPU time at most.
        message_bytes: the size of an RPC's argument or reply, an applied message, or a result for the test.
        save_bytes: the size of one save: raft state and snapshot.
        pending_save_bytes: the size of all saves that are not durable yet.
        pending_calls: the RPCs whose outcome the host does not know yet.
        reports: the diagnoses of one incarnation.
        step_wall_s: the wall time of one step.
        run_bytes: the size of all frames from all hosts of a run.
        run_wall_s: the wall time of all steps of all hosts of a run.
    """

    frame_bytes: int = 64 << 20
    effects: int = 50_000
    message_bytes: int = 16 << 20
    save_bytes: int = 32 << 20
    pending_save_bytes: int = 256 << 20
    pending_calls: int = 100_000
    reports: int = 1_000
    step_wall_s: float = 30.0
    run_bytes: int = 1 << 30
    run_wall_s: float = 300.0


class BrokenClaim(Exception):
    """A host sent something impossible, or too much. The message continues "it …", as in "used a socket"."""


class RunBudget:
    """Tracks the bytes and the wall time that all hosts of a run use together, against the limits in `bounds`."""

    def __init__(self, bounds: Bounds) -> None:
        self._bounds = bounds
        self._bytes: dict[str, int] = {}
        self._seconds: dict[str, float] = {}
        self._bytes_left = bounds.run_bytes
        self._seconds_left = bounds.run_wall_s

    def spend(self, host: str, size: int, seconds: float) -> CodeFault | None:
        """Counts a step in which `host` sent `size` bytes and took `seconds` of wall time.

        Returns None while the run is within its budget. Otherwise returns an error that names the host that used most.
        """
        self._bytes[host] = self._bytes.get(host, 0) + size
        self._seconds[host] = self._seconds.get(host, 0.0) + seconds
        self._bytes_left -= size
        self._seconds_left -= seconds
        if self._bytes_left < 0:
            worst = max(self._bytes, key=lambda name: self._bytes[name])
            resource, excess = "bytes", f"sent more than {_size(self._bounds.run_bytes)}, and this host sent the most"
        elif self._seconds_left < 0:
            worst = max(self._seconds, key=lambda name: self._seconds[name])
            resource, excess = (
                "wall time",
                f"took more than {self._bounds.run_wall_s:g} s of wall time, and this host took the most",
            )
        else:
            return None
        verdict = RUN_BUDGET.broken(
            f"{host_title(worst)}: the run's servers and clerks {excess}", worst, resource=resource
        )
        return verdict.error(CodeFault, is_of_the_machine=resource == "wall time")


class Claims:
    """Checks the effects of one incarnation against the `bounds`, and against the requests that it has received.

    Args:
        output_limit: how many bytes the host may print and annotate.
        is_a_project: whether the host may use sockets and exit, unlike a solution of the lab.
    """

    def __init__(self, bounds: Bounds, output_limit: int, *, is_a_project: bool = False) -> None:
        self._is_a_project = is_a_project
        self._bounds = bounds
        self._output_limit = output_limit
        self._has_disk = False
        """Whether the host has files that survive a crash.

        A student's submission never has such files. So for a `DiskChange` effect, checking this flag is enough.
        """
        self._begin(frozenset())

    def _begin(self, ends: frozenset[str]) -> None:
        """Resets the counters and the open requests. Called at every boot, including a host's second one."""
        self._ends = ends
        self._output_left = self._output_limit + _MOST_TEXT
        self._requests: set[int] = set()
        self._controls: dict[int, int] = {}
        self._calls = 0
        self._waiting = 0
        """How many of the host's RPCs have no outcome yet."""
        self._saves = 0
        self._pending: deque[int] = deque()
        """The sizes of the saves that are not durable yet."""
        self._pending_bytes = 0
        self._annotations = 0
        self._reports = 0

    def hear(self, inbox: list[frames.InboxItem]) -> None:
        """Records the requests, replies and boots in `inbox`, which the host is about to receive."""
        for item in inbox:
            kind = type(item)
            if kind is frames.Request:
                self._requests.add(item.call)  # type: ignore[union-attr]
            elif kind is frames.Reply:
                self._waiting -= 1
            elif kind is frames.Control:
                number = item.control  # type: ignore[union-attr]
                self._controls[number] = self._controls.get(number, 0) + 1
            elif kind is frames.Boot:
                self._begin(frozenset(item.ends))  # type: ignore[union-attr]
                self._has_disk = bool(item.files)  # type: ignore[union-attr]

    def check(self, now: int, limit: int, effects: list[frames.Effect], clock: int, wake: int | None) -> None:
        """Checks the host's result for the step that began at `now`. Escapes and truncates its texts in place.

        Raises:
            BrokenClaim: the claim is impossible or exceeds the bounds.
        """
        if len(effects) > self._bounds.effects:
            raise BrokenClaim(
                f"had more than {self._bounds.effects} effects in one step, which is at most a millisecond of CPU"
            )
        last, self._last = now, effects[-1] if effects else None
        self._before_races = effects[-2] if type(self._last) is frames.Raced and effects[1:] else self._last
        for effect in effects:
            if effect.at < last:
                raise BrokenClaim(_OUT_OF_TIME)
            last = effect.at
            _CHECKS[type(effect)](self, effect)
        if not last <= max(clock, now) <= now + limit + _SLACK_NS or (wake is not None and wake < 0):
            raise BrokenClaim(_OUT_OF_TIME)

    def _call(self, effect: frames.Call) -> None:
        self._calls += 1
        self._waiting += 1
        if effect.call != self._calls:
            raise BrokenClaim(f"numbered its call {self._calls} as {effect.call}")
        if effect.target not in self._ends:
            raise BrokenClaim(f"called {harmless(effect.target, 40)!r}, to which it has no end")
        if len(effect.method) > _MOST_NAME or not effect.method.isprintable():
            raise BrokenClaim("called a method whose name is too long or not printable")
        self._check_size(effect.payload, "an RPC's argument")
        if self._waiting > self._bounds.pending_calls:
            raise BrokenClaim(f"has more than {self._bounds.pending_calls} pending calls")

    def _answer(self, effect: frames.Answer) -> None:
        if effect.call not in self._requests:
            raise BrokenClaim("answered a request that it was not sent")
        self._requests.discard(effect.call)
        effect.error = harmless(effect.error, _MOST_TEXT)
        self._check_size(effect.payload or b"", "an RPC's reply")

    def _save(self, effect: frames.Save) -> None:
        self._saves += 1
        size = len(effect.raft_state) + len(effect.snapshot or b"")
        self._pending.append(size)
        self._pending_bytes += size + 1_000
        if effect.number != self._saves:
            raise BrokenClaim(f"numbered its save {self._saves} as {effect.number}")
        if size > self._bounds.save_bytes:
            raise BrokenClaim(f"saved more than {_size(self._bounds.save_bytes)} at once")
        if self._pending_bytes > self._bounds.pending_save_bytes:
            raise BrokenClaim(f"has more than {_size(self._bounds.pending_save_bytes)} of pending saves")

    def _saved(self, effect: frames.Saved) -> None:
        if not self._pending or effect.number != self._saves - len(self._pending) + 1:
            raise BrokenClaim(f"said that save {effect.number} is durable, which is not the next one")
        self._pending_bytes -= self._pending.popleft() + 1_000

    def _apply(self, effect: frames.Apply) -> None:
        self._check_size(effect.payload, "an applied message")

    def _result(self, effect: frames.ControlResult) -> None:
        asked = self._controls.get(effect.control, 0)
        if not asked:
            raise BrokenClaim("answered a control call that it was not sent")
        self._controls[effect.control] = asked - 1
        self._check_size(effect.payload, "a result")
        try:
            decode_record(effect.payload)
        except CodecError:
            raise BrokenClaim("returned a result that cannot be decoded") from None

    def _output(self, effect: frames.Output) -> None:
        self._print(len(effect.text) + 1)
        effect.text = harmless(effect.text, _MOST_DETAIL, keeps="\t")
        effect.thread = harmless(effect.thread, _MOST_NAME)

    def _file_change(self, effect: frames.FileChange) -> None:
        self._print(max(len(effect.data), frames.LEAST_OUTPUT))
        effect.path = effect.path[-frames.LONGEST_PATH :]

    def _disk_change(self, effect: frames.DiskChange) -> None:
        if not self._has_disk:
            raise BrokenClaim("changed a persistent file, although it has no persistent files")

    def _annotation(self, effect: frames.Annotation) -> None:
        self._annotations += 1
        if effect.number != self._annotations:
            raise BrokenClaim(f"numbered its annotation {self._annotations} as {effect.number}")
        self._print(len(effect.tag) + len(effect.text) + 2)
        effect.tag, effect.text = harmless(effect.tag, _MOST_NAME), harmless(effect.text, _MOST_DETAIL, keeps="\t\n")

    def _annotation_end(self, effect: frames.AnnotationEnd) -> None:
        if not 0 < effect.number <= self._annotations:
            raise BrokenClaim("ended an annotation that it did not make")

    def _report(self, effect: frames.Diagnosis) -> None:
        self._reports += 1
        is_known = effect.kind in _REPORTS or (self._is_a_project and effect.kind in ("error", "exit", "native"))
        if not is_known or self._reports > self._bounds.reports:
            raise BrokenClaim(f"sent an unknown diagnosis, or more than {self._bounds.reports}")
        effect.text = harmless(effect.text, _MOST_TEXT, keeps="\n")
        effect.site = harmless(effect.site, _MOST_NAME)
        effect.thread, effect.error_type = harmless(effect.thread, _MOST_NAME), harmless(effect.error_type, _MOST_NAME)
        effect.variable = harmless(effect.variable, _MOST_NAME)
        effect.old, effect.new = (
            harmless(v, _MOST_NAME) if isinstance(v, str) else v for v in (effect.old, effect.new)
        )
        effect.detail = harmless(effect.detail, _MOST_DETAIL, keeps="\t\n")

    def _busy(self, effect: frames.Busy) -> None:
        if effect is not self._before_races:
            raise BrokenClaim("named a busy thread before the end of a step")
        effect.thread, effect.site = harmless(effect.thread, _MOST_NAME), harmless(effect.site, _MOST_NAME)
        effect.zero_call = harmless(effect.zero_call, _MOST_NAME)

    def _raced(self, effect: frames.Raced) -> None:
        self._reports += len(effect.races)
        if effect is not self._last or self._reports > self._bounds.reports:
            raise BrokenClaim(f"sent races before the end of a step, or more than {self._bounds.reports}")
        effect.races = msgspec.convert(
            [_with_harmless_texts(msgspec.to_builtins(race)) for race in effect.races], list[Race]
        )

    def _packet(self, effect: frames.Packet | frames.Consumed) -> None:
        if not self._is_a_project:
            raise BrokenClaim("used a socket")
        if isinstance(effect, frames.Packet):
            self._check_size(effect.data, "a packet")

    def _print(self, size: int) -> None:
        self._output_left -= size
        if self._output_left < 0:
            raise BrokenClaim("printed and annotated more than it may")

    def _check_size(self, payload: bytes, what: str) -> None:
        if len(payload) > self._bounds.message_bytes:
            raise BrokenClaim(f"sent {what} of more than {_size(self._bounds.message_bytes)}")


_OUT_OF_TIME = "sent effects whose times are out of order or outside its step"

_CHECKS: dict[type, Callable[[Claims, Any], None]] = {
    frames.Call: Claims._call,
    frames.Answer: Claims._answer,
    frames.Save: Claims._save,
    frames.Saved: Claims._saved,
    frames.Apply: Claims._apply,
    frames.ControlResult: Claims._result,
    frames.Output: Claims._output,
    frames.FileChange: Claims._file_change,
    frames.DiskChange: Claims._disk_change,
    frames.Annotation: Claims._annotation,
    frames.AnnotationEnd: Claims._annotation_end,
    frames.Diagnosis: Claims._report,
    frames.Busy: Claims._busy,
    frames.Raced: Claims._raced,
    frames.Packet: Claims._packet,
    frames.Consumed: Claims._packet,
}


def harmless(text: str, most: int, *, keeps: str = "") -> str:
    """Truncates `text` to `most` characters, and escapes all unprintable characters except those in `keeps`."""
    if len(text) > most:
        text = f"{text[:most]}… ({len(text) - most} more characters)"
    if text.isprintable():
        return text
    return "".join(
        char if char in keeps or char.isprintable() else char.encode("unicode_escape").decode() for char in text
    )


def _with_harmless_texts(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_with_harmless_texts(item) for item in value[:_MOST_PARTS]]
    return harmless(value, _MOST_NAME) if isinstance(value, str) else value


def _size(count: int) -> str:
    return f"{count >> 30} GiB" if count >= 1 << 30 else f"{count >> 20} MiB"
