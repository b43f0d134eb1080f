"""Checks the rules of moving shards on the messages of a run, while it runs. Handout 5A lists them.

    requests to groups, and their answers --observe--> the first violation ends the run

"Answered" means that a server has sent the reply. A reply may be sent long after its request took effect, and may
repeat an earlier reply. So the answer to a request is compared only with answers that were sent before the request's
first attempt. A "number" is the number of the configuration that a freeze, install or delete is for.

A rule of safety is broken only by a request that can take effect, or by a reply that can mislead a clerk. A request
that its group must ignore, and a wrong code in the reply to a request that changed nothing, only break advisory rules.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from labrpc import shard_of
from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.verdict import Rule
from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.codec import Record
from labrpc.wire.journal import Controlled, Sent
from labrpc.wire.journal_search import latest
from tester.base.text import seconds
from tester.trace.payload_decoding import err_of, message_body, value_of
from tester.trace.shard_moves import DELETE, FREEZE, INSTALL, Move, move_of

# In a verdict, the hosts are the sender and the receiver of the offending message, and the latest event is its sending.
# The others are the request that it answers, and the earlier answers that the verdict cites.
# Facts: `shard`, and the `key` of a get or put.
_CAN_TAKE_EFFECT = (
    "That the request can take effect, because the group has not yet accepted a configuration number that "
    "makes it ignore the request."
)
ONE_OWNER = Rule(
    "one-owner",
    "For each shard and configuration number, at most one group is asked to freeze the shard, and at most one group "
    "is asked to install it.",
    "handout 5A",
    kind="safety",
    part="5A",
    shows="risk",
    observes="The requests that the controllers send.",
    infers=_CAN_TAKE_EFFECT,
)
INSTALLS_WHAT_FROZE = Rule(
    "installs-what-froze",
    "An `install` request carries the same state of the shard that the old group returned in reply to a "
    "`freeze` request.",
    "handout 5A",
    kind="safety",
    part="5A",
    shows="risk",
    observes="An `install` request, and the replies to `freeze` requests.",
    infers=_CAN_TAKE_EFFECT,
)
DELETE_AFTER_INSTALL = Rule(
    "delete-after-install",
    "A shard is deleted from its old group only after it has been installed at its new group.",
    "handout 5A",
    kind="safety",
    part="5A",
    shows="risk",
    observes="A `delete` request, and the replies to `install` requests.",
    infers=_CAN_TAKE_EFFECT,
)
NO_STRAY_REQUEST = Rule(
    "no-stray-request",
    "A controller never sends a request too early, to a second group or with the wrong state of the shard. "
    "This rule covers the requests that a group will ignore because of their configuration number.",
    "handout 5B",
    kind="advice",
    part="5B",
)
ONLY_OLD_IS_OLD = Rule(
    "only-old-is-old",
    "A group answers `OLD` (the request is outdated) only if it has been sent a newer configuration number "
    "than the one in the request.",
    "handout 5A",
    kind="advice",
    part="5A",
)
OLD_IS_REFUSED = Rule(
    "old-is-refused",
    "After a group has accepted a configuration number for a shard, it does not answer `OK` to a request "
    "that has a lower number for that shard.",
    "handout 5A",
    kind="advice",
    part="5A",
)
FROZEN_REFUSES = Rule(
    "frozen-refuses",
    "After a group has frozen a shard, it serves no `get` or `put` request for that shard until the shard is "
    "installed there again.",
    "handout 5A",
    kind="safety",
    part="5A",
    shows="risk",
    observes="A group's reply to a `freeze` request, followed by a new `get` or `put` request for the frozen shard. "
    "The group answers the new request with `OK` or `NO_KEY`.",
    infers="That the shard is still frozen, because no later `install` request was sent to the group.",
)
FROZEN_SAYS_SO = Rule(
    "frozen-says-so",
    "A group answers a `put` request for a frozen shard with `WRONG_GROUP` (this group does not serve the "
    "shard), even if the request expects the wrong version of the key.",
    "handout 5A",
    kind="advice",
    part="5A",
)
SHARD_WAITS = Rule(
    "shard-waits",
    "A `get` or `put` call waits for the group that owns the key's shard. A group that has never been given the "
    "shard does not serve the call.",
    "handout 5A",
    kind="safety",
    part="5A",
    shows="risk",
    observes="A group other than group 1 answers a `get` or `put` request with `OK`, `NO_KEY` or `VERSION`.",
    infers="That the group lacks the shard, because no `install` request for that shard was sent to the group.",
)
NO_LOST_PUT = Rule(
    "no-lost-put",
    "A reply never shows an older version of a key than an earlier reply has shown.",
    "handout 5A",
    kind="safety",
    part="5A",
    spares_clerks=True,
    observes="The groups' replies to `get` and `put` requests.",
)

_GIVEN_FIELDS = {"key", "value", "version"}
_FIRST_GROUP = "1"
"""The group that starts with all shards, under number 1."""


class _Answer(NamedTuple):
    """At `at` ns a group answered `move` with OK, in the event number `event`."""

    move: Move
    at: int
    event: int

    def __str__(self) -> str:
        return f"the {self.move} at {seconds(self.at)}"


class _Version(NamedTuple):
    """At `at` ns the answer of `group` showed that a key has `version`, in the event number `event`."""

    version: int
    group: str
    at: int
    event: int


class _Operation(NamedTuple):
    """A clerk's get or put, with what was known when its first request was sent.

    That is the highest version of the key, and the freezes of the key's shard.
    """

    key: str
    version: _Version | None
    frozen: dict[str, _Answer]
    """group -> its answer to the highest-numbered freeze of the key's shard."""


