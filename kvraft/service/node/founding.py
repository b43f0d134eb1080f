"""Decides whether a node belongs to a store, and so may vote, and which store that is.

An empty directory looks like a first start, but its volume may only have failed to mount. Silence from the peers proves
nothing either. So an initial member with a new directory waits, and only one of these ends the wait:

    the only initial member     an operator's request, which names the store that this directory would found
    one of several              each of the others has saved the same list of all their directories, or one node
                                already belongs to the store of that list

A store's id is a hash of that list. A member that still has its data never saves another list, and a request that was
left in a script names no other directory's store. With several members, this is a two-phase commit:

    meet all --save--> tell the list --all tell the same--> save the store's id --> vote, and tell the id

Once one node may vote, all the others have saved the list. So any majority that keeps its data can finish without the
rest. A node tells and does only what follows from the seen.json that is on its disk.

Stores that were founded by a release without ids get theirs from the member with the lowest number.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
from collections.abc import Callable, Mapping
from functools import partial

from msgspec.structs import replace

from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.events import Listener
from kvraft.service.consensus.messages import PreVoteArgs, PreVoteReply, TimeoutNowArgs, TimeoutNowReply
from kvraft.service.node.greeting import Greeting
from kvraft.service.node.seen import SEEN, Record, Seen, lost_its_directory, was_empty
from kvraft.service.node.settings import Settings
from labrpc import decode, encode
from labrpc.errors import UsageError
from raft.messages import RequestVoteArgs, RequestVoteReply

log = logging.getLogger("kvraft")


def _store_of(directory_by_node: Mapping[int, str]) -> str:
    """Returns the id of the store that these directories found."""
    directories = ",".join(directory for _, directory in sorted(directory_by_node.items()))
    return hashlib.sha256(directories.encode()).hexdigest()[:16]


class Founding(Listener):
    """Keeps `raft` out of elections until the node belongs to a store. Transports must pass each greeting to `meet`.

    Args:
        seen: the node's seen.json, which must be on the disk as it is in memory.
        fail: stops the node.
    """

    def __init__(self, settings: Settings, seen: Seen, raft: EventRaft, fail: Callable[[Exception], object]) -> None:
        self._settings, self._seen, self._raft, self._fail = settings, seen, raft, fail
        self._began_empty = not raft.current_term
        self._is_only_founder = settings.founding_size == 1 and not settings.has_joined
        # The record that is on the disk, and the latest one that was handed to the writer thread.
        self._saved = self._handed = replace(seen.record)
        # The latest greeting of each peer.
        self._greetings: dict[int, Greeting] = {}
        # The peers that have accepted this node's directory, and will not tell a list to agree on.
        self._accepted_by: set[int] = set()
        # Set once this node may vote.
        self._is_founded = asyncio.Event()
        self._act()
        if not self.may_vote:
            log.info("this node %s", self.problem)

    # -------------------------------------------------------------- what follows from the saved record

    @property
    def may_vote(self) -> bool:
        return not (self._saved.awaited or self.new_store)

    @property
    def store(self) -> str:
        """The id of this node's store, or "" if the node knows none."""
        return self._saved.store

    @property
    def new_store(self) -> str:
        """The id of the store that this node would found on request, or "" if it waits for no request."""
        if self._is_only_founder and self._began_empty and not self._saved.store:
            return self._proposed_store()
        return ""

    @property
    def awaited(self) -> list[int]:
        """The initial members that this node waits for: those it has yet to meet, or else those that have to agree."""
        pending = [peer for peer in self._saved.awaited or () if not self._is_settled(peer)]
        return [peer for peer in pending if peer not in self._seen.record.founders] or pending

    @property
    def problem(self) -> str:
        """Says why clients cannot use this node yet, in words that follow "it". Is "" if they can."""
        if self.new_store:
            return (
                f"has a new data directory, and no store. If it has ever held one, check that --data is mounted, and "
                f"leave a removed node stopped. To found a new, empty store, run once: kvraft init {self.new_store}"
            )
        if nodes := ", ".join(f"node {peer}" for peer in self.awaited):
            return (
                f"has a new data directory, and votes only after it has met all initial nodes; it waits for {nodes}. "
                f"If the cluster has run before, check that --data is mounted"
            )
        if not self.may_vote or self._seen.record.store != self.store:
            return "is saving which store it belongs to"
        if self._settings.has_joined and not (self.store or self._raft.current_term):
            return "has not heard from its cluster yet"
        return ""

    @property
    def greeting(self) -> Greeting:
        return Greeting(self._saved.directory, not self.may_vote, self.store, self._founders())

    def _founders(self) -> dict[int, str]:
        if self._settings.has_joined:
            return self._saved.founders
        return {**self._saved.founders, self._settings.id: self._saved.directory}

    def _proposed_store(self) -> str:
        """Returns the id that follows from the directories of all initial members, or "" if one of them is unknown."""
        founders = self._founders()
        return _store_of(founders) if len(founders) == self._settings.founding_size else ""

    def refusal(self, payload: bytes) -> bytes | None:
        """Returns the reply that refuses a peer's request, if the request would make this node vote too early."""
        if self._is_founded.is_set():
            return None
        request, term = decode(payload), self._raft.current_term
        if isinstance(request, PreVoteArgs):
            return encode(PreVoteReply(term, False))
        if isinstance(request, RequestVoteArgs):
            return encode(RequestVoteReply(term, False))
        if isinstance(request, TimeoutNowArgs):  # it would vote for itself
            return encode(TimeoutNowReply(term))
        return None

    # -------------------------------------------------------------- new evidence

    async def found(self, store: str) -> None:
        """Founds the store with the id `store` at an operator's request, and returns once that is durable.

        A request for the store that the node already belongs to changes nothing.

        Raises:
            UsageError: the node belongs to another store, would found another one, or takes no requests.
        """
        node = f"node {self._settings.id}"
        if self.store and store != self.store:
            raise UsageError(f"{node} already belongs to store {self.store}")
        if not (self.store or self.new_store):
            raise UsageError(f"{node} needs no kvraft init, which is only for a new cluster of one node")
        if self.new_store and store != self.new_store:
            raise UsageError(f"{node} does not have the data directory of store {store}; it {self.problem}")
        self._seen.record.store = store
        self._save()
        await self._is_founded.wait()

    def objection(self, peer: int, greeting: Greeting) -> str:
        """Returns why `peer` must be refused, or "". If the greeting shows that this node lost its log, it may stop."""
        own_id, own_directory = self._settings.id, self._saved.directory
        if self._seen.knows_otherwise(peer, greeting.directory):
            return lost_its_directory(peer)
        if self.store and greeting.store not in ("", self.store):
            return (
                f"node {peer} belongs to store {greeting.store}, but node {own_id} to store {self.store}; stop the "
                f"one that is not in use"
            )
        is_known_otherwise = (greeting.founders or {}).get(own_id, own_directory) != own_directory
        # The only initial member has itself added the second node, so its log would hold that addition.
        lacks_addition = self._is_only_founder and self._raft.membership == self._raft.founding
        if is_known_otherwise or lacks_addition:
            self.learn_of_loss(peer, greeting.directory)
            return lost_its_directory(own_id)
        return ""

    def learn_of_loss(self, teller: int, directory: str | None) -> None:
        """Handles a peer's report that this node used to have another data directory, and so has lost its log.

        `directory` is the id of the peer's own directory. The node fails only if it started empty and still waits, so
        that no stranger can stop a node that has data.
        """
        if self._began_empty and not self.may_vote and not self._seen.knows_otherwise(teller, directory):
            self._fail(UsageError(was_empty(self._settings.data, teller)))

    def meet(self, peer: int, greeting: Greeting) -> None:
        """Takes note of the greeting of a peer to which there is no `objection`."""
        self._greetings[peer] = greeting
        self._seen.meet(peer, greeting)
        self._decide()

    def peer_connected(self, peer: int, is_connected: bool) -> None:
        # A peer of an earlier release tells no list, and one whose store such a release has founded may never know all
        # directories. But both would refuse this node if they knew it with another directory.
        greeting = self._greetings.get(peer, Greeting(None))
        if is_connected and (greeting.founders is None or not greeting.is_waiting):
            self._accepted_by.add(peer)
            self._decide()

    def members_changed(self) -> None:
        self._decide()

    # -------------------------------------------------------------- decide, save, and only then act

    def _decide(self) -> None:
        record = self._seen.record
        if record.awaited and self._is_agreed():
            record.awaited, record.store = [], self._proposed_store()
        elif record.awaited and all(map(self._is_settled, record.awaited)):
            record.awaited = []
        if not (record.store or record.awaited or self.new_store):
            record.store = self._store_of_peers() or self._late_id()
        self._save()

    def _is_agreed(self) -> bool:
        """Whether all initial members are known to have saved the same list of directories as this node."""
        store = self._proposed_store()
        if store and store == self._store_of_peers():
            return True  # that peer has heard it from all of them
        return bool(store) and all(map(self._agrees, self._saved.awaited or ()))

    def _agrees(self, peer: int) -> bool:
        greeting = self._greetings.get(peer, Greeting(None))
        return bool(self._proposed_store()) and greeting.founders == self._founders()

    def _is_settled(self, peer: int) -> bool:
        # Waiting for the commit of a removal could last for ever, because the next leader may need this node's vote.
        return self._agrees(peer) or peer in self._accepted_by or self._raft.membership.has_removed(peer)

    def _store_of_peers(self) -> str:
        return next((greeting.store for greeting in self._greetings.values() if greeting.store), "")

    def _late_id(self) -> str:
        """Returns an id for a store that was founded without one, or "" unless it is this node's turn to choose it.

        Only one member may choose, and only after all the others have said that they know no id.
        """
        raft = self._raft
        first, *others = raft.membership.members
        is_committed = raft.membership == raft.memberships.at(raft.commit_index)
        if first != raft.me or not is_committed or not self._greetings.keys() >= set(others):
            return ""
        return self._proposed_store() or _store_of({raft.me: self._saved.directory})

    def _save(self) -> None:
        if self._seen.record != self._handed:
            record = self._handed = replace(self._seen.record)
            self._raft.store.write_first(SEEN, partial(self._seen.save, record), partial(self._on_saved, record))

    def _on_saved(self, record: Record) -> None:
        before = self.may_vote, self.store, self._proposed_store()
        was_waiting = not self.may_vote
        self._saved = record
        if self._raft.killed:
            return
        if was_waiting and self.may_vote:
            log.info("this node belongs to %s, and may now vote", f"store {self.store}" if self.store else "a store")
        if before != (self.may_vote, self.store, self._proposed_store()):
            for peer in self._raft.others:
                self._raft.transport.reset(peer)  # the next stream begins with the new greeting
        self._act()
        self._decide()

    def _act(self) -> None:
        self._raft.may_campaign = self.may_vote
        if self.may_vote:
            self._is_founded.set()
