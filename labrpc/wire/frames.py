"""The frames that the coordinator and a host exchange: inbox items to the host, and timed effects back.

    coordinator --inbox items--> host --effects, each at its own instant--> coordinator

A host in this process is given these objects. A child process is sent them as MessagePack frames. Decoding a frame
checks the type of every field, so a child can send false values but no malformed ones. Instants (`at`) are in
nanoseconds. On virtual time they count from the beginning of the run.
"""

from __future__ import annotations

import msgspec

from labrpc.wire.races import Race


class _Frame(msgspec.Struct, array_like=True, tag=True, gc=False):
    pass


class StalledLine(msgspec.Struct, array_like=True, frozen=True):
    """A source line at which threads stall; see `labrpc.virtual.line_stalls`. Each `variant` draws other stalls."""

    file: str
    line: int
    variant: int = 0


class DisputedCommand(msgspec.Struct, array_like=True, frozen=True):
    """A command that differs from the one first seen at its log index; see `labrpc.virtual.command_watch`."""

    index: int
    checksum: int


class HostSettings(msgspec.Struct, array_like=True):
    """The settings of one incarnation of a host: its name, its random streams and how it is disturbed.

    `key`, `path`, `calm` and `overrides` configure its `Streams`. Each override is a (stream, decision, value) triple.
    `stretch_steps`, `changes`, `locks_between_stalls` and `stalls_calls_only` configure its `StallPlan`. If `is_stormy`
    is set, threads can be stalled at locks, and may wait for a lock without a time limit.
    """

    name: str
    incarnation: int
    key: bytes
    path: str
    overrides: list[tuple[str, int, int]]
    mean_gap_steps: int
    longest_stall_ns: int
    longest_async_save_ns: int
    output_limit: int
    calm: bool = False
    longest_sync_save_ns: int = 0
    stretch_steps: int = 0
    changes: int = 0
    locks_between_stalls: int = 0
    stalls_calls_only: bool = False
    is_stormy: bool = False
    program: str = ""
    """Unused. It holds this position because recorded inboxes have a value here."""
    stalls_at_variables: bool = False
    """Whether threads also stall at shared closure and global variables. False only in recordings that predate it."""
    stalled_line: StalledLine | None = None
    renews_output: bool = False
    """Whether `output_limit` applies to each tenth of a second, instead of the whole incarnation."""
    disputed_command: DisputedCommand | None = None


# ------------------------------------------------------------------ inbox: coordinator to host


class Boot(_Frame):
    """Starts `program`, a module with a function `boot(host)`. `ends` lists the hosts that it may call, in order.

    `files` is the host's encoded `labrpc.storage.file_system.tree.Tree`, if its files survive crashes.
    """

    program: str
    ends: list[str]
    config: bytes
    raft_state: bytes
    snapshot: bytes
    files: bytes = b""


class Request(_Frame):
    """An incoming RPC. The host runs the handler `method`, such as "Raft.request_vote", on a new thread."""

    call: int
    method: str
    payload: bytes


class Reply(_Frame):
    """The outcome of an RPC that this host made.

    `payload` is None if the request or the reply was lost. If the RPC was refused, `error` says why.
    """

    call: int
    payload: bytes | None
    error: str = ""


class Control(_Frame):
    """A call from the test to the program's method `name`. `payload` is the encoded tuple of arguments.

    `answered` counts the test's earlier calls to this incarnation that have returned. The race detector treats those
    calls as having happened before this one.
    """

    control: int
    name: str
    payload: bytes
    answered: int = 0


class SetClock(_Frame):
    """From now on the host's clock is `offset_ns` ahead and runs `drift_ppm` parts per million fast."""

    offset_ns: int
    drift_ppm: int


class Disturb(_Frame):
    """Injects a fault into the host; see `Coordinator.disturb` and `Rpcs.hold_caller`."""

    kind: str
    ns: int
    choice: int = 0
    package: str = ""


class Dump(_Frame, omit_defaults=True):
    """Asks the host for a `Diagnosis` of kind `threads`, which shows each thread's stack and what it waits for.

    If the test asks because one of its calls has not returned, `overdue` names that call.
    """

    overdue: str = ""


GRPC_SEGMENT = 1
"""Marks a TCP segment that holds one frame of `labrpc.wire.grpc_frames`. The network does not split such a segment."""


class Packet(_Frame):
    """A unit of socket traffic. As an effect it goes to host `peer`; as an inbox item it comes from `peer`.

    An empty `peer` means the host that has bound `port`. `sender` is the source's address as the target sees it.
    `address` qualifies `port` if it is a loopback address other than 127.0.0.1. The values of `kind` are:

    - TCP: `connect`, `accept`, `data`, `window` (`port` more bytes were read), `close`, `reset` and `timeout`. `flow`
      names the connection. In `data`, `port` is 0 or `GRPC_SEGMENT`.
    - UDP: `datagram`.
    - `listen` and `bind`, which register a TCP or a UDP port of the host with the coordinator.
    """

    at: int
    peer: str
    kind: str
    flow: str = ""
    port: int = 0
    data: bytes = b""
    sender: tuple[str, int] = ("", 0)
    address: str = ""


