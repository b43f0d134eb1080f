"""Carries the messages of one dialogue between the server and its peers. Each is checked by the model and recorded."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from labrpc.base.verdict import Verdict
from tester.clusters.run import Run
from tester.commands.dialogues.forms import Facts, fields_of
from tester.commands.dialogues.habits import PRE_VOTE, Habits, kind_of
from tester.commands.dialogues.lone_server import LoneServer, Output
from tester.commands.dialogues.messages import Entry, Log, Request, term_at
from tester.commands.dialogues.model import Model
from tester.commands.dialogues.peers import Peers
from tester.commands.dialogues.script import Script
from tester.judge.following import FOLLOWS
from tester.trace.payload_decoding import apply_msg
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

RETRY_S = 0.09
"""The pause before a peer repeats a request. It is shorter than any election timeout."""

_MOST_REFUSALS = 25
"""A server may refuse a request for a while, such as after a restart. This many tries outlast the step `busy`."""


class Line(NamedTuple):
    """One line of a transcript: a message to or from the server, or another event, such as a restart.

    Attributes:
        event: the event number in the journal.
        content: the message, or a sentence that describes the event.
    """

    event: int
    at: float
    kind: Literal["gets", "replies", "sends", "applies", "says", "note"]
    content: Any
    peer: int = 0


class Transcript:
    """The record of one dialogue. The dialogue continues after a broken advisory rule, unless that is `stops_at`."""

    def __init__(self, stops_at: str = "") -> None:
        self._stops_at = stops_at
        self.advice: list[str] = []
        """The names of the advisory rules that the server has broken, in the order in which it broke them."""
        self.lines: list[Line] = []
        self.judged: Line | None = None
        """The line that the model is checking; None while the test waits."""
        self.answered: set[int] = set()
        """The event numbers of the server's requests that have got a reply."""

    def advise(self, verdict: Verdict) -> None:
        if verdict.rule == self._stops_at:
            raise verdict.error()
        self.advice.append(verdict.rule)

    @property
    def messages(self) -> int:
        """How many requests and replies were sent to the server."""
        return sum(line.kind == "gets" for line in self.lines)

    @property
    def exchanges(self) -> int:
        """How many requests got a reply, from the server or from a peer."""
        return len(self.answered) + sum(line.kind == "replies" for line in self.lines)


class Call(NamedTuple):
    """A request from the server that awaits a reply. `request` is None for a pre-vote or an unrecognised request."""

    output: Output
    request: Request | None


