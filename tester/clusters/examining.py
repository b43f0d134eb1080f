"""Ties a test's failed check to the events that it examines, so that the report begins with the code behind them.

    index, _, _ = cluster.server(leader).start(104)
    with cluster.examining():                               this task's latest call
        assert index == 4
    with cluster.examining(task, latest_fault()):           the call of another task, and a fault
        assert task.done

The verdict keeps its rule, text and place. Nothing is looked up unless the check fails.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any

from msgspec.structs import replace

from labrpc.base.host_names import group_of
from labrpc.base.verdict import Fact, Verdict
from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.journal import Applied, Booted, Controlled, Faulted, Journal, Returned, Saving, Sent, Stopped
from labrpc.wire.journal_search import Search, first, latest, naming
from tester.trace.payload_decoding import apply_msg, err_of, message_body, value_of
from tester.trace.raft_exchanges import VOTE


class Examining:
    """The context manager of `Cluster.examining`."""

    def __init__(self, coordinator: Coordinator, searches: Sequence[Search], facts: dict[str, Fact]) -> None:
        self._coordinator, self._searches, self._facts = coordinator, searches, facts

    def __enter__(self) -> None:
        pass

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        # If the block waits, the judge or another task may end the run meanwhile. That failure is about something else.
        if not isinstance(error, AssertionError) or error is self._coordinator.failure:
            return
        verdict = getattr(error, "verdict", None) or Verdict.of(error)
        if not verdict.events:
            verdict = replace(verdict, facts={**verdict.facts, **self._facts})
            error.verdict = naming(verdict, self._coordinator.journal, *self._searches)  # type: ignore[attr-defined]


def latest_result(
    *methods: str, host: int | str | None = None, where: Callable[[Any], object] | None = None, count: int = 1
) -> Search:
    """Finds the `count` calls of `methods` that the test has seen return last. `where` selects them by their result."""

    def search(journal: Journal) -> list[int]:
        begun, found = {}, []
        for number, event in enumerate(journal, 1):
            if type(event) is Controlled and event.name in methods and (host is None or event.host == str(host)):
                begun[event.control] = number
            elif type(event) is Returned and event.control in begun and (not where or where(value_of(event.payload))):
                found += [begun[event.control], number]
        return found[-2 * count :]

    return search


def latest_request(*, by: int | str | None = None, to: int | str | None = None) -> Search:
    """Finds the latest request that host `by` has sent, or that was sent `to` a host."""
    hosts = {name: str(host) for name, host in (("source", by), ("target", to)) if host is not None}
    return latest(Sent, None, reply_to=0, **hosts)


def latest_vote_request(by: int | None = None) -> Search:
    return latest(Sent, lambda sent: by is None or sent.source == str(by), reply_to=0, method=VOTE)


def latest_answer(to: str, err: str) -> Search:
    """Finds the latest reply with this `err` that was sent to a host."""
    return latest(Sent, lambda sent: sent.reply_to and err_of(message_body(sent.payload)) == err, target=to)


def first_apply(index: int, server: int | str | None = None) -> Search:
    """Finds the event in which `server`, or else any server, first applied `index`."""
    return first(
        Applied, lambda event: (server is None or event.host == str(server)) and apply_msg(event.payload).index == index
    )


def latest_snapshot(*, server: int | None = None, group: int | None = None) -> Search:
    """Finds the latest save with a snapshot by `server`, or by a server of `group`."""
    return latest(
        Saving, lambda save: save.snapshot_size > 0 and (save.host == str(server) or group_of(save.host) == str(group))
    )


def latest_fault() -> Search:
    """Finds the test's latest change to the network, such as a cut or a heal. A pause counts too."""
    return latest(Faulted, lambda fault: fault.kind not in ("add", "delete"))


def latest_crash() -> Search:
    return latest(Stopped)


def latest_start() -> Search:
    """Finds the latest start of a host."""
    return latest(Booted)
