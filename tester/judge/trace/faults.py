"""Declares the kinds of faults of the simulated network: how each ends, which hosts it hits, and how to describe it.

    Network --Faulted(kind, detail)--> journal_reader --Band--> terminal timeline, page, Perfetto trace
            --decision of event/kind--> decisions_in_words --> the story of a shrunk run

A kind that is not declared here is still shown: at its instant, with its kind and detail as they are.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from labrpc.base.host_names import host_title

__all__ = ["FAULTS", "NOT_DRAWN", "Fault", "fault_drawn_as", "fault_of"]


@dataclass(frozen=True)
class Fault:
    """A kind of fault.

    A fault that no event ends is instantaneous. A new event of the same kind for the same hosts, but with another
    detail, replaces the earlier fault.

    Attributes:
        kind: the kind of the event that begins the fault.
        sentence: a template that describes its beginning. {0} and {1} are its hosts, and {link} is one or both.
            {detail} is the event's detail, and {rest} is the part of the detail after the hosts.
        has_hosts: whether the detail begins with a host, or with a link such as `0->1`. If not, the fault affects the
            whole network.
        ended_by: the kinds of the events that end it: for the hosts that they name, or for all if they name none.
        off: an event of the same kind ends the fault if it has this detail.
        band: its name on timelines, if that is not `kind`.
        note, end: the words for its beginning and its end in the lane of its host. Without a `note`, a sequence
            diagram shows the fault across all lanes.
        is_in_stories: whether the story of a failure tells it. That is needless if the arrows show its effect.
        shown: a template like `sentence`, for timelines to show while the fault lasts. Empty if the name is enough.
    """

    kind: str
    sentence: str
    has_hosts: bool = False
    ended_by: tuple[str, ...] = ()
    off: str | None = None
    band: str = ""
    end: str = ""
    shown: str = ""
    note: str = ""
    is_in_stories: bool = False

    @property
    def name(self) -> str:
        """The fault's name on timelines, which is the `kind` of its `Band`s."""
        return self.band or self.kind

    @property
    def lasts(self) -> bool:
        return bool(self.ended_by) or self.off is not None

    def split(self, detail: str) -> tuple[tuple[str, ...], str]:
        """Splits `detail` into the hosts that it names and the remaining text."""
        if not (self.has_hosts and detail):
            return (), detail
        hosts, _, rest = detail.partition(" ")
        return tuple(hosts.split("->")), rest

    def describe_start(self, detail: str) -> str:
        """Returns the sentence that describes the beginning of the fault."""
        return self._filled(self.sentence, detail)

    def describe(self, detail: str, titles: Sequence[str] = ()) -> str:
        """Returns the text that timelines show while the fault lasts, or "" if its name and detail are enough.

        `titles`, if given, are printed in place of the hosts that `detail` names.
        """
        return self._filled(self.shown, detail, titles)

    def _filled(self, text: str, detail: str, titles: Sequence[str] = ()) -> str:
        hosts, rest = self.split(detail)
        titles = titles or [*map(host_title, hosts)]
        return text.format(*titles, link=" to ".join(titles), kind=self.kind, detail=detail, rest=rest).rstrip()


