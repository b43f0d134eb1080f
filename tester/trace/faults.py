"""Declares the kinds of faults of the simulated network: what each blocks, how it ends, and how to describe it.

    Network --Faulted(kind, detail)--> journal_reader --Band(Fault, Detail)--> reports, page, Perfetto trace
            --decision of event/kind--> decisions_in_words --> the story of a shrunk run

The journal stores a fault's detail as text, and only `Fault.parse` reads that text. A kind that is not declared here
is still shown: at its instant, with its kind and detail as they are.

To add a fault:

1. Give `labrpc.simulation.network.Network` methods that start and end it. Start the fault only if `events.happens`
   returns true, so that the shrinker can leave it out. Both methods must call `_notify`, which records the event.
2. A fault that drops or delays some messages takes effect in `Network.send`. One that closes whole links belongs in
   `_closed`, `_changed` and `heal`, and its methods call `_changed` instead of `_notify`. Take any random choice from a
   new named stream, so that existing runs stay the same.
3. Declare a `Fault` in `FAULTS` below. `blocks=` says which links it closes, `ended_by=` names the events that end it,
   and `has_hosts=True` says that its detail begins with a host or a link. For timelines, give either a sentence in
   `shown=`, or a `note=` and an `end=` for the host's lane. The story of a failure omits a fault that closes no link,
   unless you set `is_always_told=True`.
4. To let storms use the fault, continue in `tester.clusters.storm.faults`.
"""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from enum import StrEnum
from typing import NamedTuple

from labrpc.base.host_names import host_title


class Blocks(StrEnum):
    """Which messages a fault stops for as long as it lasts. Reports use this to explain why a server is cut off."""

    NOTHING = "nothing"
    """The fault closes no link, although it may delay or lose some messages."""
    HOST = "host"
    """All messages from and to the fault's host."""
    LINK = "link"
    """All messages from the fault's first host to its second."""
    SIDES = "sides"
    """All messages between the sides that the detail lists, as in `0 1 | 2`."""
    BY_SCRIPT = "by script"
    """The requests that a scripted situation holds back. They change with each step, so no report blames them."""


class Detail(NamedTuple):
    """The detail of a fault's event, taken apart.

    Attributes:
        text: the detail as the journal stores it.
        hosts: the host or the link that it begins with. Empty if the fault affects the whole network.
        rest: the text after the hosts.
        sides: the hosts on each side of a partition.
    """

    text: str
    hosts: tuple[str, ...] = ()
    rest: str = ""
    sides: tuple[tuple[str, ...], ...] = ()


@dataclass(frozen=True)
class Fault:
    """A kind of fault.

    A fault that no event ends is instantaneous. A new event of the same kind for the same hosts, but with another
    detail, replaces the earlier fault.

    Attributes:
        kind: the kind of the event that begins the fault.
        sentence: a template that describes its beginning. {0} and {1} are its hosts, and {link} is one or both.
            {detail} is the event's detail, and {rest} is the part of the detail after the hosts.
        blocks: which messages it stops. This has no default, so that every new kind must say so.
        has_hosts: whether the detail begins with a host, or with a link such as `0->1`. If not, the fault affects the
            whole network.
        ended_by: the kinds of the events that end it: for the hosts that they name, or for all if they name none.
        off: an event of the same kind ends the fault if it has this detail.
        band: its name on timelines, if that is not `kind`. For a fault that blocks a host, reports use this name to
            say what the host is, so it should be an adjective such as "paused".
        note, end: the words for its beginning and its end in the lane of its host. Without a `note`, a sequence
            diagram shows the fault across all lanes.
        shown: a template like `sentence`, for timelines to show while the fault lasts. A fault without a `note` needs
            one, unless its name and its detail already read well, as in "partition 0 | 1 2".
        is_always_told: whether stories tell the fault although it blocks nothing, because no arrow shows its effect.
    """

    kind: str
    sentence: str
    _: KW_ONLY
    blocks: Blocks
    has_hosts: bool = False
    ended_by: tuple[str, ...] = ()
    off: str | None = None
    band: str = ""
    end: str = ""
    shown: str = ""
    note: str = ""
    is_always_told: bool = False

    @property
    def name(self) -> str:
        """The fault's name on timelines."""
        return self.band or self.kind

    @property
    def lasts(self) -> bool:
        return bool(self.ended_by) or self.off is not None

    @property
    def is_in_stories(self) -> bool:
        """Whether the story of a failure tells the fault, if the fault touches that story."""
        return self.is_always_told or self.blocks not in (Blocks.NOTHING, Blocks.BY_SCRIPT)

    def parse(self, text: str) -> Detail:
        if self.blocks is Blocks.SIDES:
            return Detail(text, rest=text, sides=tuple(tuple(side.split()) for side in text.split("|")))
        if not (self.has_hosts and text):
            return Detail(text, rest=text)
        link, _, rest = text.partition(" ")
        return Detail(text, tuple(link.split("->")), rest)

    def describe_start(self, text: str) -> str:
        """Returns the sentence that describes the beginning of the fault, given the `text` of its detail."""
        return self._filled(self.sentence, self.parse(text))

    def describe(self, detail: Detail) -> str:
        """Returns the text that timelines show while the fault lasts, or "" if its name and detail are enough."""
        return self._filled(self.shown, detail)

    def _filled(self, template: str, detail: Detail) -> str:
        titles = [host_title(host) for host in detail.hosts]
        link = " to ".join(titles)
        return template.format(*titles, link=link, kind=self.kind, detail=detail.text, rest=detail.rest).rstrip()


