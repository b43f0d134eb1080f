"""Gives type checkers the reply type of each RPC in the skeletons.

This is a stub file because the simulator must not import the code under test. In a lab these names are the student's
own classes, so a type checker also knows the fields that the student has added.
"""

from typing import Any, Literal, Protocol, overload, runtime_checkable

from kvraft.rpc import GetArgs, GetReply, PutArgs, PutReply
from raft.messages import (
    AppendEntriesArgs,
    AppendEntriesReply,
    InstallSnapshotArgs,
    InstallSnapshotReply,
    RequestVoteArgs,
    RequestVoteReply,
)
from shardkv.rpc import DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply

__all__ = ["AsyncClientEnd", "ClientEnd"]

@runtime_checkable
class ClientEnd(Protocol):
    @overload
    def call(
        self, method: Literal["Raft.request_vote"], args: RequestVoteArgs, timeout: float | None = None
    ) -> RequestVoteReply | None: ...
    @overload
    def call(
        self, method: Literal["Raft.append_entries"], args: AppendEntriesArgs, timeout: float | None = None
    ) -> AppendEntriesReply | None: ...
    @overload
    def call(
        self, method: Literal["Raft.install_snapshot"], args: InstallSnapshotArgs, timeout: float | None = None
    ) -> InstallSnapshotReply | None: ...
    @overload
    def call(self, method: Literal["KV.get"], args: GetArgs, timeout: float | None = None) -> GetReply | None: ...
    @overload
    def call(self, method: Literal["KV.put"], args: PutArgs, timeout: float | None = None) -> PutReply | None: ...
    @overload
    def call(
        self, method: Literal["KV.freeze"], args: FreezeArgs, timeout: float | None = None
    ) -> FreezeReply | None: ...
    @overload
    def call(
        self, method: Literal["KV.install"], args: InstallArgs, timeout: float | None = None
    ) -> ShardReply | None: ...
    @overload
    def call(
        self, method: Literal["KV.delete"], args: DeleteArgs, timeout: float | None = None
    ) -> ShardReply | None: ...
    @overload
    def call(self, method: str, args: Any, timeout: float | None = None) -> Any | None: ...

class AsyncClientEnd(ClientEnd, Protocol):
    @overload
    async def acall(
        self, method: Literal["Raft.request_vote"], args: RequestVoteArgs, timeout: float | None = None
    ) -> RequestVoteReply | None: ...
    @overload
    async def acall(
        self, method: Literal["Raft.append_entries"], args: AppendEntriesArgs, timeout: float | None = None
    ) -> AppendEntriesReply | None: ...
    @overload
    async def acall(
        self, method: Literal["Raft.install_snapshot"], args: InstallSnapshotArgs, timeout: float | None = None
    ) -> InstallSnapshotReply | None: ...
    @overload
    async def acall(
        self, method: Literal["KV.get"], args: GetArgs, timeout: float | None = None
    ) -> GetReply | None: ...
    @overload
    async def acall(
        self, method: Literal["KV.put"], args: PutArgs, timeout: float | None = None
    ) -> PutReply | None: ...
    @overload
    async def acall(
        self, method: Literal["KV.freeze"], args: FreezeArgs, timeout: float | None = None
    ) -> FreezeReply | None: ...
    @overload
    async def acall(
        self, method: Literal["KV.install"], args: InstallArgs, timeout: float | None = None
    ) -> ShardReply | None: ...
    @overload
    async def acall(
        self, method: Literal["KV.delete"], args: DeleteArgs, timeout: float | None = None
    ) -> ShardReply | None: ...
    @overload
    async def acall(self, method: str, args: Any, timeout: float | None = None) -> Any | None: ...
