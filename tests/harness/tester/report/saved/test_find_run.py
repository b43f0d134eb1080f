"""How commands find the run that a user names, and how they report a damaged journal."""

from __future__ import annotations

import io
import os
from pathlib import Path

import msgspec
import pytest
from rich.console import Console
from typer.testing import CliRunner, Result

from labrpc.errors import UsageError
from labrpc.wire.journal import Booted, Journal, Saved
from tester.cli import app
from tester.report.saved.find_run import KeptRun, find_run, hosts_named, load
from tester.report.saved.folder import FOLDER, Failure
from tests.harness.journals import journal_of, written
from tests.harness.verdicts import golden_error

EVENTS = [Booted(0, "0", 1, 0, 0), Saved(5, "0", 1), Saved(6, "0", 2)]


def write_journal(path: Path, cut: int = 0) -> Path:
    path.write_bytes(written(journal_of(EVENTS))[: -cut or None])
    return path


def keep(root: Path, test: str, seed: int, at: int) -> Path:
    folder = root / FOLDER / f"{test}-seed-{seed}"
    folder.mkdir(parents=True)
    write_journal(folder / "run.journal")
    failure = Failure(test=test, seed=seed, text="it broke", virtual_seconds=1, journal_hash="", replay="")
    (folder / "failure.json").write_bytes(msgspec.json.encode(failure))
    os.utime(folder / "failure.json", (at, at))
    return folder


def loaded(path: Path) -> tuple[Journal, str]:
    out = io.StringIO()
    return load(KeptRun(path), Console(file=out, width=1000)), out.getvalue()


# ------------------------------------------------------------------ find_run


@pytest.mark.parametrize(
    ("name", "host"),
    [("2", "2"), ("server 2", "2"), ("c1", "c1"), ("clerk 1", "c1"), ("client 1", "c1"), ("client c1", "c1")],
)
def test_a_host_is_found_by_every_name_that_reports_give_it(name, host):
    assert hosts_named([name], ["0", "1", "2", "c0", "c1"]) == [host]


@pytest.mark.parametrize("name", ["3", "c2", "clerk 2", "two", "", "1c", "server c"])
def test_an_unknown_host_is_told_with_those_that_there_are(name):
    with pytest.raises(UsageError, match=f"the run has no server '{name}'; it has 0, 1, c0"):
        hosts_named(["1", name], ["0", "1", "c0"])


def test_without_a_name_the_latest_failure_is_found(tmp_path):
    keep(tmp_path, "test_x", 1, at=1)
    latest = keep(tmp_path, "test_y", 2, at=3)
    keep(tmp_path, "test_z", 3, at=2)
    run = find_run(None, tmp_path)
    assert (run.folder, run.journal) == (latest, latest / "run.journal")
    assert run.failure is not None
    assert (run.failure.test, run.failure.seed, run.title) == ("test_y", 2, "test_y, seed 2")


@pytest.mark.parametrize("name", ["test_x-seed-1", "{folder}", "{folder}/run.journal"])
def test_a_failure_is_found_by_its_name_its_folder_and_its_journal(tmp_path, name):
    folder = keep(tmp_path, "test_x", 1, at=1)
    keep(tmp_path, "test_y", 2, at=2)
    run = find_run(name.format(folder=folder), tmp_path)
    assert run.journal == folder / "run.journal"
    assert run.title == "test_x, seed 1"


def test_the_name_of_a_test_finds_its_latest_failure(tmp_path):
    keep(tmp_path, "test_x", 1, at=1)
    latest = keep(tmp_path, "test_x", 2, at=3)
    keep(tmp_path, "test_y", 3, at=4)
    assert find_run("test_x", tmp_path).folder == latest


def test_a_seed_selects_among_the_failures_of_a_test(tmp_path):
    folders = [keep(tmp_path, "test_x", seed, at=seed) for seed in (1, 2)]

    def export(*arguments: str) -> Result:
        return CliRunner().invoke(app, ["export", "--root", str(tmp_path), *arguments])

    assert export("test_x", "--seed", "0x1").exit_code == 0
    assert [(folder / "run.jsonl").exists() for folder in folders] == [True, False]
    other = export("test_x", "--seed", "3")
    assert "there is no run 'test_x-seed-3'" in str(other.exception)
    nameless = export("--seed", "1")
    assert isinstance(nameless.exception, UsageError)
    assert "--seed needs a test" in str(nameless.exception)


