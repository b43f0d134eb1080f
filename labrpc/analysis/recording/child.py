"""The main loop of the child process of a `ChildRecorder`. It holds all hosts of a cluster, and their `Recorder`.

Each request is a list of orders. Only its last order, a `TakeStep` or an `Export`, has an answer.
"""

from __future__ import annotations

import gc
import itertools
import socket
import time
from typing import Any

import msgspec

from labrpc.analysis.races.detector import Detector
from labrpc.analysis.recording import transfer
from labrpc.analysis.recording.host import Recorder
from labrpc.compiler.bundle import CodeBundle
from labrpc.hosts.host_base import HostBase
from labrpc.virtual import recursion_limit
from labrpc.virtual.step_machine import Step, StepFrame, StepMachine
from labrpc.wire import frames
from labrpc.wire.journal import Sent, Stopped
from labrpc.wire.socket_messages import receive, send


class _Order(msgspec.Struct, array_like=True, tag=True):
    """Orders name hosts and effects by number. Both processes count them from 0, in the order of their creation."""


class Create(_Order):
    settings: frames.HostSettings


class TakeStep(_Order):
    """Its answer is the `Step`, and the CPU time that the child has used so far.

    Attributes:
        senders: for each position in the inbox whose payload a host has sent, the number of that effect.
        disk_owners: if the step boots one of the judge's throwaway servers, the hosts whose durable disk it gets.
    """

    host: int
    run_time: int
    frame: StepFrame
    senders: dict[int, int]
    disk_owners: list[str] | None


class BeginEffect(_Order):
    effect: int


class EndEffect(_Order):
    effect: int
    host: str
    request: int


class NoteEvent(_Order):
    """`event` is None unless the recorder reads its content."""

    run_time: int
    event: Stopped | Sent | None


class End(_Order):
    host: int


class Collect(_Order):
    pass


class Export(_Order):
    pass


Order = Create | TakeStep | BeginEffect | EndEffect | NoteEvent | End | Collect | Export

_encode = msgspec.msgpack.Encoder().encode
_decode_orders = msgspec.msgpack.Decoder(list[Order]).decode
_LEVELS_TO_STEP = 2
"""The number of stack frames between `serve` and `StepMachine.step`."""


def serve(
    connection: socket.socket, _: frames.HostSettings, recorded: CodeBundle, plain: bytes, stretch: dict[str, Any]
) -> None:
    """Obeys the orders on `connection` until it closes. `stretch` has the keyword arguments of the `Recorder`."""
    HostBase.has_terminal = False
    cluster = _Cluster(Recorder(CodeBundle.from_bytes(plain, Detector), recorded=recorded, **stretch))
    recursion_limit.allow(_LEVELS_TO_STEP)
    while (data := receive(connection)) is not None:
        for order in _decode_orders(data):
            if (answer := cluster.obey(order)) is not None:
                send(connection, answer)


class _Cluster:
    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder
        self._hosts: dict[int, StepMachine] = {}
        self._effects: dict[int, frames.Effect] = {}
        self._payloads: dict[int, bytes] = {}
        """The payloads whose origin the recorder knows, by the number of their effect."""
        self._host_numbers, self._effect_numbers = itertools.count(), itertools.count()
        self._run_time = 0
        self._disk_owners: list[str] = []
        recorder.run_time = lambda: self._run_time
        recorder.observations.is_durable = lambda host, contents: host in self._disk_owners

    def obey(self, order: Order) -> bytes | None:
        recorder = self._recorder
        match order:
            case NoteEvent(run_time, event):
                self._run_time = run_time
                recorder.note_event(event)
            case BeginEffect(effect):
                recorder.begin_effect(self._effects[effect])
            case EndEffect(effect, host, request):
                recorder.end_effect(self._effects.pop(effect), host, request)
            case TakeStep():
                return _encode((self._take_step(order), time.process_time()))
            case Create(settings):
                self._hosts[next(self._host_numbers)] = recorder.create(settings)
            case End(number):
                self._hosts.pop(number).end()
            case Collect():
                gc.collect()
            case Export():
                return transfer.export(recorder)
        return None

    def _take_step(self, order: TakeStep) -> Step:
        self._run_time = order.run_time
        if order.disk_owners is not None:
            self._disk_owners = order.disk_owners
        inbox: list[Any] = order.frame.inbox
        for position, sender in order.senders.items():
            if sender in self._payloads:  # the recorder knows a message by the identity of its bytes
                inbox[position].payload = self._payloads[sender]

        step = self._hosts[order.host].step(order.frame.now, order.frame.limit, inbox)

        for effect in step.effects:
            number = next(self._effect_numbers)
            self._effects[number] = effect
            if known := self._recorder.payloads.get(id(getattr(effect, "payload", None))):
                self._payloads[number] = known[0]
        return step
