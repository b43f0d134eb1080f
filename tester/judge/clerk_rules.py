"""Checks that clerks are honest: a result must come from a server's reply, and MAYBE must be justified.

    Sent, Delivered --observe--> the replies to each clerk during its current operation --judge--> is its result right?

A reply that reached this clerk during this operation must support the result. MAYBE needs more than one attempt. If a
lost attempt may have taken effect and a later one is refused, the result must be MAYBE; `_is_recognised` has the
exemption.

Without this rule a clerk could answer from memory, or return MAYBE for every put, and the history would still be
linearizable.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from labrpc.codec import Record
from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.host_names import is_clerk
from labrpc.journal import Delivered, Dropped, Reported, Sent
from tester.porcupine import KvInput, KvOutput
from tester.trace.payload_decoding import err_of, message_body

__all__ = ["ClerkRules", "is_about"]

_GET, _PUT = "KV.get", "KV.put"
_LONGEST_VALUE = 200


def is_about(method: str, args: Any, asked: KvInput) -> bool:
    """Whether a request with the fields `args` is one for the operation `asked`."""
    fields = args.fields if isinstance(args, Record) else {}
    if asked.op == "get":
        return method == _GET and fields.get("key") == asked.key
    wanted = {"key": asked.key, "value": asked.value, "version": asked.version}
    return method == _PUT and wanted.items() <= fields.items()  # a student's message may have more fields


class _Attempt:
    """A request that a clerk sent during its current operation, with the reply if one has arrived."""

    __slots__ = ("args", "message", "method", "reply")

    def __init__(self, message: int, method: str, args: Any) -> None:
        self.message = message
        self.method = method
        self.args = args
        self.reply: Any = None


class ClerkRules:
    """Listens to a journal. `tester.clerks` calls `begin` and `judge` around each operation.

    Args:
        coordinator: of the run, which a violation ends.
        unjudged: a server that clerks ask for something else than their operations.
    """

    def __init__(self, coordinator: Coordinator, unjudged: str = "") -> None:
        self._unjudged = unjudged
        self._coordinator = coordinator
        self.requests: dict[str, int] = {}
        """clerk -> the number of requests it has sent in the whole run."""
        self._attempts: dict[str, list[_Attempt]] = {}
        """clerk -> the requests it has sent during its current operation, in order."""
        self._requests: dict[int, _Attempt] = {}
        """Message number of a request -> its attempt."""
        self._replies: dict[int, tuple[_Attempt, bytes]] = {}
        """Message number of a reply in flight -> (the attempt that it answers, its payload)."""
        self.releasing: dict[str, str] = {}
        """clerk -> the lock that it is releasing."""
        self._puts: dict[int, tuple[str, Record]] = {}
        """Message number of a put without an answer -> (the clerk, the request)."""
        self._done: deque[tuple[str, Any, Any]] = deque(maxlen=1000)
        """The latest puts that took effect: (the clerk, the key, the value or its beginning)."""

    def observe(self, event: Any) -> None:
        """Records the clerks' requests and their replies from one event of the journal."""
        kind = type(event)
        if kind is Reported:
            lock = self.releasing.get(event.host)
            if event.kind == "died" and lock is not None and (told := self.who_wrote_over(event.host, lock)):
                self._coordinator.fail(InvariantViolation(f"{told}, so its release failed: {event.text}"))
            return
        if kind is Sent:
            if event.reply_to == 0 and is_clerk(event.source):
                self.requests[event.source] = self.requests.get(event.source, 0) + 1
                if event.target == self._unjudged:
                    return
                if event.method == _PUT and (body := message_body(event.payload)) is not None:
                    self._puts[event.message] = event.source, body
                attempts = self._attempts.get(event.source)
                if attempts is not None:
                    attempt = _Attempt(event.message, event.method, message_body(event.payload))
                    attempts.append(attempt)
                    self._requests[event.message] = attempt
            elif event.reply_to:
                put = self._puts.pop(event.reply_to, None)
                if put is not None and (reply := message_body(event.payload)) is not None and err_of(reply) == "OK":
                    key, value = put[1].fields.get("key"), put[1].fields.get("value")
                    is_long = isinstance(value, str) and len(value) > _LONGEST_VALUE
                    self._done.append((put[0], key, f"{str(value)[:_LONGEST_VALUE]}…" if is_long else value))
                if event.reply_to in self._requests:
                    self._replies[event.message] = self._requests[event.reply_to], event.payload
        elif kind in (Delivered, Dropped) and event.message in self._replies:
            attempt, payload = self._replies.pop(event.message)
            if kind is Delivered:
                attempt.reply = message_body(payload)

    def who_wrote_over(self, clerk: str, key: str) -> str:
        """For an error message: who has written to `key` since `clerk` did, as far as the servers' answers say it."""
        told = ""
        for writer, written_key, value in reversed(self._done):
            if written_key == key:
                if writer == clerk:
                    break
                told = f"clerk {writer[1:]} wrote {value!r} into lock {key!r} while clerk {clerk[1:]} held it"
        return told

    def begin(self, clerk: str) -> None:
        """`clerk` begins an operation. Requests that it sent earlier no longer count."""
        for attempt in self._attempts.get(clerk, ()):
            del self._requests[attempt.message]
        self._attempts[clerk] = []

    def judge(self, clerk: str, asked: KvInput, result: KvOutput) -> None:
        """Checks the `result` with which `clerk` ended the operation `asked`.

        Raises:
            InvariantViolation: the replies that the clerk received do not allow this result.
        """
        attempts = self._attempts[clerk]
        self.begin(clerk)
        mine = [attempt for attempt in attempts if is_about(attempt.method, attempt.args, asked)]
        if asked.op == "get":
            self._judge_get(clerk, asked, result, mine)
        else:
            self._judge_put(clerk, asked, result, mine)

    def _judge_get(self, clerk: str, asked: KvInput, result: KvOutput, attempts: list[_Attempt]) -> None:
        if result.err not in ("OK", "NO_KEY"):
            self._violation(clerk, f"get({asked.key!r}) returned {result.err}; a get ends in OK or NO_KEY")
        told = [
            (err_of(a.reply), a.reply.fields.get("value"), a.reply.fields.get("version")) for a in _answered(attempts)
        ]
        if (result.err, result.value, result.version) not in told:
            self._violation(
                clerk,
                f"get({asked.key!r}) returned {result.err}, value {result.value!r}, version {result.version}, "
                "but no server told it so",
            )

    def _judge_put(self, clerk: str, asked: KvInput, result: KvOutput, attempts: list[_Attempt]) -> None:
        title = f"put({asked.key!r}, version {asked.version})"
        if result.err not in ("OK", "NO_KEY", "VERSION", "MAYBE"):
            self._violation(clerk, f"{title} returned {result.err}; a put ends in OK, NO_KEY, VERSION or MAYBE")
        told = [err_of(attempt.reply) for attempt in _answered(attempts)]
        basis = "VERSION" if result.err == "MAYBE" else result.err
        if basis not in told:
            self._violation(clerk, f"{title} returned {result.err}, but no server answered {basis}")
        # An attempt that was answered with WRONG_GROUP counts too: the answer may have come after the clerk's timeout.
        if result.err == "MAYBE" and len(attempts) == 1:
            self._violation(clerk, f"{title} returned MAYBE after its only attempt was refused: it did not take effect")
        unanswered = [attempt for attempt in attempts if attempt.reply is None]
        if result.err == "VERSION" and unanswered and not _is_recognised(unanswered[0]):
            self._violation(
                clerk,
                f"{title} returned VERSION, but an attempt without an answer may have taken effect "
                "(the result must be MAYBE)",
            )

    def _violation(self, clerk: str, text: str) -> None:
        at = self._coordinator.now / 1e9
        self._coordinator.fail(InvariantViolation(f"clerk {clerk[1:]}'s {text} at {at:.3f} s"))


def _answered(attempts: list[_Attempt]) -> list[_Attempt]:
    return [attempt for attempt in attempts if isinstance(attempt.reply, Record)]


def _is_recognised(attempt: _Attempt) -> bool:
    """Whether a server may know from a field of the student's own that a request repeats this one.

    Then it can repeat its first answer (§8), and VERSION is true: the put has not taken effect. If it has after all,
    the history is not linearizable.
    """
    return any(value for name, value in attempt.args.fields.items() if name not in ("key", "value", "version"))
