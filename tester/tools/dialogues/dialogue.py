"""Plays a script: turns each step into moves of the peers and messages to the server, and demands progress.

A step that is impossible now, or that needs something that the solution lacks, does nothing.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, TypeVar

from labrpc.base.verdict import Rule
from tester.base.text import listed
from tester.clusters.run import Run
from tester.judge.graded_rules import SENDS_AGAIN, STEADY_TERM, STEPS_DOWN
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.judge.trace.raft_exchanges import APPEND, INSTALL, VOTE
from tester.tools.dialogues.conversation import Call, Conversation, Transcript
from tester.tools.dialogues.habits import HEARTBEAT, Habits
from tester.tools.dialogues.lone_server import PATIENCE
from tester.tools.dialogues.messages import Request, last_of, starts_with
from tester.tools.dialogues.peers import Peer
from tester.tools.dialogues.script import Script, Step

__all__ = ["Dialogue"]

T = TypeVar("T")

_PROMPT = 0.02
"""Seconds within which a reply surely finds its caller still waiting."""


def _pick(choice: int, *values: T) -> T:
    return values[choice % len(values)]


def _recent(choice: int, values: Sequence[T]) -> T:
    """Usually the last of `values`. An earlier one is a message that was delayed."""
    return values[-1 - _pick(choice, 0, 0, 0, 0, 0, 1, 2, choice // 8) % len(values)]


class Dialogue:
    """One dialogue. The methods that take a `Step` are the actions of scripts."""

    def __init__(self, run: Run, script: Script, habits: Habits, transcript: Transcript) -> None:
        self._script = script if habits.compacts else replace(script, snapshot_interval=0)
        self._talk = Conversation(run, self._script, habits, transcript)
        self._habits, self._peers, self._model = habits, self._talk.peers, self._talk.model
        self._sent: list[Request] = []
        self._numbers = itertools.count(1)

    def play(self) -> None:
        """Takes all steps.

        Raises:
            AssertionError: the server has broken a rule.
        """
        talk, seen = self._talk, 0
        for step in self._script.steps:
            if step.action != "restart" and len(talk.server.journal) > seen:  # a crash comes right after the reply
                talk.wait(0.001)
                talk.state()
                seen = len(talk.server.journal)
            getattr(self, step.action)(step)
        talk.wait(0.05)
        talk.state()
        self._demand_applied()

    def _demand(self, rule: Rule, text: str, goal: Callable[[], object], within: float = PATIENCE) -> bool:
        """Waits for `goal`. Returns False if the test cannot give the server what it may need for that."""
        talk, before = self._talk, self._talk.misunderstandings
        if self._habits.has_own_messages:
            return talk.wait(1, goal)
        if not talk.wait(within, lambda: goal() or talk.misunderstandings > before):
            self._model.fail(rule, f"{text} within {within:g} s")
        return talk.misunderstandings == before

    def _demand_applied(self) -> None:
        model = self._model
        self._demand(APPLIED_IN_TIME, f"does not apply committed index {model.due}", lambda: model.applied >= model.due)

    def _commands(self, step: Step, count: int) -> list[Any]:
        """Usually all different, but sometimes equal or false."""
        count *= self._habits.has_log
        return [_pick(step.how, *[f"c{next(self._numbers)}"] * 6, "same", 0) for _ in range(count)]

    # -------------------------------------------------------------- among the peers

    def _term(self, choice: int) -> int:
        return max(self._script.first_term, self._model.term + _pick(choice, 0, 1, 0, 1, 2, -1))

    def _leader(self, step: Step) -> Peer:
        leader = self._peers.leader
        if leader is None or (leader.term < self._model.term and step.who % 5 < 4):
            return self._peers.elect(step.who, self._term(0))
        return leader

    def elect(self, step: Step) -> None:
        """A peer wins an election."""
        self._peers.elect(step.who, self._term(step.much))

    def write(self, step: Step) -> None:
        """The peers' leader gets commands, now and then very many."""
        count = 120 if step.much >= 117 else 1 + step.much % 3
        self._peers.write(self._leader(step), self._commands(step, count))

    def replicate(self, step: Step) -> None:
        """The peers' leader reaches all other peers, or some."""
        self._peers.replicate(self._leader(step), self._peers.starting_at(step.who)[_pick(step.much, 0, 0, 1, 2) :])

    # -------------------------------------------------------------- the server as a follower

    def _send(self, request: Request) -> None:
        if self._talk.send(request):
            self._sent.append(request)

    def ask(self, step: Step) -> None:
        """A peer asks for the server's vote, in a new election or in an earlier one."""
        peers = self._peers
        if step.how % 3 < 2 or not peers.candidacies:
            peers.stand(peers.starting_at(step.who)[0], self._term(step.much))
        self._send(_recent(step.how, peers.candidacies))

    def append(self, step: Step) -> None:
        """A leader sends entries or a heartbeat, but only such as the solution's own leader might send."""
        self._leader(step)
        habits, whole = self._habits, _recent(step.who, self._peers.leaderships)
        end, commit = len(whole.log), whole.commit
        acknowledged = min(self._model.acknowledged[whole.term], end)
        previous = _pick(step.much, 0, acknowledged, end, step.much // 4 % (end + 1))
        if step.how % 4 == 3 and APPEND in habits.stops_short:
            end = min(end, previous + 1 + step.how // 4 % 3)
        elif step.how % 4 == 2 and HEARTBEAT in habits.stops_short and habits.probes_with_heartbeats:
            end = previous
        if previous == end > acknowledged and not habits.probes_with_heartbeats:
            previous -= 1
        self._model.may_know(whole.log[:commit])
        self._send(whole._replace(log=whole.log[:end], previous=previous))

    def install(self, step: Step) -> None:
        """A leader sends a snapshot of entries that it has committed."""
        self._leader(step)
        whole = _recent(step.who, self._peers.leaderships)
        if whole.commit and INSTALL in self._habits.requests:
            log = whole.log[: whole.commit - _pick(step.how, 0, step.much) % whole.commit]
            self._model.may_know(log)
            self._send(Request(INSTALL, whole.term, whole.sender, log))

    def repeat(self, step: Step) -> None:
        """A request arrives once more."""
        if self._sent:
            self._talk.send(self._sent[-1 - _pick(step.how, 0, step.who) % len(self._sent)])

    # -------------------------------------------------------------- crashes and time

    def restart(self, step: Step) -> None:
        """The server crashes and restarts."""
        if self._habits.saves:
            self._talk.restart()

    def wait(self, step: Step) -> None:
        """Time passes, and the server must catch up with what it knows to be committed."""
        self._talk.wait(_pick(step.much, 0.1, 0.02, 0.2, 0.3))
        self._demand_applied()

    def busy(self, step: Step) -> None:
        """The service takes no messages for a while."""
        if self._habits.has_log:
            seconds = _pick(step.much, 0.05, 0.05, 0.3, 1.2)
            self._talk.server.server(self._script.me).call("be_busy", seconds)
            self._talk.note("note", f"its service is busy for {seconds:g} s")

    def insist(self, step: Step) -> None:
        """A request comes again and again. Its leader's must keep the server quiet, and one of an old term must not."""
        if not self._sent or not self._habits.stands:
            return
        talk, request = self._talk, _recent(step.who, self._sent)

        def again() -> None:
            talk.send(request)
            talk.wait(0.09)

        if request.term < self._model.term:
            self._await_election(again)
        elif request.method != VOTE:
            for _ in range(8):
                again()

    # -------------------------------------------------------------- the server as a candidate and a leader

    def _await_election(self, meanwhile: Callable[[], object] = bool) -> bool:
        talk, model = self._talk, self._model
        if not self._habits.stands or talk.state() or model.is_elected(model.term):
            return False
        elections = len(model.candidacies)

        def has_stood() -> bool:
            meanwhile()
            self._answer_all(lambda call: call.request is None)
            return len(model.candidacies) > elections

        return self._demand(LEADER_IN_TIME, "hears no leader of its term, but starts no election", has_stood)

    def _answer_all(self, is_chosen: Callable[[Call], object]) -> None:
        for call in self._talk.calls[:]:
            if call in self._talk.calls and is_chosen(call):
                self._talk.answer(call)

    def time_out(self, step: Step) -> None:
        """Nothing arrives until the server starts an election."""
        self._await_election()

    def win(self, step: Step) -> None:
        """The server starts an election, and peers answer until it has a majority. That may take a second election."""
        talk, model = self._talk, self._model
        for _ in range(2):
            if not self._await_election():
                return
            term = max(model.candidacies)
            talk.wait(0.002)
            order = [peer.number for peer in self._peers.starting_at(step.who)]
            asked = min(
                (each.output.at for each in talk.calls if each.request and each.request.term == term), default=0
            )
            for call in sorted(talk.calls, key=lambda call: order.index(call.output.peer)):
                if call in talk.calls and call.request and call.request.term == term and not model.is_elected(term):
                    talk.answer(call)
            is_prompt = talk.server.now < asked + _PROMPT and not self._habits.has_own_messages
            talk.wait(_PROMPT, lambda: model.led == model.term)
            if model.is_elected(term) and is_prompt:
                self._demand_leadership(term)

    def _demand_leadership(self, term: int) -> None:
        """It may first wait for its other calls, so these fail. Its timer may also expire just now."""
        talk, model = self._talk, self._model
        began = talk.server.now

        def is_decided() -> bool:
            if model.led == term or max(model.term, model.highest_term) > term:
                return True
            while talk.calls:
                talk.server.answer(talk.calls.pop().output, None)
            return False

        text = f"has the votes of a majority, but does not lead term {term}"
        if self._demand(LEADER_IN_TIME, text, is_decided) and model.led < term and talk.server.now > began + 0.25:
            model.fail(LEADER_IN_TIME, text)

    def start(self, step: Step) -> None:
        """The service starts commands."""
        for command in self._commands(step, 1 + step.much % 2):
            self._talk.start(command)

    def answer(self, step: Step) -> None:
        """A few requests of the server get their replies, in any order."""
        talk = self._talk
        for _ in range(1 + step.much % 3):
            if talk.wait(0.15 * (self._model.term in self._model.candidacies), lambda: talk.calls):
                talk.answer(talk.calls[-1 - step.who % len(talk.calls)])
                talk.wait(_pick(step.how, 0.001, 0.001, 0.11))

    def serve(self, step: Step) -> None:
        """A majority, or everybody, answers the leader at once. It must replicate and commit its log, or step down."""
        talk, model = self._talk, self._model
        if not (self._habits.has_state and talk.state()):
            return
        peers = self._peers.starting_at(step.who)[: _pick(step.much, self._peers.majority - 1, None)]
        numbers, term = sorted(peer.number for peer in peers), model.led
        log, who = model.candidacies[term], f"server{'s' * (len(peers) > 1)} {listed(numbers)}"
        checked = talk.server.now

        def demand(rule: Rule, text: str, goal: Callable[[], object]) -> bool:
            def is_over() -> object:
                nonlocal checked
                if goal() or model.term > term:
                    return True
                self._answer_all(lambda call: call.output.peer in numbers)
                if talk.server.now < checked + 0.1:
                    return False
                checked = talk.server.now
                return not talk.state()  # it may step down by itself

            return self._demand(rule, text, is_over, PATIENCE + len(log) // 4) and talk.state()

        def has_called() -> bool:
            return any(call.output.peer == numbers[0] for call in talk.calls)

        if any(peer.term > term for peer in peers):
            demand(STEPS_DOWN, f"gets replies of a newer term, but does not stop leading term {term}", bool)
        elif demand(
            SENDS_AGAIN, f"does not bring its log to {who}", lambda: all(starts_with(peer.log, log) for peer in peers)
        ):
            due = len(log) * (last_of(log)[0] == term)
            if demand(
                APPLIED_IN_TIME, f"does not apply index {due}, which a majority has,", lambda: model.applied >= due
            ):
                demand(STEADY_TERM, f"leads, but sends server {numbers[0]} no heartbeat", has_called)
