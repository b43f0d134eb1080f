"""Makes hosts in this process (`--servers threads`), where a step is a function call."""

from __future__ import annotations

from labrpc.base.decision_ledger import Ledger
from labrpc.hosts.code.bundle import CodeBundle
from labrpc.virtual.host import Host
from labrpc.wire.frames import HostSettings

__all__ = ["InProcessMachines"]

_MOST_LOST = 16
"""After so many hosts of a program in a row that could not be kept, nobody spends time on trying."""


class InProcessMachines:
    """Makes hosts in this process.

    Args:
        bundle: the code under test.
        ledger: records the hosts' scheduling decisions.
    """

    def __init__(self, bundle: CodeBundle, ledger: Ledger | None = None) -> None:
        self._bundle = bundle
        self._ledger = ledger

    def create(self, settings: HostSettings) -> Host:
        bundle, program = self._bundle, settings.program
        has_own_builtins = settings.stalled_line is not None
        if not program or bundle.lost_hosts[program] >= _MOST_LOST or has_own_builtins:
            return Host(settings, bundle, self._ledger)
        stalls_at_locks = bool(settings.locks_between_stalls) or settings.is_stormy  # then `threading` has other locks
        marks_branches = bundle.coverage is not None and settings.incarnation > 0  # the judge's servers mark none
        spares: list[Host] = bundle.spare_hosts.setdefault((program, stalls_at_locks, marks_branches), [])
        if spares:
            host = spares.pop()
            host.begin(settings, self._ledger)
        else:
            host = Host(settings, bundle, self._ledger)
        host.spares = spares
        return host

    def close(self) -> None:
        pass
