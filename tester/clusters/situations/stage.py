"""The moves of a scripted situation. At any moment one server acts, and the others only answer.

The real clock cannot be slowed down, so there the other servers' timers interfere, and fewer scripts reach their end.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable

from labrpc.simulation.held_messages import Flight, HeldMessages, Treatment
from labrpc.wire.journal import Faulted
from tester.base.text import listed
from tester.clusters.chosen_leader import fire_timers, is_of_a_rival, set_slow
from tester.clusters.raft_cluster import RaftCluster
from tester.judge.trace.raft_exchanges import APPEND, INSTALL, VOTE

__all__ = ["COPY", "DROP", "HOLD", "NotReached", "Stage", "first", "only_to", "replies", "requests"]

__tracebackhide__ = True

PASS, DROP, HOLD, COPY = Treatment.PASS, Treatment.DROP, Treatment.HOLD, Treatment.COPY

Screen = Callable[[Flight], Treatment]
"""Decides about the requests of the server that acts, and about the replies to them."""

_MOMENT = 0.02
"""The time in seconds that the usual designs need to answer a request, and to act on the reply."""
_PATIENCE = 10.0
_MOST_OLD_REQUESTS = 100
"""An old leader that is refused without being told the new term may retry at once, thousands of times."""
_MOST_HELD = 6
"""The limit on held messages for each link. A leader with a short timeout would send hundreds."""


class NotReached(Exception):
    """The solution has not done what the script's next step needs. That is no fault of the solution."""


def requests(treatment: Treatment, *methods: str) -> Screen:
    return lambda flight: treatment if not flight.is_reply and flight.rpc.method in methods else PASS


def replies(treatment: Treatment, *methods: str) -> Screen:
    return lambda flight: treatment if flight.is_reply and flight.rpc.method in methods else PASS


def only_to(server: int, method: str) -> Screen:
    return lambda flight: PASS if flight.rpc.target == str(server) else requests(DROP, method)(flight)


def first(count: int) -> Screen:
    """Lets only the first `count` requests reach each server, so that no later one repairs their damage."""
    sent: Counter[str] = Counter()

    def screen(flight: Flight) -> Treatment:
        sent[flight.rpc.target] += not flight.is_reply
        return PASS if flight.is_reply or sent[flight.rpc.target] <= count else DROP

    return screen


