"""Relates the recorded writes to Raft's variables and to the sampled states."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from labrpc.analysis.recording.recording import Change, Recording, ServerState, Variable

_SCALARS = Variable.ROLE, Variable.TERM, Variable.VOTE, Variable.COMMIT


def is_change_of(change: Change, recording: Recording, *variables: Variable) -> bool:
    """Whether `change` is of one of Raft's `variables`. A service may have fields with the same names."""
    name = change.field.rpartition(".")[2]
    is_named = any(name in recording.attributes.get(variable, ()) for variable in variables)
    return is_named and "".join(change.origin.stack[:1]).startswith("raft/")


class WriteTimes:
    """When each server has written its role, term, vote and commit index, within the recorded part of the run."""

    def __init__(self, recording: Recording) -> None:
        self._times: dict[tuple[str, Variable], list[int]] = defaultdict(list)
        for change in recording.changes:
            for variable in _SCALARS:
                if is_change_of(change, recording, variable):
                    self._times[change.origin.host, variable].append(change.origin.at)

    def dated(self, states: Iterable[ServerState]) -> Iterator[ServerState]:
        """Yields one incarnation's `states`, and moves each new role or term back to the write that completed it.

        A sample is taken some lines after that write. Those lines would otherwise seem to have run in the old role.
        """
        old = None
        for new in states:
            yield new if old is None else replace(new, at=self._beginning(old, new))
            old = new

    def _beginning(self, old: ServerState, new: ServerState) -> int:
        if (old.role, old.term) == (new.role, new.term) or old.log != new.log or new.term is None:
            return new.at
        changed_variables = (variable for variable in _SCALARS if getattr(old, variable) != getattr(new, variable))
        write_times = [self._last_write(new.host, variable, new.at) for variable in changed_variables]
        return max(write_times) if min(write_times) > old.at else new.at

    def _last_write(self, host: str, variable: Variable, until: int) -> int:
        times = self._times[host, variable]
        count = bisect_right(times, until)
        return times[count - 1] if count else 0