FAULTS = (
    Fault(
        "disconnect",
        "the test disconnects {0}",
        has_hosts=True,
        ended_by=("connect", "heal"),
        band="disconnected",
        note="disconnected",
        end="connected",
        is_in_stories=True,
    ),
    Fault(
        "cut",
        "the test cuts the link from {0} to {1}",
        has_hosts=True,
        ended_by=("mend", "heal"),
        shown="no message gets from {0} to {1}",
        is_in_stories=True,
    ),
    Fault("partition", "the test partitions the network: {detail}", ended_by=("heal",), off="", is_in_stories=True),
    Fault(
        "unreliable",
        "the network becomes unreliable",
        ended_by=("reliable",),
        shown="the network is unreliable: it loses and delays messages",
    ),
    Fault(
        "long reordering",
        "the network starts to delay some replies",
        off="off",
        shown="the network delays some replies",
    ),
    Fault(
        "late requests",
        "the network starts to delay some requests",
        off="off",
        shown="the network delays some requests",
    ),
    Fault(
        "long delays",
        "RPCs to unreachable servers start to take seconds to fail",
        off="off",
        shown="RPCs to unreachable servers take seconds to fail",
    ),
    Fault(
        "duplication",
        "the network begins to deliver {detail} of 1000 messages twice",
        off="0 of 1000",
        shown="the network delivers {detail} messages twice",
    ),
    Fault(
        "pause",
        "the test pauses {0}",
        has_hosts=True,
        ended_by=("resume",),
        band="paused",
        note="paused",
        end="resumed",
        is_in_stories=True,
    ),
    Fault(
        "lag",
        "the test starts to delay messages from {link} by {rest}",
        has_hosts=True,
        ended_by=("end of lag",),
        shown="the test delays messages from {link} by {rest}",
    ),
    Fault(
        "echo",
        "the test starts to deliver requests from {0} again after {rest}",
        has_hosts=True,
        ended_by=("end of echo",),
        shown="the test delivers requests from {0} again after {rest}",
    ),
    Fault(
        "race",
        "the test starts to pause threads of {0} for {rest} while they hold no lock",
        has_hosts=True,
        ended_by=("end of race",),
        shown="the test pauses threads of {0} for {rest} while they hold no lock",
    ),
    Fault(
        "late message",
        "the test delays one message from {link} by {rest}",
        has_hosts=True,
        shown="the test delays one message from {link} by {rest}",
    ),
    Fault(
        "late copy",
        "the test delivers one message from {link} again after {rest}",
        has_hosts=True,
        shown="the test will deliver one message from {link} again after {rest}",
    ),
    Fault("turn", "the test blocks {detail}", off="", band="blocking", shown="the test blocks {detail}"),
    Fault("early timer", "the test fires the timer of {0}", has_hosts=True, shown="the test fires the timer of {0}"),
    Fault(
        "released message",
        "the test delivers an old {rest} from {link}",
        has_hosts=True,
        shown="the test delivers an old {rest} from {link}",
    ),
    Fault(
        "hold",
        "the test holds a thread of {0} just before or after a critical section",
        has_hosts=True,
        ended_by=("end of hold",),
        band="thread held",
        note="a thread is held",
        end="thread released",
        is_in_stories=True,
        shown="the test holds a thread of {0} just before or after a critical section",
    ),
    Fault(
        "power loss",
        "{0} loses power, and {rest}",
        has_hosts=True,
        shown="{0} loses power, and {rest}",
        is_in_stories=True,
    ),
    Fault(
        "slow disk",
        "the test starts to delay each save of {0} by {rest}",
        has_hosts=True,
        ended_by=("end of slow disk",),
        shown="the test delays each save of {0} by {rest}",
    ),
    Fault(
        "stall",
        "the test starts to pause threads of {0} for {rest} before they take a lock",
        has_hosts=True,
        ended_by=("end of stall",),
        shown="the test pauses threads of {0} for {rest} before they take a lock",
    ),
    Fault(
        "slow service",
        "the test makes the service of {0} read apply_ch slowly for {rest}",
        has_hosts=True,
        shown="the service of {0} reads apply_ch slowly for {rest}",
    ),
    Fault(
        "hurry",
        "the test moves the clock of {0} ahead by {rest}",
        has_hosts=True,
        shown="the clock of {0} jumps {rest} ahead",
    ),
    Fault(
        "clock",
        "the test sets the clock of {detail}",
        has_hosts=True,
        shown="the clock of {0} is set: {rest}",
    ),
)

NOT_DRAWN = frozenset({"delete", "add", *(kind for fault in FAULTS for kind in fault.ended_by)})
"""The kinds of events that timelines do not draw as a fault. They end a fault, or accompany a crash or a restart."""

_BY_KIND = {fault.kind: fault for fault in FAULTS}
_BY_NAME = {fault.name: fault for fault in FAULTS}


def fault_of(kind: str) -> Fault:
    """Returns the fault that an event of `kind` begins. An undeclared kind is instantaneous, and has no hosts."""
    return _BY_KIND.get(kind) or Fault(kind, "the test causes a fault: {kind} {detail}")


def fault_drawn_as(name: str) -> Fault:
    """Returns the fault whose bands have `name` as their `kind`."""
    return _BY_NAME.get(name) or fault_of(name)
