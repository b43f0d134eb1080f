"""The number of runs at the same time, by the limits of the container that this process is in."""

from __future__ import annotations

from pathlib import Path

import pytest

from tester.engine.worker_count import RUN_BYTES, cpu_count, worker_count

GIB = 1 << 30
OLDER = "4:memory:/docker/0a1b\n2:cpu,cpuacct:/docker/0a1b\n1:name=systemd:/docker/0a1b\n"


@pytest.fixture(autouse=True)
def large_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """64 CPUs and 256 GiB."""
    pages = {"SC_PHYS_PAGES": 256 * GIB >> 12, "SC_PAGE_SIZE": 1 << 12}
    monkeypatch.setattr("os.sched_getaffinity", lambda _: set(range(64)), raising=False)
    monkeypatch.setattr("os.sysconf", pages.__getitem__)


def groups(folder: Path, own: str, files: dict[str, str]) -> tuple[Path, Path]:
    """A folder like /sys/fs/cgroup with `files`, and a file like /proc/self/cgroup."""
    for name, text in files.items():
        path = folder / "groups" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    (folder / "own").write_text(own)
    return folder / "groups", folder / "own"


@pytest.mark.parametrize(
    ("own", "files", "cpus"),
    [
        ("0::/\n", {}, 64),
        ("0::/\n", {"cpu.max": "max 100000\n"}, 64),
        ("0::/\n", {"cpu.max": "150000 100000\n"}, 2),
        ("0::/\n", {"cpu.max": "50000 100000\n"}, 1),
        ("0::/a/b\n", {"a/cpu.max": "300000 100000\n", "a/b/cpu.max": "max 100000\n"}, 3),
        (OLDER, {"cpu/cpu.cfs_quota_us": "300000\n", "cpu/cpu.cfs_period_us": "100000\n"}, 3),
        (OLDER, {"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, 64),
    ],
    ids=["no limit", "max", "one and a half", "half", "of a group above", "older", "older without a limit"],
)
def test_a_container_may_have_fewer_cpus_than_its_machine(
    tmp_path: Path, own: str, files: dict[str, str], cpus: int
) -> None:
    place = groups(tmp_path, own, files)
    assert (cpu_count(*place), worker_count(*place)) == (cpus, cpus)


@pytest.mark.parametrize(
    ("own", "files", "workers"),
    [
        ("0::/\n", {"memory.max": "max\n"}, 64),
        ("0::/\n", {"memory.max": f"{8 * RUN_BYTES + 1}\n"}, 8),
        ("0::/\n", {"memory.max": f"{RUN_BYTES // 2}\n"}, 1),
        (OLDER, {"memory/memory.limit_in_bytes": f"{768 << 20}\n"}, 1),
        (OLDER, {"memory/memory.limit_in_bytes": "9223372036854771712\n"}, 64),
    ],
    ids=["no limit", "eight runs", "half a run", "older", "older without a limit"],
)
def test_there_are_no_more_runs_at_once_than_fit_into_memory(
    tmp_path: Path, own: str, files: dict[str, str], workers: int
) -> None:
    assert worker_count(*groups(tmp_path, own, files)) == workers


def test_without_control_groups_the_machine_counts(tmp_path: Path) -> None:
    assert worker_count(tmp_path, tmp_path / "none") == 64


@pytest.mark.parametrize(("limit", "workers"), [("max", 1), (768 << 20, 1), (3 << 30, 6)])
def test_the_assumed_memory_counts_only_without_a_visible_limit(tmp_path, limit, workers):
    assert worker_count(*groups(tmp_path, "0::/\n", {"memory.max": f"{limit}\n"}), assumed_bytes=768 << 20) == workers
