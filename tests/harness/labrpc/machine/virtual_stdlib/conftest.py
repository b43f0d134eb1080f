"""The fixture `run`: runs a few lines of server code on one host and returns what it printed and reported.

run("raft/__init__.py's text") --Host--> Outcome(lines, reports)
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock

import msgspec
import pytest

from labrpc.compiler.bundle import CodeBundle, _output_only
from labrpc.virtual.host import Host
from labrpc.wire.frames import Diagnosis, HostSettings, InboxItem, Output, SetClock

SECOND = 1_000_000_000
QUANTUM_NS = 10_000_000


class Outcome(NamedTuple):
    """What a host did until it was idle."""

    host: Host
    outputs: list[Output]
    reports: list[Diagnosis]

    @property
    def lines(self) -> list[str]:
        return [output.text for output in self.outputs]

    @property
    def kinds(self) -> list[str]:
        return [report.kind for report in self.reports]


Run = Callable[..., Outcome]


@pytest.fixture
def run(tmp_path: Path) -> Iterator[Run]:
    """A function that runs server code on a host until the host is idle, or until virtual time `until` in ns.

    `source` becomes raft/__init__.py, and `files` are further files by path. `more` are fields of `HostSettings`.
    """
    bundles: dict[str, CodeBundle] = {}
    hosts: list[Host] = []

    def run(
        source: str,
        files: Mapping[str, str] | None = None,
        *,
        name: str = "server-0",
        seed: int = 1,
        mean_gap: int = 0,
        clock: SetClock | None = None,
        until: int = 3600 * SECOND,
        expects_reports: bool = False,
        **more: Any,
    ) -> Outcome:
        texts = {"raft/__init__.py": source, **(files or {})}
        if repr(texts) not in bundles:
            root = tmp_path / str(len(bundles))
            for path, text in texts.items():
                (root / path).parent.mkdir(parents=True, exist_ok=True)
                (root / path).write_text(textwrap.dedent(text))
            # These programs print their results, so their state must take time, as that of a user's project does.
            with mock.patch("labrpc.compiler.bundle._output_only", lambda program, *_: _output_only(program, True)):
                bundles[repr(texts)] = CodeBundle.build(root, {})
        settings = HostSettings(name, 1, seed.to_bytes(16, "big"), name, [], mean_gap, 1_000_000, 0, 1 << 20)
        host = Host(msgspec.structs.replace(settings, **more), bundles[repr(texts)])
        hosts.append(host)
        host.spawn("main", host.loader.import_module, "raft")
        inbox: list[InboxItem] = [clock] if clock is not None else []
        outcome = Outcome(host, [], [])
        now: int | None = 0
        while now is not None and now < until:
            step = host.step(now, QUANTUM_NS, inbox)
            outcome.outputs.extend(effect for effect in step.effects if isinstance(effect, Output))
            outcome.reports.extend(effect for effect in step.effects if isinstance(effect, Diagnosis))
            now, inbox = step.wake, []
        if not expects_reports:
            assert not outcome.reports, outcome.reports[0].text + "\n" + outcome.reports[0].detail
        return outcome

    yield run
    for host in hosts:
        host.end()
