"""Plays a script. A step makes the peers act, sends messages to the server, or checks that the server makes progress.

A step does nothing if it is impossible in the current state, or needs a feature that the solution lacks.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from labrpc.base.verdict import Rule
from tester.base.text import listed
from tester.clusters.run import Run
from tester.commands.dialogues.conversation import RETRY_S, Call, Conversation, Transcript
from tester.commands.dialogues.habits import HEARTBEAT, Habits
from tester.commands.dialogues.lone_server import PATIENCE
from tester.commands.dialogues.messages import Request, last_of, starts_with
from tester.commands.dialogues.peers import Peer
from tester.commands.dialogues.script import Script, Step
from tester.judge.graded_rules import SENDS_AGAIN, STEADY_TERM, STEPS_DOWN
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

_PROMPT = 0.02
"""The test can rely on a reply within this many seconds to arrive before the server's call times out."""


def _pick[T](choice: int, *values: T) -> T:
    return values[choice % len(values)]


def _recent[T](choice: int, values: Sequence[T]) -> T:
    """Picks one of `values`, usually the last. Picking an earlier one simulates a delayed message."""
    return values[-1 - _pick(choice, 0, 0, 0, 0, 0, 1, 2, choice // 8) % len(values)]


class Dialogue:
    """Plays one script against the server. A step's action is the name of the method that performs it."""

    def __init__(self, run: Run, script: Script, habits: Habits, transcript: Transcript) -> None:
        self._script = script if habits.compacts else replace(script, snapshot_interval=0)
        self._talk = Conversation(run, self._script, habits, transcript)
        self._habits, self._peers, self._model = habits, self._talk.peers, self._talk.model
        self._sent: list[Request] = []
        self._numbers = itertools.count(1)
        self._has_checked_offer = False

    def play(self) -> None:
        """Performs all steps of the script.

        Raises:
            AssertionError: the server has broken a rule.
        """
        talk, seen = self._talk, 0
        for step in self._script.steps:
            # A crash comes right after the reply.
            if step.action != "restart" and talk.server.journal.length_without_output > seen:
                talk.wait(0.001)
                talk.state()
                seen = talk.server.journal.length_without_output
            getattr(self, step.action)(step)
            self._check_offer()
        talk.wait(0.05)
        talk.state()
        self._demand_applied()

    def _check_offer(self) -> None:
        """Finds out whether a candidate that has offered too short a log has really lost entries.

        The check ends the server's election. So that the server can still become the leader, it is made only once.
        """
        if self._model.has_offered_less and not self._has_checked_offer:
            self._has_checked_offer = True
            self._talk.ask_without_last(min(self._model.logs, key=last_of))

    def _demand(self, rule: Rule, text: str, goal: Callable[[], object], within: float = PATIENCE) -> bool:
        """Waits for `goal()`, and fails with `rule` and `text` if it is still false after `within` seconds.

        Returns False instead of failing if the server may be waiting for a reply that the test cannot build. If the
        solution has extra RPCs, waits only one second and never fails.
        """
        talk, before = self._talk, self._talk.misunderstandings
        if self._habits.has_own_messages:
            return talk.wait(1, goal)
        if not talk.wait(within, lambda: goal() or talk.misunderstandings > before):
            self._model.fail(rule, f"{text} within {within:g} s")
        return talk.misunderstandings == before

    def _demand_applied(self) -> None:
        """Demands that the server applies what it knows to be committed, and any snapshot that it needs.

        The server may have ignored the snapshot, so the leader repeats it for as long as the leader's term lasts.
        """
        talk, model = self._talk, self._model
        self._demand(APPLIED_IN_TIME, f"does not apply committed index {model.due}", lambda: model.applied >= model.due)
        if (snapshot := model.needed_snapshot) is None:
            return
        end = len(snapshot.log)

        def is_over() -> bool:
            if talk.wait(RETRY_S, lambda: model.applied >= end or model.may_have_left(snapshot.term)):
                return True
            talk.send(snapshot)
            return False

        text = f"is sent the snapshot of index {end} again and again, but does not apply it"
        self._demand(APPLIED_IN_TIME, text, is_over)

    def _commands(self, step: Step, count: int) -> list[Any]:
        """Returns `count` commands, or none if entries are not tested. Most are unique, but some are equal or falsy."""
        if not self._habits.has_log:
            return []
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
        self._peers.elect(step.who, self._term(step.much))

    def write(self, step: Step) -> None:
        """Appends commands to the log of the leader among the peers: usually 1 to 3, and now and then 120."""
        count = 120 if step.much >= 117 else 1 + step.much % 3
        self._peers.write(self._leader(step), self._commands(step, count))

    def replicate(self, step: Step) -> None:
        """Copies the log of the leader among the peers to some or all of the other peers."""
        self._peers.replicate(self._leader(step), self._peers.starting_at(step.who)[_pick(step.much, 0, 0, 1, 2) :])

    # -------------------------------------------------------------- the server as a follower

    def _send(self, request: Request) -> None:
        if self._talk.send(request):
            self._sent.append(request)

    def ask(self, step: Step) -> None:
        """Sends the server a peer's vote request, from a new election or from an earlier one."""
        peers = self._peers
        if step.how % 3 < 2 or not peers.candidacies:
            peers.stand(peers.starting_at(step.who)[0], self._term(step.much))
        self._send(_recent(step.how, peers.candidacies))

    def append(self, step: Step) -> None:
        """Sends the server entries or a heartbeat, but only of a kind that the solution's own leader might send."""
        self._leader(step)
        habits, whole = self._habits, _recent(step.who, self._peers.leaderships)
        end, commit = len(whole.log), whole.commit
        acknowledged = self._model.acknowledged(whole)
        previous = _pick(step.much, 0, acknowledged, end, step.much // 4 % (end + 1))
        if step.how % 4 == 3 and APPEND in habits.stops_short:
            end = min(end, previous + 1 + step.how // 4 % 3)
        elif step.how % 4 == 2 and HEARTBEAT in habits.stops_short and habits.probes_with_heartbeats:
            end = previous
        if previous == end > acknowledged and not habits.probes_with_heartbeats:
            previous -= 1
        if not habits.sends_batches:
            end = min(end, previous + 1)
        self._model.may_know(whole.log[:commit])
        self._send(whole._replace(log=whole.log[:end], previous=previous))

    def install(self, step: Step) -> None:
        """Sends the server a snapshot. It covers only entries that one of the peers has committed as leader."""
        self._leader(step)  # holds an election among the peers if one is needed
        leader_state = _recent(step.who, self._peers.leaderships)
        if not leader_state.commit or INSTALL not in self._habits.requests:
            return
        # Half of the snapshots end at the leader's commit index. The others end anywhere from index 1 up to there.
        entries_left_out = _pick(step.how, 0, step.much) % leader_state.commit
        covered_log = leader_state.log[: leader_state.commit - entries_left_out]
        self._model.may_know(covered_log)  # a snapshot tells the server that its entries are committed
        self._send(Request(INSTALL, leader_state.term, leader_state.sender, covered_log))

    def repeat(self, step: Step) -> None:
        """Sends the server a duplicate of an earlier request."""
        if self._sent:
            self._talk.send(self._sent[-1 - _pick(step.how, 0, step.who) % len(self._sent)])

    # -------------------------------------------------------------- crashes and time

    def restart(self, step: Step) -> None:
        if self._habits.saves:
            self._talk.restart()

    def wait(self, step: Step) -> None:
        """Lets time pass. Then the server must apply every entry that it knows to be committed."""
        self._talk.wait(_pick(step.much, 0.1, 0.02, 0.2, 0.3))
        self._demand_applied()

    def busy(self, step: Step) -> None:
        """Makes the server's service stop reading applied messages for a while."""
        if self._habits.has_log:
            seconds = _pick(step.much, 0.05, 0.05, 0.3, 1.2)
            self._talk.server.server(self._script.me).call("be_busy", seconds)
            self._talk.note("note", f"the test stops reading apply_ch for {seconds:g} s")

    def insist(self, step: Step) -> None:
        """Sends an earlier request again and again, to check the server's election timer.

        Requests from the current leader must prevent an election. Requests from an old term must not.
        """
        if not self._sent or not self._habits.stands:
            return
        talk, request = self._talk, _recent(step.who, self._sent)

        def again() -> None:
            talk.send(request)
            talk.wait(RETRY_S)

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

        return self._demand(LEADER_IN_TIME, "hears from no leader of its term, but starts no election", has_stood)

    def _answer_all(self, is_chosen: Callable[[Call], object]) -> None:
        for call in self._talk.calls[:]:
            if call in self._talk.calls and is_chosen(call):
                self._talk.answer(call)

    def time_out(self, step: Step) -> None:
        """Sends the server nothing until it starts an election."""
        self._await_election()

    def win(self, step: Step) -> None:
        """Waits for the server's election, and answers its vote requests until it has a majority. Tries twice."""
        talk, model = self._talk, self._model
        for _ in range(2):
            if not self._await_election():
                return
            term = max(model.candidacies)
            talk.wait(0.002)
            order = [peer.number for peer in self._peers.starting_at(step.who)]
            asked = min(
                (call.output.at for call in talk.calls if call.request and call.request.term == term), default=0
            )
            for call in sorted(talk.calls, key=lambda call: order.index(call.output.peer)):
                if call in talk.calls and call.request and call.request.term == term and not model.is_elected(term):
                    talk.answer(call)
            is_prompt = talk.server.now < asked + _PROMPT and not self._habits.has_own_messages
            talk.wait(_PROMPT, lambda: model.led == model.term)
            if model.is_elected(term) and is_prompt:
                self._demand_leadership(term)

    def _demand_leadership(self, term: int) -> None:
        """Demands that the server becomes the leader of `term`, now that it has a majority of the votes.

        The server may be waiting for its remaining calls, so the test makes them fail. The server is excused if it has
        moved on to a newer term, because its election timer may have just expired.
        """
        talk, model = self._talk, self._model
        began = talk.server.now

        def is_decided() -> bool:
            if model.led == term or model.may_have_left(term):
                return True
            while talk.calls:
                talk.server.answer(talk.calls.pop().output, None)
            return False

        text = f"has the votes of a majority, but does not become the leader of term {term}"
        if self._demand(LEADER_IN_TIME, text, is_decided) and model.led < term and talk.server.now > began + 0.25:
            model.fail(LEADER_IN_TIME, text)

    def start(self, step: Step) -> None:
        for command in self._commands(step, 1 + step.much % 2):
            self._talk.start(command)

    def answer(self, step: Step) -> None:
        """Replies to up to three of the server's pending requests, in any order."""
        talk = self._talk
        for _ in range(1 + step.much % 3):
            # New requests are worth waiting for only if the server has been a candidate in its current term.
            patience = 0.15 if self._model.term in self._model.candidacies else 0.0
            if talk.wait(patience, lambda: talk.calls):
                talk.answer(talk.calls[-1 - step.who % len(talk.calls)])
                talk.wait(_pick(step.how, 0.001, 0.001, 0.11))

    def serve(self, step: Step) -> None:
        """If the server is the leader, answers its requests promptly, from all peers or just enough for a majority.

        The server must then replicate and commit its log, or step down.
        """
        talk, model = self._talk, self._model
        if not (self._habits.has_state and talk.state()):
            return
        peers = self._peers.starting_at(step.who)[: _pick(step.much, self._peers.majority - 1, None)]
        numbers = sorted(peer.number for peer in peers)
        term = model.led
        log = model.candidacies[term]
        who = f"servers {listed(numbers)}" if len(peers) > 1 else f"server {listed(numbers)}"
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
                return not talk.state()  # the server may step down by itself

            return self._demand(rule, text, is_over, PATIENCE + len(log) // 4) and talk.state()

        def has_called() -> bool:
            return any(call.output.peer == numbers[0] for call in talk.calls)

        if any(peer.term > term for peer in peers):
            demand(
                STEPS_DOWN, f"gets replies of a newer term, but does not step down as the leader of term {term}", bool
            )
        elif demand(
            SENDS_AGAIN,
            f"does not replicate its log to {who}",
            lambda: all(starts_with(peer.log, log) for peer in peers),
        ):
            # §5.4.2: copies on a majority commit the log only if its last entry is of the leader's own term.
            last_term, last_index = last_of(log)
            due = last_index if last_term == term else 0
            if demand(
                APPLIED_IN_TIME,
                f"does not apply index {due}, which a majority has stored,",
                lambda: model.applied >= due,
            ):
                demand(STEADY_TERM, f"is the leader, but sends server {numbers[0]} no heartbeat", has_called)
