"""Checks that clerks are honest: a result must come from a server's reply, and MAYBE must be justified.

    Sent, Delivered --observe--> the replies to each clerk during its current operation --judge--> is its result right?

A clerk's result must rest on a reply that the clerk received during the operation. A get that shows another version
counts as a refusal of a put. If one attempt gets no answer and a later one is refused with VERSION, the first may have
taken effect, so the result must be MAYBE, unless the clerk can rule that out; see `_may_take_effect`. After a refusal
with NO_KEY, MAYBE is only advised: the unanswered attempt may arrive late, when the key exists. A needless MAYBE
misleads nobody, so it only breaks an advisory rule.

Without this rule a clerk could answer from memory, or return MAYBE for every put, and the history would still be
linearizable.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import Any

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Rule, Verdict
from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.codec import Record
from labrpc.wire.journal import Delivered, Dropped, Reported, Returned, Sent
from tester.base.text import seconds
from tester.judge.lock_story import latest_call, lock_story
from tester.porcupine import KvInput, KvOutput
from tester.trace.journal_reader import read
from tester.trace.payload_decoding import err_of, message_body

# In a verdict, the host is the clerk, and the latest event is the operation's return. The others are the attempt
# that the verdict speaks of, and the latest reply. Facts: `key`, `call` ("get" or "put"), and `is_refused`, which is
# whether the operation ended in VERSION.
KNOWN_RESULT = Rule(
    "known-result",
    "A `get` call returns `OK` or `NO_KEY`, and a `put` call returns `OK`, `NO_KEY`, `VERSION` or `MAYBE`.",
    "handout 3A",
    kind="safety",
    part="3A",
    observes="The result that a clerk returns.",
)
TOLD_RESULT = Rule(
    "told-result",
    "A clerk's result is based on a reply that a server sent during that operation.",
    "handout 3A",
    kind="safety",
    part="3A",
    observes="The result that a clerk returns, and the replies that have reached the clerk.",
)
JUSTIFIED_MAYBE = Rule(
    "justified-maybe",
    "A `put` call returns `MAYBE` (the write may or may not have taken effect) only if the clerk had to "
    "send the request again and a server has refused the request.",
    "handout 3A",
    kind="advice",
    part="3A",
)
CERTAIN_VERSION = Rule(
    "certain-version",
    "A `put` call returns `VERSION` (the key has a different version) only if none of the clerk's attempts "
    "to send the request can have taken effect.",
    "handout 3A",
    kind="safety",
    part="3A",
    shows="risk",
    observes="A `put` call that returns `VERSION` although one of its attempts was not answered.",
    infers="That the unanswered attempt may have taken effect. The judge skips this check if the request has an "
    "extra field by which a server could recognise a repeated request. It also skips the check if replies "
    "to `get` requests have shown the clerk that the attempt cannot succeed.",
)
CERTAIN_NO_KEY = Rule(
    "certain-no-key",
    "A `put` call returns `NO_KEY` (the key does not exist) only if none of the clerk's attempts to send "
    "the request can still take effect.",
    "handout 3A",
    kind="advice",
    part="3A",
)

ONE_HOLDER = Rule(
    "one-holder",
    "At most one client holds a lock at a time. While the lock is held, no other client writes to the key "
    "that stores the lock.",
    "handout 3A",
    kind="safety",
    part="3A",
    observes="The moments at which `acquire` returns, and the replies to `put` requests.",
)
"""A verdict's hosts are the clerk that `lock_story` blames, the clerk that took the lock, and the lock's holder.