class Conversation:
    """Connects the server under test to its peers and its model. Any method may raise a verdict of the model."""

    def __init__(self, run: Run, script: Script, habits: Habits, transcript: Transcript) -> None:
        self.server = LoneServer(run, script)
        self.peers = Peers(script.size, script.me)
        self.model = Model(script.size, script.me, habits, transcript.advise)
        self._script, self._habits, self._transcript = script, habits, transcript
        self.calls: list[Call] = []
        self.misunderstandings = 0
        """How many of the server's requests the test could not answer.

        If one occurs, a wait for progress is excused.
        """
        self._restores_snapshot = False

    def note(self, kind: Any, content: Any, peer: int = 0, output: Output | None = None) -> None:
        """Adds a line to the transcript. If the next check fails, the report blames this line."""
        event, at = output[:2] if output else (len(self.server.journal), self.server.now)
        self._transcript.judged = Line(event, at, kind, content, peer)
        self._transcript.lines.append(self._transcript.judged)

    def wait(self, seconds: float, until: Callable[[], object] = bool) -> bool:
        """Waits up to `seconds` for `until()`, and checks the server's output meanwhile. Returns False on timeout."""

        def look() -> object:
            self._take_outputs()
            return until()

        has_ended = self.server.poll(look, seconds)
        self._transcript.judged = None
        return has_ended

    def _take_outputs(self) -> None:
        server = self.server
        while server.outputs:
            output = server.outputs.pop(0)
            body = output.body
            self.note("sends" if output.method else "applies", body, output.peer, output)
            if not output.method:
                term = None if self._restores_snapshot else fields_of(body).get("snapshot_term")
                self._restores_snapshot = False
                self.model.applies(apply_msg(output.payload), term)
            elif (kind := kind_of(output.method, body)) == PRE_VOTE:
                self.calls.append(Call(output, None))
            elif self._understands(kind, fields_of(body)) and (
                request := self.model.requested(output.method, fields_of(body), output.at)
            ):
                self.calls.append(Call(output, request))
            else:
                self.misunderstandings += 1
                self.calls.append(Call(output._replace(method=""), None))
        self._transcript.judged = None
        while self.calls and server.now > self.calls[0].output.at + self._script.lost_after_ms / 1000:
            server.answer(self.calls.pop(0).output, None)

    def _understands(self, kind: str, fields: dict[str, Any]) -> bool:
        form = self._habits.requests.get(kind) if kind in (VOTE, INSTALL) else None
        return kind in self._habits.readable and (form is None or form.constants.items() <= fields.items())

    def send(self, request: Request) -> bool:
        """Sends a peer's request to the server and checks the reply. Returns False if the request cannot be built."""
        if self._habits.request(request) is None:
            return False
        reply, owed = self._call(request), None
        if request.method == APPEND and not reply.get("success") and reply.get("term") in range(request.term + 1):
            owed = self.model.owed_append(request, self.peers.latest(request.term))
        self.model.replied(request, reply, self.server.now)
        if request.method == VOTE:
            self._demand_vote(request, reply)
        elif owed and self._habits.request(owed) is not None:
            self._demand_acceptance(owed)
        self._take_outputs()
        return True

    def _call(self, request: Request) -> Facts:
        body = self._habits.request(request)
        self._take_outputs()
        self.note("gets", body, request.sender)
        output = self.server.call(request.sender, request.method, body)
        self.note("replies", output and output.body, request.sender, output)
        return fields_of(output and output.body)

    def _demand_vote(self, request: Request, reply: Facts) -> None:
        line = self._transcript.judged
        longest = self._script.lost_after_ms / 1000 + 0.2  # by then a candidate has sent its own vote requests
        self.wait(longest, lambda: not self.model.owes_vote(request, reply))
        if (rule := self.model.owes_vote(request, reply)) and not self.misunderstandings:
            self._transcript.judged = line
            reason = (
                "the voter has voted for no other server in that term, and the candidate's log is at least as up to "
                "date as the log that the voter should have"
            )
            self.model.fail(
                rule, f"refuses to vote for server {request.sender} in term {request.term}, though {reason}"
            )

    def _demand_acceptance(self, request: Request) -> None:
        """Repeats `request`, which fits the server's log, until the server accepts it or moves to a newer term.

        A server that keeps refusing may have lost the entry before the request. Only a vote can show that loss.
        """
        model, began, previous = self.model, self.server.now, request.previous
        for _ in range(_MOST_REFUSALS):
            if self.wait(RETRY_S, lambda: model.may_have_left(request.term)):
                return
            model.may_know(request.log[: request.commit])
            reply = self._call(request)
            model.replied(request, reply, self.server.now)
            if reply["success"] or reply["term"] > request.term:
                return
        line, seconds = self._transcript.judged, self.server.now - began
        if self._habits.has_own_messages:  # the server may be waiting for a reply that the test cannot build
            return
        self.ask_without_last(request.log[:previous])
        self._transcript.judged = line
        what = "entries" if request.has_entries else "a heartbeat"
        where = (
            f"after index {previous} of term {term_at(request.log, previous)}"
            if previous
            else "at the start of the log"
        )
        why = (
            "the follower was given the entry at that index earlier" if previous else "such a request matches every log"
        )
        model.fail(
            FOLLOWS,
            f"keeps refusing {what} {where} from the leader of term {request.term}, though {why} "
            f"(the leader repeated the request {_MOST_REFUSALS} times in {seconds:.1f} s)",
        )

    def ask_without_last(self, log: Log) -> None:
        """Asks the server to vote for `log` without its last entry. A server that has `log` must refuse."""
        if log:
            rival = next(peer for peer in self.peers.all.values() if peer is not self.peers.leader)
            self.peers.stand(rival, max(self.model.term, self.model.highest_term) + 1)
            self.send(Request(VOTE, rival.term, rival.number, log[:-1]))

    def answer(self, call: Call) -> None:
        """Delivers the server's request to a peer, and sends the peer's reply back. Pre-votes are always granted."""
        self.calls.remove(call)
        (output, request), body = call, None
        peer, fields = self.peers.all[output.peer], fields_of(output.body)
        if request is not None and self._habits.leads:
            outcome = peer.receive(request)
            body = self._habits.reply(request.method, outcome, fields, peer)
            if body is not None:
                self.model.answered(request, peer.number, peer.term, agrees=outcome == "yes")
        elif request is None and output.method:
            body = self._habits.reply(PRE_VOTE, "yes", fields, peer)
        if body is None:
            self.misunderstandings += 1
            self.wait(0.01)  # the server may retry at once
        else:
            self.note("gets", body, peer.number)
            self._transcript.answered.add(output.event)
        self.server.answer(output, body)

    def state(self) -> bool:
        """Calls the server's `get_state`, and checks the result. Returns whether the server is the leader."""
        if not self._habits.has_state:
            return 0 < self.model.led == self.model.term
        least = self.model.term
        term, is_leader = self.server.server(self._script.me).ask("get_state")
        self.note("says", f"get_state() returns {term, is_leader}")
        self.model.stated(term, is_leader, least)
        return bool(is_leader)

    def start(self, command: Any) -> None:
        """Calls the server's `start` with `command`, and checks the result."""
        least = self.model.term
        index, term, is_leader = self.server.server(self._script.me).ask("start", command)
        self.note("note", f"start({command!r}) returns {index, term, is_leader}")
        if is_leader:
            self.model.stated(term, is_leader, least)
            self.model.started(Entry(term, command), index)

    def restart(self) -> None:
        server = self.server
        self._take_outputs()
        server.crash(server.me)
        self.note("note", "crashes and restarts")
        self.calls.clear()
        self._restores_snapshot = bool(server.coordinator.disk(str(server.me)).read_snapshot())
        self.model.restart(server.now)
        server.start(server.me)