InboxItem = Boot | Request | Reply | Control | SetClock | Disturb | Dump | Packet

# ------------------------------------------------------------------ effects: host to coordinator


class Consumed(_Frame):
    """The program has read `count` bytes from connection `flow`. Accepting the connection counts as one byte."""

    at: int
    flow: str
    count: int


class Call(_Frame):
    """The host sends an RPC to `target`."""

    at: int
    call: int
    target: str
    method: str
    payload: bytes


class Answer(_Frame):
    """The handler of request `call` has finished. `payload` is its encoded reply, or None if the handler died."""

    at: int
    call: int
    payload: bytes | None
    error: str = ""


class Save(_Frame):
    """The host has started save `number`. A `snapshot` of None keeps the current snapshot."""

    at: int
    number: int
    raft_state: bytes
    snapshot: bytes | None


class Saved(_Frame):
    """Save `number`, and so every earlier one, is durable."""

    at: int
    number: int


class Apply(_Frame):
    """The server handed a message to its service through `apply_ch`."""

    at: int
    payload: bytes


class ControlResult(_Frame, tag="Result"):  # stored recordings have this tag
    """The test's call number `control` returned `payload`."""

    at: int
    control: int
    payload: bytes


class Output(_Frame):
    """A line the server printed or logged."""

    at: int
    thread: str
    text: str


LEAST_OUTPUT = 48
"""Each piece of output counts as at least this many bytes, so the output limit also bounds the number of effects."""
LONGEST_PATH = 200


class FileChange(_Frame):
    """The host has written `data` at `offset` of a file that does not survive crashes. Offset -1 removes the file."""

    at: int
    path: str
    offset: int
    data: bytes


class DiskChange(_Frame):
    """The host changes or syncs `inode`, a file that survives crashes. `path` and `target` are only for display.

    `number` depends on `action`: it is the offset of a `write`, the size of a `resize`, the mode of a `create` or a
    `stamp`, or the id that pairs a `sync` with its `synced`. A `create`, `link`, `rename` or `remove` has `entries`,
    each (directory's inode, name, whether the name is added or removed). `time_ns` is the new modification time.
    """

    at: int
    action: str
    inode: int
    path: str
    number: int = 0
    data: bytes = b""
    target: str = ""
    entries: list[tuple[int, str, bool]] = []
    time_ns: int = 0


class Annotation(_Frame):
    """The host adds a note to the timeline. `number` counts this incarnation's annotations from 1.

    If `lasts` is set, the annotation continues until an `AnnotationEnd` ends it.
    """

    at: int
    number: int
    tag: str
    text: str
    lasts: bool = False


class AnnotationEnd(_Frame):
    at: int
    number: int


class Diagnosis(_Frame, tag="Report", omit_defaults=True):  # stored recordings have this tag
    """The host's diagnosis of the code it runs.

    These kinds fail the test: `boot`, `died`, `deadlock`, `spin`, `misuse` and `missing`. On real time there
    are also `process` (a child process died or sent garbage), and `disk` and `lab`, which do not blame the code under
    test. These kinds warn: `rpc-under-lock`, `wait-under-lock`, `foreign-release`, `never-awaited`, `breach`, `error`,
    `lost-value`, `number-identity`, `native`, and `exit`, which also crashes the host. `threads` answers a `Dump`; its
    `text` has one thread name per line, or says where the overdue call is blocked. `site` is file:line. `detail` is a
    traceback or a list of threads. The other fields are facts for the verdict; see `labrpc.base.code_rules`.
    """

    at: int
    kind: str
    text: str
    site: str
    detail: str
    thread: str = ""
    error_type: str = ""
    is_import_error: bool = False
    in_constructor: bool = False
    variable: str = ""
    old: int | str | None = None
    new: int | str | None = None
    is_long_wait: bool = False
    """Whether a thread has only waited for a lock for too long, and may still get it."""


class Busy(_Frame):
    """`thread` has computed for long without waiting, and is at `site`. Only `Raced` may follow. Not journaled."""

    at: int
    thread: str
    site: str
    zero_call: str = ""
    """A call such as "sleep(0)", if the thread keeps making it at `site`."""


class Raced(_Frame):
    """The data races that the detector has newly found. This is the last effect of a step, and is not journaled."""

    at: int
    races: list[Race]


Effect = (
    Call
    | Answer
    | Save
    | Saved
    | Apply
    | ControlResult
    | Output
    | FileChange
    | DiskChange
    | Annotation
    | AnnotationEnd
    | Diagnosis
    | Packet
    | Consumed
    | Busy
    | Raced
)