The verdict's events are the returns of the two clerks' `acquire` calls, and those of the story.
"""

_GET, _PUT = "KV.get", "KV.put"


def is_about(method: str, args: Any, asked: KvInput) -> bool:
    """Whether a request to `method` with the message `args` is an attempt at the operation `asked`."""
    fields = args.fields if isinstance(args, Record) else {}
    if asked.op == "get":
        return method == _GET and fields.get("key") == asked.key
    wanted = {"key": asked.key, "value": asked.value, "version": asked.version}
    return method == _PUT and wanted.items() <= fields.items()  # a student's message may have more fields


class _Attempt:
    """A request that a clerk sent during its current operation, with the reply if one has arrived."""

    __slots__ = ("args", "clerk", "event", "known_version", "message", "method", "reply", "reply_event")

    def __init__(self, clerk: str, message: int, method: str, args: Any, event: int) -> None:
        self.clerk = clerk
        self.known_version = 0
        """The highest version of the request's key that the clerk had been told when it sent the request."""
        self.event, self.reply_event = event, 0
        self.message = message
        self.method = method
        self.args = args
        self.reply: Any = None

    @property
    def key(self) -> str | None:
        key = self.args.fields.get("key") if isinstance(self.args, Record) else None
        return key if isinstance(key, str) else None

    @property
    def shown_version(self) -> int | None:
        """The version that the reply shows the key to have (0 if there is no such key), or None if it shows none."""
        if self.method not in (_GET, _PUT) or self.key is None or not isinstance(self.reply, Record):
            return None
        err, version = err_of(self.reply), (self.reply if self.method == _GET else self.args).fields.get("version")
        if err == "OK" and type(version) is int:
            return version + 1 if self.method == _PUT else version  # a put names the version that it replaces
        return 0 if err == "NO_KEY" else None


