"""The state of one Raft server as the journal shows it: its term, its role and its indices.

    sent_term       the server has sent this term, so it has surely entered it
    received_term   the server has received this term, and is presumed to be in it until a reply shows otherwise

Both fields belong to one incarnation, and pre-votes change neither. A crash may lose any term in which the server has
not answered or led. The term is then unknown until the server shows one again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple


class Led(NamedTuple):
    """The last term that a server has led, and when it last sent something as the leader."""

    term: int
    last_sent_at: int


_NEVER_LED = Led(0, 0)


@dataclass(slots=True)
class ServerTrace:
    """The known state of one server, which `RaftTrace` keeps up to date. Times are in ns."""

    incarnation: int = 1
    """The incarnation that sent its latest message."""
    highest_term: int = 0
    """The highest term that any incarnation has sent or received, even in a pre-vote.

    The judge uses it to excuse a server that may have moved on to a newer term.
    """
    leaders_term: int = 0
    """The highest term of the appends and snapshots that have reached the server. They may have truncated its log."""
    promised_term: int = 0
    """The highest term in which any incarnation has voted, led, or acknowledged an entry of that term.

    For safety, this term must survive a crash. A later term may be lost, as if its messages had never arrived.
    """
    led: Led = _NEVER_LED
    booted_at: int = 0
    resumed_at: int = 0
    """When its last pause ended. At that moment the server sends its pending messages and finds its timer overdue."""
    is_up: bool = False
    sent_term: int = -1
    received_term: int = 0
    told_term: int = 0
    """The highest term that any incarnation has received. Unlike `received_term`, nothing lowers it.

    A second copy of a message may tell a later incarnation the term again.
    """
    commit_index: int = 0
    """The highest index that it has applied, has announced as committed, or was told to be committed."""
    applied_index: int = 0
    has_saved_since: bool = False
    """Whether the server has saved since it last showed its term. It may then have saved a higher term."""
    _received_at: int = 0
    _unread: int | None = None
    """The highest term that has reached the server during its current pause; None if it is not paused."""
    _roles: str = ""
    """The roles that the server has shown in term `sent_term`, in order, such as "CL".

    If a message shows one of them again, the message is late, and changes nothing.
    """
    _saved: int = 0
    """The highest term in which it has answered or led, and which it must therefore have saved (Fig. 2)."""
    _before_crash: int = 0
    """The highest term that an earlier incarnation may have left on its disk."""

    @property
    def term(self) -> int | None:
        """The server's current term, or None if it is unknown."""
        if self.sent_term >= 0:
            return max(self.sent_term, self.received_term)
        least = max(self.received_term, self._saved)
        return least if least >= self._before_crash else None

    @property
    def role(self) -> str:
        """The server's role: "F" (follower), "C" (candidate), "L" (leader) or "-" (down)."""
        return (
            "-" if not self.is_up else self._roles[-1] if self._roles and self.received_term <= self.sent_term else "F"
        )

    def boots(self, at: int, has_state: bool) -> None:
        """Begins an incarnation, with or without Raft state on its disk."""
        self._before_crash = self.term or self._before_crash
        if self.has_saved_since:  # it may have saved a higher term that no message has shown
            self._before_crash += 1
        self.booted_at = at
        self.is_up = True
        self.sent_term = -1
        self._roles = ""
        self._unread = None
        self.received_term = self.commit_index = self.applied_index = 0
        if not has_state:
            self._saved = 0

    def pauses(self) -> None:
        self._unread = self._unread or 0

    def resumes(self, at: int) -> None:
        unread, self._unread = self._unread, None
        self.resumed_at = at
        self.record_arrival(unread or 0, at)

    def record_arrival(self, term: int, at: int) -> None:
        if self._unread is not None:
            self._unread = max(term, self._unread)
        elif term > self.received_term:
            self.received_term, self._received_at = term, at
            self.told_term = max(term, self.told_term)

    def record_term(self, term: int, role: str = "", *, asked_at: int = -1, is_saved: bool = False) -> None:
        """Records that the server was in `term` at some time since `asked_at`. `role` is "" if it is unknown."""
        if term < self.sent_term or term < 0:
            return
        if term > self.sent_term:
            self.sent_term, self._roles = term, ""
        self.has_saved_since = False
        if is_saved:
            self._saved = term
        if asked_at >= self._received_at and term < self.received_term:
            self.received_term = term
        if role not in self._roles and not (role == "C" and self._roles):
            self._roles += role