class Stage:
    """Drives a new cluster, in which server 0 acts first. A move raises `NotReached` if it does not succeed in time."""

    def __init__(self, cluster: RaftCluster, *, restarts: bool = False) -> None:
        self.cluster, self._restarts = cluster, restarts
        self._actor, self._reach = 0, list[int]()
        self._screens: tuple[Screen, ...] = ()
        self._sent: Counter[tuple[int, str]] = Counter()
        """How many requests the server that acts has sent in this turn, by target and method."""
        self._messages = HeldMessages(cluster.coordinator)
        self._messages.screen(self._decide)
        cluster.events.are_certain = cluster.network.events.are_certain = True
        cluster.coordinator.limits_lock_waits = cluster.rafts[0].timers.judges = False
        for server in range(1, cluster.n):
            set_slow(cluster, server, True)

    # -------------------------------------------------------------- who acts

    def turn(self, actor: int, to: Iterable[int], *screens: Screen) -> None:
        """From now on, only the requests of `actor` arrive, and only at the servers `to`, if the `screens` allow it."""
        reach = sorted({*to} - {actor})
        if actor != self._actor:
            set_slow(self.cluster, self._actor, True)
            set_slow(self.cluster, actor, False)
        if (actor, reach) != (self._actor, self._reach):
            targets = f"server{'s' * (len(reach) > 1)} {listed(reach)}"
            self._record("turn", f"all requests but those of server {actor} to {targets}" if reach else "all requests")
        self._actor, self._reach, self._screens = actor, reach, screens
        self._sent.clear()

    def campaign(self, candidate: int, to: Iterable[int], *screens: Screen) -> None:
        """Lets `candidate` start one election. If it wins, its heartbeats do not arrive yet."""
        self.turn(candidate, to, self._no_new_leader, *screens)
        before = self.term(candidate)  # the first timers may only repeat the requests of the last election
        if not any(self._has_sent(VOTE) and self.term(candidate) > before for _ in self._attempts()):
            raise NotReached(f"server {candidate} asks for votes")

    def elect(self, candidate: int, to: Iterable[int], *screens: Screen) -> None:
        """Makes `candidate` the leader, by the votes of the servers `to`. Its heartbeats do not arrive yet."""
        self.turn(candidate, to, self._no_new_leader, *screens)
        if not any(self._has_won() for _ in self._attempts()):
            raise NotReached(f"server {candidate} is elected")

    def lead(self, leader: int, to: Iterable[int], commands: int = 1) -> None:
        """Elects `leader`, and lets it commit commands with the servers `to`."""
        self.elect(leader, to)
        self.commit(to, commands)

    def challenge(self, candidate: int, to: Iterable[int]) -> None:
        """Lets a server with an outdated log ask for votes. If it wins, its commands replace committed ones."""
        self.turn(candidate, to, self._no_new_leader)
        newest = max(map(self.term, self._reach))
        for _ in self._attempts(within=_PATIENCE / 2):
            if self._has_sent(VOTE) and min(map(self.term, self._reach)) > newest:  # all have considered its request
                break
        self.cluster.sleep(_MOMENT)
        if self._has_won():
            self.commit(to, 3)

    def _attempts(self, within: float = _PATIENCE) -> Iterable[None]:
        """Fires the acting server's timer again and again, and yields regularly in between.

        The pauses grow, because a voter may be slow, or may ignore candidates for a while (§6).
        """
        end, moments = self.cluster.now + within, 1
        while self.cluster.now < end:
            self.fire_timer()
            for _ in range(moments):
                self.cluster.sleep(_MOMENT)
                yield
            moments = min(2 * moments, 50)

    def fire_timer(self) -> None:
        coordinator, before = self.cluster.coordinator, self._sent.total()
        self.term(self._actor)  # returns when a server that is starting has set its timers
        if not coordinator.clock.is_real:
            self._record("early timer", str(self._actor))
            fire_timers(self.cluster, str(self._actor), lambda: self._sent.total() > before, coordinator.sleep_ns)

    def _no_new_leader(self, flight: Flight) -> Treatment:
        """Drops a winner's requests. Until its election, an old leader needs its heartbeats to learn the new term."""
        is_silenced = self._has_sent(VOTE) or self._sent.total() > _MOST_OLD_REQUESTS
        return requests(DROP, APPEND, INSTALL)(flight) if is_silenced else PASS

    def _has_sent(self, method: str) -> bool:
        return any(sent == method for _, sent in self._sent)

    def _has_won(self) -> bool:
        term, is_leader = self.cluster.server(self._actor).get_state()
        return bool(is_leader) and all(term >= self.term(server) for server in self._reach)

    # -------------------------------------------------------------- the leader's work

    def start(self, commands: int = 1) -> int:
        """Gives commands to the server that acts, and returns the index of the last one."""
        for _ in range(commands):
            index, _, is_leader = self.cluster.server(self._actor).start_surely(self.cluster.command())
            if not is_leader:
                raise NotReached(f"server {self._actor} is still the leader")
        return int(index)

    def commit(self, to: Iterable[int], commands: int = 1, *screens: Screen) -> int:
        """Lets the leader commit commands with the servers `to`, and returns the index of the last one."""
        self.turn(self._actor, to, *screens)
        index = self.start(commands)
        self.until(lambda: self.has_applied(self._actor, index), f"index {index} is committed")
        return index

    def send(self, to: Iterable[int], *screens: Screen, rounds: int = 2) -> None:
        """Waits until the server that acts has sent `rounds` requests to each of `to`, or else for a second."""
        self.turn(self._actor, to, *screens)

        def is_done() -> bool:
            return all(self._sent[target, APPEND] + self._sent[target, INSTALL] >= rounds for target in self._reach)

        self.cluster.wait_until(is_done, within=1, every=_MOMENT / 2)
        self.cluster.sleep(_MOMENT)

    def keep_alone(self, commands: int) -> None:
        """Gives the leader commands that reach nobody."""
        self.turn(self._actor, [])
        self.start(commands)

    def agree(self, to: Iterable[int]) -> None:
        """Commits a command, and waits until the servers `to` have applied it, which shows their logs to the judge."""
        index = self.commit(to)
        self.until(lambda: all(self.has_applied(server, index) for server in self._reach), "all apply a command")

    def linger(self) -> None:
        """Gives servers that poll the time to act on what they have received."""
        self.cluster.sleep(0.25)

    # -------------------------------------------------------------- held messages

    def await_held(self) -> None:
        """Waits until a request of the server that acts, or a reply to one, is held."""
        self.until(lambda: self._held_calls(self._actor), f"a message of server {self._actor} is held")
        self.cluster.sleep(_MOMENT / 4)

    def release(self, caller: int, to: Iterable[int] | None = None) -> None:
        """Delivers the held requests of `caller` and the held replies to them, or only those of its calls `to`.

        The oldest message arrives last, so that no newer one repairs its damage.
        """
        for flight in reversed(self._held_calls(caller)):
            if to is None or int(flight.rpc.target) in to:
                self._record("released message", _described(flight))
                self._messages.deliver(flight)
                self.cluster.sleep(_MOMENT / 4)

    def repeat(self, caller: int, to: Iterable[int]) -> None:
        """Like `release`, but keeps holding a copy of each message."""
        flights = [flight for flight in self._held_calls(caller) if int(flight.rpc.target) in to]
        self.release(caller, to)
        for flight in flights:
            self._messages.double(flight)

    def _held_calls(self, caller: int) -> list[Flight]:
        return [flight for flight in self._messages.held if flight.rpc.source.name == str(caller)]

    def _decide(self, flight: Flight) -> Treatment:
        caller, callee = int(flight.rpc.source.name), int(flight.rpc.target)
        if caller != self._actor:
            # A follower may acknowledge entries with an RPC of its own.
            is_answer = callee == self._actor and caller in self._reach and not is_of_a_rival(flight, str(callee))
            return PASS if flight.is_reply or is_answer else DROP
        if not flight.is_reply:
            self._sent[callee, flight.rpc.method] += 1
            if callee not in self._reach:
                return DROP
        treatment = next((found for screen in self._screens if (found := screen(flight)) is not PASS), PASS)
        if treatment in (HOLD, COPY) and sum(held.ends == flight.ends for held in self._messages.held) >= _MOST_HELD:
            return DROP if treatment is HOLD else PASS
        return treatment

    # -------------------------------------------------------------- servers

    def restart(self, *servers: int) -> None:
        for server in servers:
            self.cluster.crash(server)
            self.cluster.start(server)
            self.term(server)  # returns when the server has started

    def may_restart(self, *servers: int) -> None:
        """Restarts servers that have just made a promise, if the situation is played `with_restarts`."""
        if self._restarts:
            self.restart(*servers)

    def term(self, server: int) -> int:
        return int(self.cluster.server(server).get_state()[0])

    def has_applied(self, server: int, index: int) -> bool:
        return self.cluster.applied.has(str(server), index)

    def until(self, condition: Callable[[], object], step: str) -> None:
        if not self.cluster.wait_until(condition, within=_PATIENCE, every=_MOMENT / 2):
            raise NotReached(step)

    def _record(self, kind: str, detail: str) -> None:
        self.cluster.journal.append(Faulted(self.cluster.coordinator.now, kind, detail))


def _described(flight: Flight) -> str:
    return (
        f"{'->'.join(flight.ends)} {flight.rpc.method.rpartition('.')[2]} {'reply' if flight.is_reply else 'request'}"
    )