class ClerkRules:
    """Checks clerks' results against the journal. `tester.clusters.clerks` calls `begin` and `judge` around operations.

    Args:
        coordinator: the run's coordinator. A violation ends the run.
        unjudged: a server whose traffic is ignored, because clerks use it for something other than their operations.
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
        self._replies: dict[int, tuple[_Attempt, bytes, int]] = {}
        """Message number of a reply in flight -> (the attempt that it answers, its payload, its event number)."""
        self._versions: dict[tuple[str, str | None], int] = {}
        """(clerk, key) -> the highest version that a reply has shown to the clerk."""
        self._holders: dict[str, str] = {}
        """lock -> the clerk whose `acquire` has returned, and whose `release` the test has not called yet."""
        self.releasing: dict[str, str] = {}
        """clerk -> the lock that it is releasing."""
        self._puts: dict[int, tuple[str, Record]] = {}
        """Message number of a put without an answer -> (the clerk, the request)."""
        self._done: deque[tuple[str, Any]] = deque(maxlen=1000)
        """(clerk, key) of the latest puts that took effect."""
        self._returns: dict[str, int] = {}
        """host -> the number of the event with which its latest call returned."""

    def observe(self, event: Any) -> None:
        """Records the clerks' requests and their replies from one event of the journal."""
        kind = type(event)
        if kind is Sent:
            if event.reply_to:
                self._reply_sent(event)
            elif is_clerk(event.source):
                self._request_sent(event)
        elif kind in (Delivered, Dropped) and event.message in self._replies:
            self._reply_ended(event)
        elif kind is Returned:
            self._returns[event.host] = self._event
        elif kind is Reported and event.kind == "died":
            self._check_failed_release(event)

    def _request_sent(self, event: Sent) -> None:
        self.requests[event.source] = self.requests.get(event.source, 0) + 1
        if event.target == self._unjudged:
            return
        if event.method == _PUT and (body := message_body(event.payload)) is not None:
            self._puts[event.message] = event.source, body
        attempts = self._attempts.get(event.source)
        if attempts is None:  # the test has not called a get or a put of this clerk
            return
        attempt = _Attempt(event.source, event.message, event.method, message_body(event.payload), self._event)
        attempt.known_version = self._versions.get((event.source, attempt.key), 0)
        attempts.append(attempt)
        self._requests[event.message] = attempt

    def _reply_sent(self, event: Sent) -> None:
        # An OK shows that the put has taken effect, even if the reply is then lost.
        if event.reply_to in self._puts:
            clerk, request = self._puts.pop(event.reply_to)
            reply = message_body(event.payload)
            if reply is not None and err_of(reply) == "OK":
                self._done.append((clerk, request.fields.get("key")))
        if event.reply_to in self._requests:
            self._replies[event.message] = self._requests[event.reply_to], event.payload, self._event

    def _reply_ended(self, event: Delivered | Dropped) -> None:
        attempt, payload, number = self._replies.pop(event.message)
        if type(event) is Dropped:
            return
        attempt.reply = message_body(payload)
        attempt.reply_event = number
        place = attempt.clerk, attempt.key
        self._versions[place] = max(self._versions.get(place, 0), attempt.shown_version or 0)

    def _check_failed_release(self, death: Reported) -> None:
        """Blames the loss of the lock instead of the exception, if a clerk dies while it releases a stolen lock."""
        lock = self.releasing.get(death.host)
        if lock is None or not self._is_overwritten(death.host, lock):
            return
        clause = self.who_wrote_over(death.host, lock) or f"another clerk was the last to write to lock {lock!r}"
        text = f"{clause}, and release() failed: {death.text}"
        self._coordinator.rule_broken(self.lock_taken(text, death.host, lock))

    @property
    def _event(self) -> int:
        return len(self._coordinator.journal)

    def who_wrote_over(self, clerk: str, key: str) -> str:
        """Describes who overwrote the put with which `clerk` took the lock `key`, or says that it made none.

        Returns "" if the replies show neither.
        """
        return lock_story(read(self._coordinator.journal), clerk, key).text

    def _is_overwritten(self, clerk: str, key: str) -> bool:
        """Whether the latest put to `key` that took effect is another clerk's."""
        return next((writer for writer, written in reversed(self._done) if written == key), clerk) != clerk

    def lock_acquired(self, clerk: str, lock: str) -> None:
        """Records that an `acquire` call of `clerk` has returned, and ends the run if the lock has a holder.

        A client that has crashed holds nothing, so a course's locks may expire.
        """
        holder = self._holders.get(lock)
        self._holders[lock] = clerk
        if holder is None or not self._coordinator.is_up(holder):
            return
        if holder == clerk:
            text = (
                f"clerk {clerk[1:]} got lock {lock!r} through a second Lock object while the first one held it; each "
                "Lock object must count as a separate holder"
            )
        else:
            text = f"clerk {clerk[1:]} got the lock while clerk {holder[1:]} held it"
            if cause := self.who_wrote_over(holder, lock):
                text += f"; {cause}"
        self._coordinator.rule_broken(self.lock_taken(text, holder, lock, clerk))

    def begin_release(self, clerk: str, lock: str) -> None:
        """Records that the test calls `release`. From now on, another client may get the lock."""
        self.releasing[clerk] = lock
        if self._holders.get(lock) == clerk:
            del self._holders[lock]

    def lock_taken(self, text: str, holder: str, key: str, taker: str = "") -> Verdict:
        """Returns the verdict that `holder` has lost the lock `key`: to `taker`, if that clerk has acquired it."""
        trace = read(self._coordinator.journal)
        taking = latest_call(trace, taker, "acquire", key)
        story = lock_story(trace, holder, key, taking)
        calls = taking, latest_call(trace, holder, "acquire", key, other_than=taking)
        events = sorted({*(call.end_order for call in calls if call and call.end_order), *story.events})
        hosts = dict.fromkeys(filter(None, (story.culprit, taker, holder)))
        facts: dict[str, Any] = {"event": story.blamed} if story.blamed else {}
        return ONE_HOLDER.broken(text, *hosts, events=events, key=key, **facts)

    def begin(self, clerk: str) -> None:
        """Records that `clerk` begins an operation. Requests that it sent earlier no longer count."""
        for attempt in self._attempts.get(clerk, ()):
            del self._requests[attempt.message]
        self._attempts[clerk] = []

    def requests_in_operation(self, clerk: str) -> int:
        return len(self._attempts[clerk])

    def only_answer(self, clerk: str, asked: KvInput) -> str:
        """Returns OK, NO_KEY or VERSION if `clerk` has retried its current put and received only that one, else ""."""
        attempts = self._attempts_at(clerk, asked)
        errors = {err_of(attempt.reply) for attempt in _answered(attempts)} & {"OK", "VERSION", "NO_KEY"}
        return errors.pop() if len(attempts) > 1 and len(errors) == 1 else ""

    def attempts_at(self, clerk: str, asked: KvInput) -> int:
        """Returns how often `clerk` has sent the request of its current operation `asked`."""
        return len(self._attempts_at(clerk, asked))

    def _attempts_at(self, clerk: str, asked: KvInput) -> list[_Attempt]:
        return [attempt for attempt in self._attempts[clerk] if is_about(attempt.method, attempt.args, asked)]

    def judge(self, clerk: str, asked: KvInput, result: KvOutput, *, only: Rule | None = None) -> None:
        """Checks the `result` with which `clerk` ended the operation `asked`.

        If `only` is given, checks just that rule.

        Raises:
            InvariantViolation: the replies that the clerk received do not allow this result.
        """
        attempts, gets = self._attempts_at(clerk, asked), self._attempts_at(clerk, KvInput("get", asked.key))
        self.begin(clerk)
        is_get = asked.op == "get"
        found = _get_violations(asked, result, gets) if is_get else _put_violations(asked, result, attempts, gets)
        for rule, text in found:
            if only not in (None, rule):
                continue
            verdict = rule.broken(
                f"clerk {clerk[1:]}'s {text}; detected at {seconds(self._coordinator.now)}",
                clerk,
                events=sorted(filter(None, (*_events_of(rule, attempts), self._returns.get(clerk)))),
                key=asked.key,
                call=asked.op,
                is_refused=result.err == "VERSION",
            )
            self._coordinator.rule_broken(verdict)