@pytest.mark.parametrize("command", ["timeline", "logs"])
@pytest.mark.parametrize("option", ["--from", "--to"])
@pytest.mark.parametrize("time", ["inf", "nan"])
def test_a_time_that_is_not_finite_is_refused(tmp_path, command, option, time):
    keep(tmp_path, "test_x", 1, at=1)
    result = CliRunner().invoke(app, [command, "--root", str(tmp_path), option, time])
    assert isinstance(result.exception, UsageError)
    assert f"{time} is not a time" in str(result.exception)


def test_a_journal_is_found_by_its_path(tmp_path):
    path = write_journal(tmp_path / "some.journal")
    run = find_run(str(path), tmp_path)
    assert (run.journal, run.failure, run.title) == (path, None, "some.journal")


def test_another_journal_in_a_failures_folder_is_not_that_failure(tmp_path):
    folder = keep(tmp_path, "test_x", 1, at=1)
    assert find_run(str(write_journal(folder / "other.journal")), tmp_path).failure is None


def test_a_run_is_found_although_its_failure_json_is_damaged(tmp_path):
    folder = keep(tmp_path, "test_x", 1, at=1)
    (folder / "failure.json").write_bytes(b"\xff{")
    run = find_run("test_x-seed-1", tmp_path)
    assert (run.failure, run.title) == (None, "run.journal")


def test_if_no_run_is_kept_the_error_says_what_to_do(tmp_path):
    with golden_error():
        find_run(None, tmp_path)
    with golden_error():
        find_run("x", tmp_path)


def test_the_error_for_an_unknown_run_lists_the_known_ones(tmp_path):
    for seed in range(7):
        keep(tmp_path, "test_x", seed, at=seed)
    with pytest.raises(
        UsageError, match=r"there is no run 'test_x-seed-9': .*runs saved in .* are test_x-seed-6, .* and 2 more$"
    ):
        find_run("test_x-seed-9", tmp_path)


@pytest.mark.parametrize("name", [None, "test_x-seed-1", "{folder}"])
def test_a_folder_without_a_journal_is_an_error(tmp_path, name):
    folder = keep(tmp_path, "test_x", 1, at=1)
    (folder / "run.journal").unlink()
    with pytest.raises(UsageError, match=f"there is no run.journal in {folder}"):
        find_run(name and name.format(folder=folder), tmp_path)


@pytest.mark.parametrize("name", ["", "x" * 5000, "a\0b", "\ud800", "../nothing"], ids=range(5))
def test_an_impossible_name_is_an_error(tmp_path, monkeypatch, name):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(UsageError):
        find_run(name, tmp_path)


# ------------------------------------------------------------------ load


def test_a_sound_journal_is_read_without_a_warning(tmp_path):
    journal, said = loaded(write_journal(tmp_path / "a"))
    assert (list(journal), journal.cut_short, said) == (EVENTS, False, "")


def test_a_truncated_journal_gives_its_whole_events_and_a_warning(tmp_path):
    path = write_journal(tmp_path / "a", cut=10)
    journal, said = loaded(path)
    assert (list(journal), journal.cut_short) == (EVENTS[:2], True)
    assert said == f"{path} is truncated: using the 2 events that are intact\n"


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"raftlab-journal 7\n", "format version 7; this raftlab reads up to version 1: update it"),
        (b"hello\n", "not a journal: it begins with b'hello"),
        (b"raftlab-journal 1\n\0\0\0\1x", "no journal event after 0 events"),
    ],
    ids=["newer", "another file", "damaged"],
)
def test_the_error_for_an_unreadable_journal_names_the_file(tmp_path, data, message):
    path = tmp_path / "a.journal"
    path.write_bytes(data)
    with pytest.raises(UsageError, match=message) as caught:
        loaded(path)
    assert str(path) in str(caught.value)


def test_a_missing_journal_is_an_error(tmp_path):
    with pytest.raises(UsageError, match=r"cannot read .*gone: No such file or directory"):
        loaded(tmp_path / "gone")
