"""What the coordinator and a host send each other: inbox items to the host, timed effects back.

    coordinator --inbox items--> host --effects, each at its own instant--> coordinator

A host in this process is given these objects. A child process is sent them as MessagePack frames. Decoding a frame
checks the type of every field, so a child can send false values but no malformed ones. Instants (`at`) are in
nanoseconds. On virtual time they count from the beginning of the run.
"""

from __future__ import annotations

import msgspec

from labrpc.wire.races import Race

__all__ = [
    "LEAST_OUTPUT",
    "LONGEST_PATH",
    "Annotation",
    "AnnotationEnd",
    "Answer",
    "Apply",
    "Boot",
    "Call",
    "Consumed",
    "Control",
    "ControlResult",
    "Diagnosis",
    "DiskChange",
    "Disturb",
    "Dump",
    "Effect",
    "FileChange",
    "HostSettings",
    "InboxItem",
    "Output",
    "Packet",
    "Raced",
    "Reply",
    "Request",
    "Save",
    "Saved",
    "SetClock",
    "StalledLine",
]


class _Frame(msgspec.Struct, array_like=True, tag=True, gc=False):
    pass


class StalledLine(msgspec.Struct, array_like=True, frozen=True):
    """A line at which threads stall; see `labrpc.virtual.line_stalls`. Each `variant` draws other stalls."""

    file: str
    line: int
    variant: int = 0


class HostSettings(msgspec.Struct, array_like=True):
    """The settings of one incarnation of a host: its name, its random streams and how it is disturbed.

    `key`, `path` and `calm` are for its `Streams`, and so are `overrides`, which are (stream, decision, value) triples.
    `stretch_steps`, `changes`, `locks_between_stalls` and `stalls_calls_only` are for its `StallPlan`. A host
    that `is_stormy` can be stalled at locks, and may wait for a lock for any time.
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
    """Unused. Stored inboxes have a value in this position."""
    stalls_at_variables: bool = False
    """False only in inboxes that were recorded without these preemption points."""
    stalled_line: StalledLine | None = None


# ------------------------------------------------------------------ inbox: coordinator to host


class Boot(_Frame):
    """Start the program, a module with `boot(host)`. `ends` are the names of the hosts it may call, in order.

    `files` is the host's encoded `labrpc.storage.file_system.tree.Tree`, if its files survive crashes.
    """

    program: str
    ends: list[str]
    config: bytes
    raft_state: bytes
    snapshot: bytes
    files: bytes = b""


class Request(_Frame):
    """An RPC arrives: run handler `method` ("Raft.request_vote") on a thread of its own."""

    call: int
    method: str
    payload: bytes


class Reply(_Frame):
    """The outcome of a call that this host made. `payload` is None if the call was lost. `error` names its misuse."""

    call: int
    payload: bytes | None
    error: str = ""


class Control(_Frame):
    """The test calls the program's method `name` with the encoded tuple of arguments `payload`.

    The test has had the results of `answered` earlier calls to this incarnation, so those happen before this one.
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
    """A fault within the host; see `Coordinator.disturb`."""

    kind: str
    ns: int
    choice: int = 0


class Dump(_Frame, omit_defaults=True):
    """Answer with a `Diagnosis` of kind `threads`: every thread, its stack, what it waits for and who holds it.

    `overdue` is the name of a call from the test that has not returned, if that is why the host is asked.
    """

    overdue: str = ""


class Packet(_Frame):
    """What sockets send, as an effect to host `peer` and as an inbox item from it. "" is whoever has bound `port`.

    TCP has the kinds `connect`, `accept`, `data`, `window` (`port` more bytes were read), `close`, `reset` and
    `timeout`; `flow` names the connection. UDP has `datagram`. `sender` is the source's address as the target sees it.
    The kinds `listen` and `bind` tell the coordinator that the host has a port of TCP or UDP. `address` goes with
    `port`, if it is a loopback address other than 127.0.0.1.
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
    """The program has read `count` bytes of connection `flow`. To accept the connection counts as one byte."""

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
    """The handler of request `call` returned; `payload` is None when it died."""

    at: int
    call: int
    payload: bytes | None
    error: str = ""


class Save(_Frame):
    """Save `number` was handed to the disk. `snapshot` None keeps the one there is."""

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
"""Each piece of output counts as at least this many bytes. This keeps a step within its limit of effects."""
LONGEST_PATH = 200


class FileChange(_Frame):
    """The host has written `data` into a file that does not survive, at `offset`. With -1 the file is gone."""

    at: int
    path: str
    offset: int
    data: bytes


class DiskChange(_Frame):
    """The host changes or syncs `inode`, one of the files that survive crashes. `path` and `target` are for people.

    `number` is the offset of a `write`, the size of a `resize`, the mode of a `create` or a `stamp`, and pairs a
    `synced` with its `sync`. A `create`, `link`, `rename` or `remove` has `entries`: a directory's inode, a name, and
    whether the name now stands for the file or for nothing. `time_ns` becomes the time of the last change.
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
    """Annotation `number` of this incarnation, counted from 1. With `lasts` it continues until it is ended."""

    at: int
    number: int
    tag: str
    text: str
    lasts: bool = False


class AnnotationEnd(_Frame):
    """Annotation `number` ends now."""

    at: int
    number: int


class Diagnosis(_Frame, tag="Report", omit_defaults=True):  # stored recordings have this tag
    """The host's diagnosis of the code it runs.

    These kinds fail the test: `boot`, `died`, `deadlock`, `spin`, `misuse` and `missing`. On real time there
    are also `process` (a child process died or sent garbage), and `disk` and `lab`, which do not blame the code under
    test. These kinds warn: `rpc-under-lock`, `wait-under-lock`, `foreign-release`, `never-awaited`, `breach`, `error`,
    `native`, and `exit`, which also crashes the host. `threads` answers a `Dump`; its `text` has one thread name per
    line, or says where the overdue call is blocked. `site` is file:line. `detail` is a traceback or a list of threads.
    The other fields are facts for the verdict; see `labrpc.base.code_rules`.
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


class Raced(_Frame):
    """The race detector's new findings. It is the last effect of a step, and no event of the run."""

    at: int
    races: list[Race]


Effect = (
    Call | Answer | Save | Saved | Apply | ControlResult | Output | FileChange | DiskChange
    | Annotation | AnnotationEnd | Diagnosis | Packet | Consumed | Raced
)  # fmt: skip