def _get_violations(asked: KvInput, result: KvOutput, attempts: list[_Attempt]) -> Iterator[tuple[Rule, str]]:
    returned = f"get({asked.key!r}) returned {result.err}"
    if result.err not in ("OK", "NO_KEY"):
        yield KNOWN_RESULT, f"{returned}; get() must return OK or NO_KEY"
    replies = [
        (err_of(attempt.reply), attempt.reply.fields.get("value"), attempt.reply.fields.get("version"))
        for attempt in _answered(attempts)
    ]
    if (result.err, result.value, result.version) not in replies:
        why = "received no such reply" if attempts else f"sent no {_GET} request for this key"
        returned += f", value {result.value!r}, version {result.version}"
        yield TOLD_RESULT, f"{returned}, but the clerk {why} during the call"


def _put_violations(
    asked: KvInput, result: KvOutput, attempts: list[_Attempt], gets: list[_Attempt]
) -> Iterator[tuple[Rule, str]]:
    """Judges a put by its `attempts`, and by the `gets` of its key that the clerk has sent during the put."""
    returned = f"put({asked.key!r}, version {asked.version}) returned {result.err}"
    if result.err not in ("OK", "NO_KEY", "VERSION", "MAYBE"):
        yield KNOWN_RESULT, f"{returned}; put() must return OK, NO_KEY, VERSION or MAYBE"

    answers = _answers_to_put(asked, attempts, gets)
    if result.err == "MAYBE":
        if violation := _needless_maybe(returned, attempts, answers):
            yield violation
    elif result.err not in answers:
        why = "the clerk received no such reply during the call" if attempts else _NO_ATTEMPT
        yield TOLD_RESULT, f"{returned}, but {why}; a clerk must pass on the server's answer"

    # A refusal promises that the put has no effect, but it speaks only for the attempt that was refused.
    unanswered = [attempt for attempt in attempts if attempt.reply is None]
    if result.err in _BROKEN_PROMISES and unanswered and _may_take_effect(unanswered[0], asked, gets):
        rule, why = _BROKEN_PROMISES[result.err]
        yield rule, f"{returned}, but {why}"


