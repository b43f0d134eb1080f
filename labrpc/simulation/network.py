"""The network's policy: which messages are delivered, when, and which are lost. It has no clock, queue or thread.

    fate = network.send("0", "1", size)     deliver after these delays, or drop for this reason

The same policy serves all modes, so a fault means the same on the virtual and on the real clock.

Each random decision about the n-th message of a link is draw n of a named stream, such as `net/0->1/drop`. A draw of 0
is the harmless choice. The start of a fault is also tied to a stream, such as `event/cut`, so that a shrunk run can
leave the fault out. The end of a fault does no harm and is never left out.

Methods take a server's number or a host's name; see `labrpc.base.host_names`.
"""

from __future__ import annotations

import difflib
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from labrpc.base.host_names import host_order, host_title, is_clerk
from labrpc.base.random_streams import Events, Stream, Streams
from labrpc.errors import UsageError
from labrpc.simulation.network_climate import Climate

__all__ = ["Counts", "Fate", "Network", "check_per_thousand", "host_title", "is_clerk"]

MS = 1_000_000

# The Go labs' labrpc has the same figures, so that its timing advice to students carries over; see `Climate`, too.
_DEAD_NOTICE_NS = 100 * MS
_LONG_DELAY_NS = 7_000 * MS
_NOT_HELD_BACK = 333
"""Out of 1000 messages, how many travel normally under `long_reordering` or `late_requests`. The rest are held back."""
_REORDER_LEAST_NS = 200 * MS
_REORDER_MOST_NS = 2_200 * MS
_DUPLICATE_LATER_NS = 10 * MS
_SPLIT_PER_THOUSAND = 100

_SETTINGS = {"reliable": True, "long_reordering": False, "late_requests": False, "long_delays": False}
"""The attributes of `Network` that switch a fault on and off, each with its value when the fault is off."""

_LEAST_LATENCY_NS = MS // 5
_MOST_LATENCY_NS = 2 * MS

_SPREADS = (0, 667, 500, 333)
"""The seed's choices of how many of 1000 messages are late under jitter. With 0, there is no jitter."""
_SPREAD_SPEEDUP = 5
"""Under jitter, a message that is not late is this many times as fast as usual."""


class Fate(NamedTuple):
    """The network's decision about one message, which is message `number` on its link.

    One copy is delivered after each of `delays` (ns). If there are none, the message is dropped for `reason`.
    """

    number: int
    delays: tuple[int, ...]
    reason: str = ""


@dataclass
class Counts:
    """Traffic so far. `rpcs` counts all requests sent from server to server, including lost ones."""

    rpcs: int = 0
    bytes: int = 0


class _Link:
    """The random streams of one direction between two hosts, and how many messages it has carried."""

    __slots__ = (
        "counts",
        "delay",
        "drop",
        "duplicate",
        "gap",
        "is_between_servers",
        "jitter",
        "jitter_ns",
        "late",
        "notice",
        "number",
        "reorder",
        "steady",
    )

    def __init__(self, streams: Streams, source: str, target: str, counts: Counts, jitter_ns: int) -> None:
        name = f"{source}->{target}"
        self.jitter_ns = jitter_ns
        """The largest random delay that this link adds to its lowest latency."""
        self.number = 0
        self.steady = 0, 0
        """In a steady profile: (extra delay of each message, extra time until a call fails if the link is closed)."""
        self.counts = counts
        """The traffic counters of the target host."""
        self.is_between_servers = not (is_clerk(source) or is_clerk(target))
        self.jitter, self.late, self.drop, self.delay, self.reorder, self.gap, self.duplicate, self.notice = (
            streams.weather(f"{name}/{purpose}")
            for purpose in ("jitter", "late", "drop", "delay", "reorder", "reorder-delay", "duplicate", "notice")
        )


Listener = Callable[[str, str], None]


