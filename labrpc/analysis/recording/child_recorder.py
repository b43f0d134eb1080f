"""Records a run without executing its code in this process, as `--servers processes` and the sandbox require.

    coordinator --> ChildRecorder --orders--> child.py --steps, and at the end the recording--> ChildRecorder

A `Recorder` follows objects from host to host, so one child holds all hosts. The test, the seed, the network and the
judge stay here. The hosts could share memory in that child, so such a run must never decide points. Its recording is
used only if its journal, which is hashed here, equals that of the run which it repeats.
"""

from __future__ import annotations

import itertools
from typing import Any

import msgspec

from labrpc.analysis.recording import child, transfer
from labrpc.analysis.recording.grpc_origins import is_socket_data
from labrpc.analysis.recording.host import Recorder
from labrpc.base.verdict import Verdict
from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import CodeFault
from labrpc.storage.persister import Contents
from labrpc.virtual.processes import ChildProcess, ProcessMachines, encoded
from labrpc.virtual.step_machine import Step, StepFrame
from labrpc.virtual.untrusted_child import Claims, harmless
from labrpc.wire import frames
from labrpc.wire.journal import Stopped

_encode = msgspec.msgpack.Encoder().encode
_decode_answer = msgspec.msgpack.Decoder(tuple[Step, float]).decode
_LONGEST_CAUSE = 200


class ChildRecorder(Recorder):
    """A `Recorder` that is empty until `close` has fetched the child's recording. If that fails, `loss` says why.

    Args:
        machines: starts the child. Its bounds also limit the size of the recording, which is one frame.
        stretch: the keyword arguments of `Recorder`.
    """

    def __init__(self, machines: ProcessMachines, bundle: CodeBundle, **stretch: Any) -> None:
        super().__init__(bundle, **stretch)
        self._machines = machines
        self._arguments = encoded(bundle), {**stretch, "numbers": list(self._numbers)}
        self._child: ChildProcess | None = None
        self._fault: CodeFault | None = None
        self._orders: list[child.Order] = []
        """The orders that wait for one with an answer."""
        self._host_numbers, self._effect_numbers = itertools.count(), itertools.count()
        self._effects: dict[int, tuple[frames.Effect, int]] = {}
        """By `id`, each effect that has not happened yet, with its number."""
        self._payloads: dict[int, tuple[bytes, int]] = {}
        """By `id`, each encoded message, with the number of its effect."""
        self._hosts_with_disks: set[str] = set()

    def create(self, settings: frames.HostSettings) -> _HostInChild:
        if self._child is None:
            self._child = ChildProcess(
                self._machines, settings, "recording", encoded(self.bundle), self._arguments, title="the recorder"
            )
        if settings.incarnation:
            self._hosts_with_disks.add(settings.name)
        self.order(child.Create(settings))
        return _HostInChild(self, next(self._host_numbers), settings, self._machines.claims_for(settings))

    def order(self, order: child.Order) -> None:
        self._orders.append(order)

    def collect_garbage(self) -> None:
        if self._orders[-1:] != [child.Collect()]:  # the clock asks each host, but one collection serves them all
            self.order(child.Collect())

    def begin_effect(self, effect: frames.Effect) -> None:
        self.order(child.BeginEffect(self._effects[id(effect)][1]))

    def end_effect(self, effect: frames.Effect, host: str, request: int) -> None:
        self.order(child.EndEffect(self._effects.pop(id(effect))[1], host, request))

    def note_event(self, event: object) -> None:
        self._count_event()
        content = event if isinstance(event, Stopped) or is_socket_data(event) else None
        self.order(child.NoteEvent(self.run_time(), content))

    def take_step(self, host: _HostInChild, frame: StepFrame) -> Step:
        assert self._child is not None
        if self._fault is not None:  # the judge goes on if only its throwaway server has failed
            raise self._fault
        host.claims.hear(frame.inbox)
        disk_owners = self._disk_owners(frame.inbox) if host.is_throwaway else None
        self.order(child.TakeStep(host.number, self.run_time(), frame, self._senders(frame.inbox), disk_owners))
        try:
            step, self.child_cpu_s = self._child.ask(self._taken_orders(), _decode_answer)
            self._child.check(host.claims, frame, step)
        except CodeFault as fault:
            self._fault = fault
            self.loss = f"did not finish ({Verdict.of(fault).text})"
            raise
        for effect in step.effects:
            number = next(self._effect_numbers)
            self._effects[id(effect)] = effect, number
            if isinstance(effect, frames.Call | frames.Answer) and effect.payload:
                self._payloads[id(effect.payload)] = effect.payload, number
        return step

    def _senders(self, inbox: list[frames.InboxItem]) -> dict[int, int]:
        sent = (self._payloads.get(id(getattr(item, "payload", None))) for item in inbox)
        return {position: found[1] for position, found in enumerate(sent) if found}

    def _disk_owners(self, inbox: list[frames.InboxItem]) -> list[str] | None:
        boot = next((item for item in inbox if type(item) is frames.Boot), None)
        if boot is None:
            return None
        disk = Contents(boot.raft_state, boot.snapshot)
        return [host for host in sorted(self._hosts_with_disks) if self.observations.is_durable(host, disk)]

    def _taken_orders(self) -> bytes:
        orders, self._orders = self._orders, []
        return _encode(orders)

    def close(self) -> None:
        super().close()
        process, self._child = self._child, None
        try:
            if process is not None and self.digest and not self.loss:  # otherwise nobody will read the recording
                self._fetch(process)
        finally:
            if process is not None:
                process.end()
            self._machines.close()

    def _fetch(self, process: ChildProcess) -> None:
        self.order(child.Export())
        try:
            transfer.fill(self, process.exchange(self._taken_orders()))
        except Exception as error:  # hostile data can cause any exception
            cause = Verdict.of(error).text if isinstance(error, CodeFault) else repr(error)
            self.loss = f"left no usable recording ({harmless(cause, _LONGEST_CAUSE)})"


class _HostInChild:
    """One host of the child, as the coordinator sees it; see `StepMachine`."""

    def __init__(self, recorder: ChildRecorder, number: int, settings: frames.HostSettings, claims: Claims) -> None:
        self._recorder = recorder
        self.number = number
        self.claims = claims
        self.is_throwaway = settings.incarnation == 0
        self.interrupted = False
        self._has_ended = False

    def step(self, now: int, limit: int, inbox: list[frames.InboxItem]) -> Step:
        return self._recorder.take_step(self, StepFrame(now, limit, inbox))

    def collect(self) -> None:
        self._recorder.collect_garbage()

    def end(self) -> None:
        if not self._has_ended:
            self._has_ended = True
            self._recorder.order(child.End(self.number))