_NO_ATTEMPT = f"the clerk sent no {_PUT} request with this key, value and version during the call"

_BROKEN_PROMISES = {
    "VERSION": (
        CERTAIN_VERSION,
        "the clerk received no reply to one attempt, and cannot know whether it took effect (the result must be MAYBE)",
    ),
    "NO_KEY": (
        CERTAIN_NO_KEY,
        "the clerk received no reply to one attempt, and cannot know whether it will take effect once the key exists "
        "(the result should be MAYBE)",
    ),
}
"""For each refusal, the rule that a clerk breaks by returning it too surely, and the explanation."""


def _answers_to_put(asked: KvInput, attempts: list[_Attempt], gets: list[_Attempt]) -> set[str | None]:
    """Returns the answers that a put's clerk has received. A get that shows another version counts as a refusal."""
    answers: set[str | None] = {err_of(attempt.reply) for attempt in _answered(attempts)}
    for version in {get.shown_version for get in gets} - {None, asked.version}:
        answers.add("VERSION" if version else "NO_KEY")
    return answers


def _needless_maybe(returned: str, attempts: list[_Attempt], answers: set[str | None]) -> tuple[Rule, str] | None:
    """Returns the violation if a put ended in MAYBE although its clerk knew more, or had to keep trying."""
    if not answers & {"OK", "VERSION", "NO_KEY"}:
        why = "the clerk received neither OK nor a refusal during the call" if attempts else _NO_ATTEMPT
        return TOLD_RESULT, f"{returned}, but {why}; a clerk must retry until a server accepts or refuses the put"
    if not answers & {"VERSION", "NO_KEY"}:
        why = "though the clerk received OK and no refusal; the clerk must return OK"
        return JUSTIFIED_MAYBE, f"{returned}, {why}"
    if not attempts:
        return JUSTIFIED_MAYBE, f"{returned}, though {_NO_ATTEMPT}"
    # An attempt that was answered with WRONG_GROUP counts too: the answer may have come after the clerk's timeout.
    if len(attempts) == 1 and _answered(attempts) and err_of(attempts[0].reply) in ("VERSION", "NO_KEY"):
        why = "after its only attempt was refused; the put certainly had no effect, so return the server's error"
        return JUSTIFIED_MAYBE, f"{returned} {why}"
    return None


def _events_of(rule: Rule, attempts: list[_Attempt]) -> Iterator[int]:
    """Yields the latest reply, and the attempt that a verdict of `rule` speaks of."""
    yield max((attempt.reply_event for attempt in attempts), default=0)
    if rule is JUSTIFIED_MAYBE:
        yield from (attempt.event for attempt in attempts[:1])
    elif rule in (CERTAIN_VERSION, CERTAIN_NO_KEY):
        yield next(attempt.event for attempt in attempts if attempt.reply is None)


def _answered(attempts: list[_Attempt]) -> list[_Attempt]:
    return [attempt for attempt in attempts if isinstance(attempt.reply, Record)]


def _may_take_effect(attempt: _Attempt, asked: KvInput, gets: list[_Attempt]) -> bool:
    """Whether an unanswered attempt at a put may take effect or have done so, for all that its clerk has been told.

    The attempt cannot succeed if the key already had a higher version when the attempt was sent, or if one of the
    `gets` shows that another value has made the next version.
    """
    values = [get.reply.fields.get("value") for get in gets if get.shown_version == asked.version + 1]
    is_beaten = any(value != asked.value for value in values)
    return not (attempt.known_version > asked.version or is_beaten or _is_recognised(attempt))


def _is_recognised(attempt: _Attempt) -> bool:
    """Whether a server may be able to recognize a retry of this request.

    It may if the student has added a field to the request, such as an id. Such a server can repeat its first answer
    (§8), so VERSION means that the put has not taken effect. If the put did take effect after all, the history is not
    linearizable.
    """
    return any(value for name, value in attempt.args.fields.items() if name not in ("key", "value", "version"))