PAUSE = Fault(
    "pause",
    "the test pauses {0}",
    blocks=Blocks.HOST,
    has_hosts=True,
    ended_by=("resume",),
    band="paused",
    note="paused",
    end="resumed",
)
UNRELIABLE = Fault(
    "unreliable",
    "the network becomes unreliable",
    blocks=Blocks.NOTHING,
    ended_by=("reliable",),
    shown="the network is unreliable: it loses and delays messages",
)
HOLD = Fault(
    "hold",
    "the test holds a thread of {0} while it has no lock",
    blocks=Blocks.NOTHING,
    has_hosts=True,
    ended_by=("end of hold",),
    band="thread held",
    note="a thread may be held",  # the event marks when the test begins to wait for one, not when it catches it
    end="no thread is held any more",
    shown="the test holds a thread of {0} while it has no lock",
)
POWER_LOSS = Fault(
    "power loss",
    "{0} loses power, and {rest}",
    blocks=Blocks.NOTHING,
    has_hosts=True,
    shown="{0} loses power, and {rest}",
    is_always_told=True,
)
"""One power failure has an event of this kind for each thing that it destroys."""

FAULTS = (
    Fault(
        "disconnect",
        "the test disconnects {0}",
        blocks=Blocks.HOST,
        has_hosts=True,
        ended_by=("connect", "heal"),
        band="disconnected",
        note="disconnected",
        end="connected",
    ),
    Fault(
        "cut",
        "the test cuts the link from {0} to {1}",
        blocks=Blocks.LINK,
        has_hosts=True,
        ended_by=("mend", "heal"),
        shown="no message gets from {0} to {1}",
    ),
    Fault("partition", "the test partitions the network: {detail}", blocks=Blocks.SIDES, ended_by=("heal",), off=""),
    UNRELIABLE,
    Fault(
        "long reordering",
        "the network starts to delay some replies",
        blocks=Blocks.NOTHING,
        off="off",
        shown="the network delays some replies",
    ),
    Fault(
        "late requests",
        "the network starts to delay some requests",
        blocks=Blocks.NOTHING,
        off="off",
        shown="the network delays some requests",
    ),
    Fault(
        "long delays",
        "RPCs to unreachable servers start to take seconds to fail",
        blocks=Blocks.NOTHING,
        off="off",
        shown="RPCs to unreachable servers take seconds to fail",
    ),
    Fault(
        "duplication",
        "the network begins to deliver {detail} of 1000 messages twice",
        blocks=Blocks.NOTHING,
        off="0 of 1000",
        shown="the network delivers {detail} messages twice",
    ),
    PAUSE,
    Fault(
        "lag",
        "the test starts to delay messages from {link} by {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        ended_by=("end of lag",),
        shown="the test delays messages from {link} by {rest}",
    ),
    Fault(
        "echo",
        "the test starts to deliver requests from {0} again after {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        ended_by=("end of echo",),
        shown="the test delivers requests from {0} again after {rest}",
    ),
    Fault(
        "race",
        "the test starts to pause threads of {0} for {rest} while they hold no lock",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        ended_by=("end of race",),
        shown="the test pauses threads of {0} for {rest} while they hold no lock",
    ),
    Fault(
        "late message",
        "the test delays one message from {link} by {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the test delays one message from {link} by {rest}",
    ),
    Fault(
        "late copy",
        "the test delivers one message from {link} again after {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the test will deliver one message from {link} again after {rest}",
    ),
    Fault(
        "turn",
        "the test blocks {detail}",
        blocks=Blocks.BY_SCRIPT,
        off="",
        band="blocking",
        shown="the test blocks {detail}",
    ),
    Fault(
        "early timer",
        "the test fires the timer of {0}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the test fires the timer of {0}",
    ),
    Fault(
        "released message",
        "the test delivers an old {rest} from {link}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the test delivers an old {rest} from {link}",
    ),
    HOLD,
    POWER_LOSS,
    Fault(
        "slow disk",
        "the test starts to delay each save of {0} by {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        ended_by=("end of slow disk",),
        shown="the test delays each save of {0} by {rest}",
    ),
    Fault(
        "stall",
        "the test starts to pause threads of {0} for {rest} before they take a lock",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        ended_by=("end of stall",),
        shown="the test pauses threads of {0} for {rest} before they take a lock",
    ),
    Fault(
        "slow service",
        "the test makes the service of {0} read apply_ch slowly for {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the service of {0} reads apply_ch slowly for {rest}",
    ),
    Fault(
        "hurry",
        "the test moves the clock of {0} ahead by {rest}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the clock of {0} jumps {rest} ahead",
    ),
    Fault(
        "clock",
        "the test sets the clock of {detail}",
        blocks=Blocks.NOTHING,
        has_hosts=True,
        shown="the clock of {0} is set: {rest}",
    ),
)

NOT_DRAWN = frozenset({"delete", "add", *(kind for fault in FAULTS for kind in fault.ended_by)})
"""The kinds of events that timelines do not draw as a fault. They end a fault, or accompany a crash or a restart."""

OF_CLOCKS = frozenset({"clock", "hurry"})
"""After a fault of these kinds, a host's own time may differ from the run's."""

_BY_KIND = {fault.kind: fault for fault in FAULTS}


def fault_of(kind: str) -> Fault:
    """Returns the fault that an event of `kind` begins. An undeclared kind is instantaneous, and has no hosts."""
    return _BY_KIND.get(kind) or Fault(kind, "the test causes a fault: {kind} {detail}", blocks=Blocks.NOTHING)