class ShardRules:
    """Checks the rules of shard moves against the events of a journal.

    Args:
        coordinator: the run's coordinator. A violation ends the run.
        judges_answers: False if the servers' answers to gets and puts are not the clerks' results, as in transactions.
    """

    def __init__(self, coordinator: Coordinator, *, judges_answers: bool = True) -> None:
        self._judges_answers = judges_answers
        self._coordinator = coordinator
        self._moves: dict[int, tuple[Move, _Answer | None]] = {}
        """Message number -> (the request, the group's `_highest` answer for the shard when the request was sent)."""
        self._first_sent: dict[tuple[str, int, int], tuple[str, str]] = {}
        """(kind, shard, number) -> the controller that sent it first, and the group that it went to."""
        self._installs: dict[tuple[str, int], int] = {}
        """(group, shard) -> the highest number of an install that was sent there."""
        self._newest: dict[tuple[str, int], int] = {}
        """(group, shard) -> the highest number of any request that was sent there."""
        self._answers: dict[int, list[_Answer]] = {}
        """shard -> all OK answers to its freezes, installs and deletes, in order."""
        self._highest: dict[tuple[str, int], _Answer] = {}
        """(group, shard) -> the OK answer with the highest number. If several have that number, the first of them."""
        self._frozen: dict[int, dict[str, _Answer]] = {}
        """shard -> its `_Operation.frozen`. Operations share these dicts, so they are replaced, not changed."""
        self._states: dict[tuple[int, int], list[Any]] = {}
        """(shard, number) -> the states that freezes were answered with."""
        self._installed: dict[tuple[int, int], Move] = {}
        """(shard, number) -> the install that was answered with OK."""
        self._deleted: set[tuple[int, int]] = set()
        self.old_installs: list[Move] = []
        """The outdated installs that were answered with OK. Only a get shows whether such an install took effect."""
        self._versions: dict[str, _Version] = {}
        """key -> its highest version."""
        self._calls: dict[str, tuple[str, Any]] = {}
        """clerk -> the method and the key of its current operation."""
        self._current: dict[str, _Operation] = {}
        self._recognisable: dict[tuple[str, bytes], _Operation] = {}
        """(clerk, payload) -> the first operation that sent this payload.

        It holds only requests with extra fields, such as an id, by which a server can recognize a retry.
        """
        self._last_put: dict[str, _Operation] = {}
        """clerk -> its newest put in `_recognisable`."""
        self._requests: dict[int, tuple[_Operation, Record]] = {}

    observes = Sent, Controlled

    def observe(self, event: Sent | Controlled) -> None:
        """Checks one event of the journal. A violation is raised in the test, by the coordinator."""
        if isinstance(event, Controlled):
            if self._judges_answers and event.name in ("get", "put"):
                self._calls[event.host] = f"KV.{event.name}", value_of(event.payload)[0]
                self._current.pop(event.host, None)
        elif event.reply_to in self._moves:
            self._move_answered(*self._moves[event.reply_to], event)
        elif event.reply_to in self._requests:
            self._operation_answered(*self._requests[event.reply_to], event)
        elif is_clerk(event.source) and group_of(event.target) and (body := message_body(event.payload)) is not None:
            if (move := move_of(event.method, event.target, body)) is not None:
                self._move_sent(move, body, event)
            elif self._calls.get(event.source) == (event.method, body.fields.get("key")):
                self._operation_sent(body, event)

    def has_frozen_for(self, number: int) -> bool:
        """Whether a group has frozen a shard for the configuration with this number."""
        return any(frozen_number == number for _, frozen_number in self._states)

    def has_moved(self) -> bool:
        """Whether a group has installed a shard."""
        return bool(self._installed)

    def has_installed(self, shard: int, number: int) -> bool:
        """Whether a group has installed `shard` for the configuration with this number."""
        return (shard, number) in self._installed

    def installs_for(self, number: int) -> list[Move]:
        """Returns the installs that groups have accepted for the configuration with this number."""
        return [install for install in self._installed.values() if install.number == number]

    def has_lost_its_state(self, shard: int, number: int) -> bool:
        """Whether the latest freeze with this number returned another state than the first, as after a delete."""
        states = self._states.get((shard, number))
        return bool(states and states[0] != states[-1])

    def left_frozen(self) -> list[Move]:
        """Returns the freezes that no delete has followed, as far as the answers show."""
        freezes = (answer.move for groups in self._frozen.values() for answer in groups.values())
        return [
            move
            for move in freezes
            if (move.shard, move.number) not in self._deleted
            and self._highest[move.group, move.shard].move.number == move.number
        ]

    # -------------------------------------------------------------- freezes, installs, deletes

    def _move_sent(self, move: Move, body: Record, event: Sent) -> None:
        place, change = (move.group, move.shard), (move.shard, move.number)
        highest = self._highest.get(place)
        self._moves[event.message] = move, highest
        self._newest[place] = max(self._newest.get(place, 1), move.number)
        sent = (
            f"{host_title(event.source)} sent group {move.group} the {move.kind} request for shard {move.shard} "
            f"(configuration {move.number})"
        )
        is_ignored = _is_ignored(move, highest)

        def violation(rule: Rule, text: str, earlier: Sequence[int] = ()) -> None:
            if is_ignored:
                more = "; the group must ignore this request because of its configuration number"
                self._violation(NO_STRAY_REQUEST, event, move.shard, text, more, earlier=earlier)
            else:
                self._violation(rule, event, move.shard, text, earlier=earlier)

        first, group = self._first_sent.get((move.kind, *change), (event.source, move.group))
        if not is_ignored:
            self._first_sent[move.kind, *change] = first, group
        if move.kind != DELETE and group != move.group:
            text = (
                f"{sent}, but {host_title(first)} had already sent that request to group {group} (in one "
                "configuration, a shard has only one old group and one new group)"
            )
            violation(ONE_OWNER, text)
        if move.kind == INSTALL:
            self._installs[place] = max(self._installs.get(place, 0), move.number)
            if change not in self._states:
                violation(INSTALLS_WHAT_FROZE, *self._missing_step(sent, move, FREEZE))
            elif body.fields.get("state") not in self._states[change]:
                text = (
                    f"{sent} with the wrong state; the state must be exactly what a freeze request for that shard and "
                    "configuration has returned"
                )
                violation(INSTALLS_WHAT_FROZE, text)
        if move.kind == DELETE and change not in self._installed:
            violation(DELETE_AFTER_INSTALL, *self._missing_step(sent, move, INSTALL))

    def _missing_step(self, sent: str, move: Move, kind: str) -> tuple[str, list[int]]:
        """Returns the text and the earlier events of a verdict on `move`, which had to follow a step of this `kind`."""
        answers = self._answers.get(move.shard, [])
        for answer in answers:
            if (answer.move.kind, answer.move.number) == (kind, move.number):
                why = "that configuration number was not new to the group"
                return f"{sent}, but group {answer.move.group} had to ignore {answer}, because {why}", [answer.event]
        if answers and answers[-1].move.kind == kind:
            text = (
                f"{sent}, but the preceding {kind} request was for configuration {answers[-1].move.number} (all "
                "requests of a move carry the number of the new configuration)"
            )
            return text, [answers[-1].event]
        text = (
            f"{sent} before any group had answered that move's {kind} request with OK (a shard is first frozen, then "
            "installed, and then deleted)"
        )
        return text, []

    def _move_answered(self, move: Move, highest: _Answer | None, event: Sent) -> None:
        reply = message_body(event.payload)
        place, change = (move.group, move.shard), (move.shard, move.number)
        if (move.kind, err_of(reply)) in ((DELETE, "OK"), (FREEZE, "WRONG_GROUP")):
            self._deleted.add(change)
        if err_of(reply) == "OLD" and self._newest[place] == move.number:
            text = (
                f"group {move.group} answered the {move.kind} request for shard {move.shard} (configuration "
                f"{move.number}) with OLD, though the group was sent no newer configuration number for that shard (a "
                "request that repeats the newest number must not get OLD)"
            )
            self._violation(ONLY_OLD_IS_OLD, event, move.shard, text)
        if reply is None or err_of(reply) != "OK":
            return
        if highest is not None and highest.move.number > move.number:
            text = (
                f"group {move.group} answered the {move} with OK, though it had answered {highest} (a request for an "
                "older configuration must get OLD, even after a delete or a restart)"
            )
            self._violation(OLD_IS_REFUSED, event, move.shard, text, earlier=[highest.event])
            if move.kind == INSTALL and self._judges_answers:
                self.old_installs.append(move)
        answer = _Answer(move, event.at, len(self._coordinator.journal))
        self._answers.setdefault(move.shard, []).append(answer)
        if self._highest.setdefault(place, answer).move.number < move.number:
            self._highest[place] = answer
        if move.kind == FREEZE:
            self._states.setdefault(change, []).append(reply.fields.get("state"))
        if _is_ignored(move, highest):
            return
        if move.kind == INSTALL:
            self._installed[change] = move
        elif move.kind == FREEZE:
            frozen = self._frozen.get(move.shard, {})
            if move.group not in frozen or frozen[move.group].move.number < move.number:
                self._frozen[move.shard] = {**frozen, move.group: answer}

    # -------------------------------------------------------------- gets and puts

    def _operation_sent(self, body: Record, event: Sent) -> None:
        now = _Operation(body.key, self._versions.get(body.key), self._frozen.get(shard_of(body.key), {}))
        operation = self._current.setdefault(event.source, now)
        if any(value for name, value in body.fields.items() if name not in _GIVEN_FIELDS):
            if event.method == "KV.put" and (event.source, event.payload) not in self._recognisable:
                self._last_put[event.source] = operation
            operation = self._recognisable.setdefault((event.source, event.payload), operation)
        self._requests[event.message] = operation, body

    def _operation_answered(self, operation: _Operation, request: Record, event: Sent) -> None:
        reply = message_body(event.payload)
        err = err_of(reply)
        if reply is None or err not in ("OK", "NO_KEY", "VERSION"):
            return
        name = event.method.removeprefix("KV.")
        if name == "put" and self._last_put.get(event.target, operation) is not operation:
            return  # the put is over, so a table of duplicates may answer it with the newer put's result (§8)
        self._check_was_given(operation, event, err)
        self._check_not_frozen(operation, event, err)

        version = _version_named(reply if name == "get" else request, err)
        if version is None:
            return
        # A put names the version that its clerk expects, so only a get or a missing key can show an old one.
        if name == "get" or err == "NO_KEY":
            self._check_not_older(operation, event, err, version)
        if err == "OK":
            self._record_version(operation.key, version + 1 if name == "put" else version, event)

    def _check_was_given(self, operation: _Operation, answer: Sent, err: str) -> None:
        group, shard = group_of(answer.source), shard_of(operation.key)
        if group == _FIRST_GROUP or (group, shard) in self._installs:
            return
        text = (
            f"{_answered_with(operation, answer)} {err}, though the group was sent no install request for shard "
            f"{shard} (only group 1 starts with shards, and a group must answer WRONG_GROUP for an absent shard)"
        )
        self._violation(SHARD_WAITS, answer, shard, text, key=operation.key)

    def _check_not_frozen(self, operation: _Operation, answer: Sent, err: str) -> None:
        group, shard = group_of(answer.source), shard_of(operation.key)
        frozen = operation.frozen.get(group)
        if frozen is None or self._installs.get((group, shard), 0) > frozen.move.number:
            return
        text = (
            f"{_answered_with(operation, answer)} {err}, though it had answered {frozen} (a group must answer "
            "WRONG_GROUP for a frozen shard until it installs that shard again)"
        )
        # VERSION is true if the put's version is spent. If it is false, the history is not linearizable.
        rule = FROZEN_SAYS_SO if err == "VERSION" else FROZEN_REFUSES
        self._violation(rule, answer, shard, text, earlier=[frozen.event], key=operation.key)

    def _check_not_older(self, operation: _Operation, answer: Sent, err: str, version: int) -> None:
        """Checks that the `version` in an answer is at least the one that was known when the operation began."""
        known = operation.version
        if known is None or version >= known.version:
            return
        group, shard = group_of(answer.source), shard_of(operation.key)
        result = f"version {version}" if version else err
        text = (
            f"{_answered_with(operation, answer)} {result}, though an answer of group {known.group} had shown "
            f"version {known.version} at {seconds(known.at)} (a key's version never decreases)"
        )
        # The group's latest step of a move is the likeliest place where it lost the put.
        since = [step for step in self._answers.get(shard, ()) if step.at >= known.at and step.move.group == group]
        between, earlier = "", [known.event]
        if since:
            between = f"; in between, group {group} last answered {since[-1]}"
            earlier.append(since[-1].event)
        self._violation(NO_LOST_PUT, answer, shard, text, between, earlier=earlier, key=operation.key)

    def _record_version(self, key: str, version: int, answer: Sent) -> None:
        if key not in self._versions or self._versions[key].version < version:
            self._versions[key] = _Version(version, group_of(answer.source), answer.at, len(self._coordinator.journal))

    def _violation(
        self,
        rule: Rule,
        event: Sent,
        shard: int,
        text: str,
        more: str = "",
        *,
        earlier: Sequence[int] = (),
        **facts: Any,
    ) -> None:
        text = f"{text}{more}; detected at {seconds(self._coordinator.now)}"
        journal = self._coordinator.journal
        request = latest(Sent, message=event.reply_to)(journal) if event.reply_to else []
        events = sorted({*earlier, *request, len(journal)})
        verdict = rule.broken(text, event.source, event.target, events=events, shard=shard, **facts)
        self._coordinator.rule_broken(verdict)


def _is_ignored(move: Move, highest: _Answer | None) -> bool:
    """Whether a correct group changes nothing for `move`, given the `highest` answer that it had sent before."""
    accepted = max(highest.move.number if highest else 0, int(move.group == _FIRST_GROUP))
    return move.number < max(accepted, 1) or (move.kind == INSTALL and move.number == accepted)


def _version_named(message: Record, err: str) -> int | None:
    """Returns the version in `message`, or 0 if the key is missing. Returns None if the field is not a number."""
    version = 0 if err == "NO_KEY" else message.fields.get("version")
    return version if type(version) is int else None


def _answered_with(operation: _Operation, answer: Sent) -> str:
    """Begins a sentence about an answer, as in "group 1 answered clerk 0's get('k') with"."""
    call = f"{answer.method.removeprefix('KV.')}({operation.key!r})"
    return f"group {group_of(answer.source)} answered {host_title(answer.target)}'s {call} with"