class Network:
    """The links between all hosts, and every fault that a test can put on them.

    Args:
        streams: the run's streams. This class uses `net/…` and `event/…` only.
        latency_ns: average one-way latency of a quiet link; None draws it for the run, 0.2–2 ms.
        climate: the network profile, which says how slow and lossy the network is.
        may_spread: whether the seed may choose *jitter*. Messages then take between about a fifth of the
            latency and five times the latency, with the same mean, so that they often overtake each other.
    """

    reliable: bool
    """Whether no message is lost or delayed at random.

    On an unreliable network with the default profile each message is delayed by 0–26 ms, and 10 % of requests and
    10 % of replies are lost.
    """
    long_reordering: bool
    """Whether two of three replies are held back by 0.2–2.2 s."""
    late_requests: bool
    """Whether two of three requests between servers are held back by 0.2–2.2 s. By then most callers have given up."""
    long_delays: bool
    """Whether a call over a closed link fails after 0–7 s instead of 0–0.1 s."""

    def __init__(
        self,
        streams: Streams,
        *,
        latency_ns: int | None = None,
        climate: Climate | None = None,
        may_spread: bool = False,
    ) -> None:
        self._streams = streams.sub("net")
        self.events = Events(streams)
        if latency_ns is None:
            spread = _MOST_LATENCY_NS - _LEAST_LATENCY_NS
            latency_ns = _LEAST_LATENCY_NS + self._streams.stream("latency").at(0, spread + 1)
        if latency_ns < 0:
            raise UsageError(f"latency_ns {latency_ns} must be 0 or more")
        self.latency_ns = latency_ns
        self._on_time_ns = latency_ns
        """The mean latency of the messages that are not late."""
        self.climate = climate or Climate()
        if may_spread and not self.climate.late_per_thousand:  # a profile with late messages keeps its own
            self._spread_delays()
        self._is_slow = self._draw_slow()
        self._kept_per_thousand = 1000 - self.climate.lost_per_thousand
        self._links: dict[tuple[str, str], _Link] = {}
        for setting, value in _SETTINGS.items():
            super().__setattr__(setting, value)
        self._duplicates_per_thousand = 0
        self._lags: dict[tuple[str, str | None], int] = {}
        """The extra delay in ns of messages, by (source, target). A target of None stands for all targets."""
        self._echoes: dict[str, int] = {}
        self._isolated: set[str] = set()
        self._cut: set[tuple[str, str]] = set()
        self._group: dict[str, int] = {}
        self._deleted: set[str] = set()
        self._faulty = False
        """Whether any link may be closed. False lets the common case skip the look-ups."""
        self._counts: dict[str, Counts] = {}
        self.total = Counts()
        self.name_of: Callable[[int | str], str] = str
        """Converts a test's host argument to the host's name. A cluster with named servers replaces this function."""
        self.places: dict[str, str] = {}
        """Maps a server's name to its index among its peers. `Climate.slow` picks the slow links by these indices."""
        self.listeners: list[Listener] = []
        """Called with (kind, detail) when a fault begins or ends, for the journal."""
        self.clock_listeners: list[Callable[[str, int, int], None]] = []
        self.pause_listeners: list[Callable[[str, bool], None]] = []

    def __setattr__(self, name: str, value: object) -> None:
        if name in _SETTINGS:
            self._switch(name, bool(value))
        elif not name.startswith("_") and (near := difflib.get_close_matches(name, _SETTINGS, cutoff=0.8)):
            # A misspelt setting would make a test pass without its fault.
            raise UsageError(f"the network has no setting {name}; did you mean {near[0]}?")
        else:
            super().__setattr__(name, value)

    # -------------------------------------------------------------- random faults

    def _switch(self, setting: str, value: bool) -> None:
        """Turns one of the `_SETTINGS` on or off, and notifies the listeners. Shrinking may leave the fault out."""
        kind, detail = setting.replace("_", " "), "on" if value else "off"
        if setting == "reliable":
            kind, detail = "reliable" if value else "unreliable", ""
        if value == _SETTINGS[setting] or self.events.happens(kind):
            super().__setattr__(setting, value)
            self._notify(kind, detail)

    def duplicate(self, per_thousand: int) -> None:
        """Delivers `per_thousand` of 1000 messages twice from now on."""
        if not 0 <= per_thousand <= 1000:
            raise UsageError(f"per_thousand {per_thousand} is not in 0..1000")
        check_per_thousand(per_thousand)
        if per_thousand and not self.events.happens("duplication", str(per_thousand)):
            return
        self._duplicates_per_thousand = per_thousand
        self._notify("duplication", f"{per_thousand} of 1000")

    def lag(self, host: int | str, seconds: float, *, to: int | str | None = None) -> None:
        """Delays all messages from `host` by `seconds`, or only those `to` one host. 0 ends the delay."""
        link = self.name_of(host), None if to is None else self.name_of(to)
        self._set_time(self._lags, link, "lag", "->".join(filter(None, link)), seconds)

    def echo(self, host: int | str, seconds: float) -> None:
        """Delivers each request that `host` sends from now on a second time, `seconds` later. 0 turns this off."""
        self._set_time(self._echoes, self.name_of(host), "echo", self.name_of(host), seconds)

    def _set_time(self, times: dict[Any, int], key: object, kind: str, hosts: str, seconds: float) -> None:
        if not 0 <= seconds < math.inf:
            raise UsageError(f"{kind} takes 0 or more seconds, not {seconds}")
        if not seconds:
            times.pop(key, None)
            self._notify(f"end of {kind}", hosts)
        elif self.events.happens(kind, f"{hosts} {seconds:g} s"):
            times[key] = round(seconds * 1e9)
            self._notify(kind, f"{hosts} {seconds:g} s")

    # -------------------------------------------------------------- closing links

    def disconnect(self, host: int | str) -> None:
        """Disconnects `host` from all other hosts, in both directions."""
        if not self.events.happens("disconnect", self.name_of(host)):
            return
        self._isolated.add(self.name_of(host))
        self._changed("disconnect", self.name_of(host))

    def connect(self, host: int | str) -> None:
        """Undoes `disconnect`. Cuts and partitions stay."""
        self._isolated.discard(self.name_of(host))
        self._changed("connect", self.name_of(host))

    def is_connected(self, host: int | str) -> bool:
        """Whether `host` is neither disconnected nor deleted."""
        return self.name_of(host) not in self._isolated and self.name_of(host) not in self._deleted

    def cut(self, source: int | str, target: int | str) -> None:
        """Drops everything that `source` sends to `target`. The other direction stays open."""
        if not self.events.happens("cut", f"{self.name_of(source)}->{self.name_of(target)}"):
            return
        self._cut.add((self.name_of(source), self.name_of(target)))
        self._changed("cut", f"{self.name_of(source)}->{self.name_of(target)}")

    def mend(self, source: int | str, target: int | str) -> None:
        """Undoes `cut`."""
        self._cut.discard((self.name_of(source), self.name_of(target)))
        self._changed("mend", f"{self.name_of(source)}->{self.name_of(target)}")

    def enable(self, source: int | str, target: int | str, enabled: bool) -> None:
        """Opens or closes both directions between `source` and `target`, for requests and for replies."""
        for pair in ((source, target), (target, source)):
            (self.mend if enabled else self.cut)(*pair)

    def partition(self, *groups: Iterable[int | str]) -> None:
        """Lets hosts talk only within their group. Hosts in no group reach all others.

        Raises:
            UsageError: a host is in two groups.
        """
        assigned: dict[str, int] = {}
        named = [[self.name_of(host) for host in group] for group in groups]
        for number, group in enumerate(named):
            for host in group:
                if assigned.setdefault(host, number) != number:
                    raise UsageError(f"host {host} is in two groups of the partition")
        sides = " | ".join(" ".join(group) for group in named)
        if not self.events.happens("partition", sides):
            return
        self._group = assigned
        self._changed("partition", sides)

    def side_of(self, host: int | str) -> int:
        """Returns the index of `host`'s group in the current partition, or 0 if it is in no group."""
        return self._group.get(self.name_of(host), 0)

    def heal(self) -> None:
        """Ends all partitions, cuts and disconnections. Deleted servers stay deleted."""
        self._isolated.clear()
        self._cut.clear()
        self._group = {}
        self._changed("heal", "")

    def delete_server(self, server: int | str) -> None:
        """Takes `server` off the network until `add_server`: it receives nothing, and its replies are dropped."""
        self._deleted.add(self.name_of(server))
        self._changed("delete", self.name_of(server))

    def add_server(self, server: int | str) -> None:
        """Puts a deleted server back on the network. Called when it restarts."""
        if self.name_of(server) in self._deleted:
            self._deleted.discard(self.name_of(server))
            self._changed("add", self.name_of(server))

    def is_open(self, source: str, target: str) -> bool:
        """Whether the network would let a message from `source` to `target` pass now."""
        return not self._faulty or not self._closed(source, target)

    def _closed(self, source: str, target: str) -> str:
        """Returns the reason why the link is closed, or "" if it is open."""
        for host in (source, target):
            if host in self._deleted:
                return f"{host} is down"
            if host in self._isolated:
                return f"{host} is disconnected"
        if (source, target) in self._cut:
            return f"{source}->{target} is cut"
        here, there = self._group.get(source), self._group.get(target)
        if here is not None and there is not None and here != there:
            return "partitioned"
        return ""

    # -------------------------------------------------------------- time

    def pause(self, host: int | str) -> None:
        """Pauses `host`: it does nothing, and messages for it are queued. Time goes on for the other hosts."""
        if not self.events.happens("pause", self.name_of(host)):
            return
        self._notify("pause", self.name_of(host))
        for listener in self.pause_listeners:
            listener(self.name_of(host), True)

    def resume(self, host: int | str) -> None:
        """Undoes `pause`. The host receives the queued messages, and its overdue timers fire."""
        self._notify("resume", self.name_of(host))
        for listener in self.pause_listeners:
            listener(self.name_of(host), False)

    def set_clock(self, host: int | str, *, offset: float = 0.0, drift: float = 0.0) -> None:
        """Sets `host`'s own clock `offset` seconds ahead and makes it run fast by `drift` (0.01 is one per cent).

        Raises:
            UsageError: the clock would run backwards or more than twice as fast, or `offset` is no number.
        """
        if not math.isfinite(offset):
            raise UsageError(f"offset {offset} is not a finite number of seconds")
        if not -0.9 <= drift <= 1.0:
            raise UsageError(f"drift {drift} is not in -0.9..1.0")
        change = f"{self.name_of(host)} offset {offset:g} s, drift {drift:g}"
        if (offset or drift) and not self.events.happens("clock", change):
            return
        self._notify("clock", change)
        for listener in self.clock_listeners:
            listener(self.name_of(host), round(offset * 1e9), round(drift * 1e6))

    # -------------------------------------------------------------- traffic

    def send(self, source: str, target: str, size: int, *, is_reply: bool = False) -> Fate:
        """Decides what happens to one message of `size` bytes, and counts it."""
        link = self._links.get((source, target))
        if link is None:
            link = self._links[source, target] = self._new_link(source, target)
        number = link.number
        link.number = number + 1
        self.total.bytes += size
        link.counts.bytes += size
        if link.is_between_servers and not is_reply:
            self.total.rpcs += 1
            link.counts.rpcs += 1

        if self._faulty:
            reason = self._closed(source, target)
            if reason:
                return Fate(number, (), reason)
        kept = self._kept_per_thousand
        if not self.reliable and link.drop.at(number, 1000, kept) >= kept:
            return Fate(number, (), "lost")  # a drawn 0 must be the benign choice, so high values mean a loss

        delay = self._draw_delay(link, number, is_reply)
        if self._lags:
            delay += self._lags.get((source, None), 0) + self._lags.get((source, target), 0)

        duplicated = self._duplicates_per_thousand
        if link.is_between_servers and duplicated < self.climate.duplicated_per_thousand:
            duplicated = self.climate.duplicated_per_thousand
        if duplicated:
            later = _maybe_draw(link.duplicate, number, duplicated, _DUPLICATE_LATER_NS)
            if later is not None:
                return Fate(number, (delay, delay + 1 + later))
        if source in self._echoes and not is_reply:
            return Fate(number, (delay, delay + self._echoes[source]))
        return tuple.__new__(Fate, (number, (delay,), ""))  # in half the time of Fate(…)

    def _draw_delay(self, link: _Link, number: int, is_reply: bool) -> int:
        """Returns how long message `number` of `link` is under way, in ns."""
        climate = self.climate
        # The usual jitter is up to half of the latency, so starting a quarter below it makes the latency the mean.
        delay = self._on_time_ns - self._on_time_ns // 4 + link.steady[0]
        if link.jitter_ns:
            delay += link.jitter.at(number, link.jitter_ns + 1)
        if climate.late_per_thousand:
            delay += _maybe_draw(link.late, number, climate.late_per_thousand, climate.late_ns) or 0
        if not self.reliable:
            delay += link.delay.at(number, climate.delay_ns)
        may_be_held_back = self.long_reordering if is_reply else self.late_requests and link.is_between_servers
        if may_be_held_back and link.reorder.at(number, 1000, _NOT_HELD_BACK) >= _NOT_HELD_BACK:
            delay += _REORDER_LEAST_NS + link.gap.at(number, _REORDER_MOST_NS - _REORDER_LEAST_NS)
        return delay

    def make_late(self, fate: Fate, seconds: float, detail: str, *, is_copy: bool) -> Fate:
        """Returns `fate` with the message delayed by `seconds`.

        With `is_copy`, the message stays on time, and an extra copy arrives `seconds` later.

        `detail` describes the fault in the journal.
        """
        self._notify("late copy" if is_copy else "late message", detail)
        late = tuple(delay + round(seconds * 1e9) for delay in fate.delays)
        return Fate(fate.number, (*fate.delays, late[0]) if is_copy else late)

    def split(self, source: str, target: str, size: int) -> int:
        """Returns how many of `size` bytes of TCP data go into the link's next message, or 0 to send them all."""
        link = self._links.get((source, target))
        if link is None or size < 2 or self.reliable:
            return 0
        at = _maybe_draw(self._streams.weather(f"{source}->{target}/split"), link.number, _SPLIT_PER_THOUSAND, size - 1)
        return 0 if at is None else 1 + at

    def notice(self, source: str, target: str, number: int, *, closed: bool) -> int:
        """Returns how long it takes, in ns, until a call fails because the link has lost its message `number`.

        On an open link, that takes no longer than a delayed message would. On a `closed` link, it takes as long as a
        call to a dead server.
        """
        link = self._links[source, target]
        if closed and self.climate.is_steady:
            return self.latency_ns + link.steady[1]
        if not closed:
            return self.latency_ns + link.delay.at(number, self.climate.delay_ns)
        return self.latency_ns + link.notice.at(number, _LONG_DELAY_NS if self.long_delays else _DEAD_NOTICE_NS)

    def counts(self, host: int | str) -> Counts:
        return self._counts.setdefault(self.name_of(host), Counts())

    def _new_link(self, source: str, target: str) -> _Link:
        jitter_ns = self._on_time_ns // 2 + self.climate.spread_ns
        if self._is_slow(source, target):
            jitter_ns += self.climate.slow_ns
        link = _Link(self._streams, source, target, self.counts(target), jitter_ns)
        if self.climate.is_steady:
            once = self._streams.stream(f"{source}->{target}/steady")
            link.jitter_ns, link.steady = 0, (once.draw(jitter_ns + 1), 10 * MS + once.draw(_DEAD_NOTICE_NS - 10 * MS))
        return link

    def _spread_delays(self) -> None:
        """Makes all messages faster, and lets some be so late that the mean latency stays the same."""
        late_per_thousand = _SPREADS[self._streams.weather("spread").at(0, len(_SPREADS))]
        if not late_per_thousand:
            return
        self._on_time_ns = self.latency_ns // _SPREAD_SPEEDUP
        mean_lateness_ns = (self.latency_ns - self._on_time_ns) * 1000 // late_per_thousand
        self.climate = replace(self.climate, late_per_thousand=late_per_thousand, late_ns=2 * mean_lateness_ns)

    def _draw_slow(self) -> Callable[[str, str], bool]:
        """Chooses the slow links at random. Returns a predicate `is_slow(source, target)`."""
        host = self._streams.stream("slow-host").at(0, 3)
        other = (host + 1 + self._streams.stream("slow-link").at(0, 2)) % 3
        match self.climate.slow:
            case "host":
                return lambda source, target: str(host) in (self._place(source), self._place(target))
            case "link":
                return lambda source, target: (self._place(source), self._place(target)) == (str(host), str(other))
            case "way":
                return lambda source, target: (
                    not (is_clerk(source) or is_clerk(target)) and host_order(source) < host_order(target)
                )
        return lambda source, target: False

    def _place(self, host: str) -> str:
        return self.places.get(host, host)

    def _changed(self, kind: str, detail: str) -> None:
        self._faulty = bool(self._isolated or self._cut or self._group or self._deleted)
        self._notify(kind, detail)

    def _notify(self, kind: str, detail: str) -> None:
        for listener in self.listeners:
            listener(kind, detail)


def check_per_thousand(per_thousand: float) -> None:
    """Raises `UsageError` if `per_thousand` looks like a probability, such as 0.1, instead of a count out of 1000."""
    if 0 < per_thousand < 1:
        raise UsageError(
            f"expected a count out of 1000, but {per_thousand} looks like a probability; write "
            f"{round(1000 * per_thousand)}"
        )


def _maybe_draw(stream: Stream, number: int, per_thousand: int, most_ns: int) -> int | None:
    """Returns a random time in [0, `most_ns`] with a chance of `per_thousand` in 1000, and None otherwise."""
    share = 1000 * per_thousand
    harmless = 1_000_000 - share
    value = stream.at(number, 1_000_000, harmless)
    return None if value < harmless else (value - harmless) * most_ns // share
