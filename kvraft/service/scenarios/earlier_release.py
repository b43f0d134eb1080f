"""Runs a node of an earlier release, for `--upgrade-from`.

Only what the manual shows stays the same between releases. So the node is started by `kvraft serve`, and its reports
are made from its answers to `Status` requests. Faults of its disk, clock and processor cannot be injected.
"""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from kvraft.service.client import Client, Unavailable
from labrpc.errors import UsageError

REPORT_SECONDS = 0.1


def check_release(folder: Path) -> None:
    """Raises UsageError unless `python -m kvraft` in `folder` runs a release of the service."""
    if not (folder / "kvraft" / "__main__.py").is_file():
        raise UsageError(f"{folder} holds no release; name a checkout, or a pip install --target folder")


def serve_command(config: Mapping[str, Any]) -> list[str]:
    """Returns the command for an initial member. `config` holds the settings that `faulty_node` would get."""
    shortest, longest = config["election"]
    # With --attached, the node ends even if the driver is killed.
    command = [sys.executable, "-m", "kvraft", "serve", "--attached", "--peers", ",".join(config["peers"])]
    command += ["--election", f"{shortest}-{longest}"]
    for name in ("id", "listen", "data", "cluster", "heartbeat", "reads", "snapshot_bytes", "metrics_port"):
        command += [f"--{name.replace('_', '-')}", str(config[name])]
    for peer, address in config["dial"].items():
        command += ["--dial", f"{peer}={address}"]
    return command


def reports_of(process: subprocess.Popen[bytes], address: str) -> Iterator[dict[str, Any]]:
    """Yields reports like those of `faulty_node` about the node at `address`, until its `process` has ended."""
    with Client([address]) as client:
        while process.poll() is None:
            try:
                status = client.status(address)
            except Unavailable:  # it is starting or stopping
                pass
            else:
                yield {
                    "role": status.role,
                    "term": status.term,
                    "commit": status.commit_index,
                    "applied": status.applied_index,
                    "snapshot": status.snapshot_index,
                    "operations": status.writes + status.reads,
                }
            time.sleep(REPORT_SECONDS)
