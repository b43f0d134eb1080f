"""Writing the results gives the same bytes each time, and changes only raftlab's own files."""

from __future__ import annotations

import os
from pathlib import Path

import msgspec
import pytest

from labrpc.errors import HarnessError, UsageError
from tester.instructor.results.results_folder import MADE, ResultsWriter
from tester.instructor.results.write_results import write
from tests.harness.skips import NotApplicable
from tests.harness.tester.course.made_up import (
    COURSE,
    FAILED,
    a_class,
    a_class_of_one,
)


def _written(folder: Path) -> dict[str, bytes]:
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.slow
def test_the_same_outcomes_give_the_same_bytes(tmp_path: Path) -> None:
    first, again, other_times = a_class(), a_class(), a_class()
    again.taken.reverse()
    for digest, known in again.known.items():
        again.known[digest] = known[::-1]
    for digest, known in other_times.known.items():
        other_times.known[digest] = [msgspec.structs.replace(run, cpu_s=run.cpu_s * 3, attempts=2) for run in known]
    for store, folder in ((first, "a"), (again, "b"), (other_times, "c"), (first, "a")):
        write(store, COURSE, tmp_path / folder)
    written = _written(tmp_path / "a")
    assert len(written) > 100
    assert _written(tmp_path / "b") == written
    assert _written(tmp_path / "c") == written


@pytest.mark.slow
def test_what_is_gone_is_removed_if_it_was_ours(tmp_path: Path) -> None:
    store = a_class(4)
    write(store, COURSE, tmp_path)
    gone = tmp_path / "submissions" / "student-02"
    changed = gone / "report.html"
    changed.write_text("corrected by hand")
    theirs = tmp_path / "submissions" / "student-01" / "remarks.txt"
    theirs.write_text("talked to them")

    del store.taken[1:3]
    write(store, COURSE, tmp_path)

    assert [path.name for path in gone.rglob("*")] == ["report.html"]
    assert changed.read_text() == "corrected by hand"
    assert [path.name for path in theirs.parent.rglob("*")] == ["remarks.txt"]
    assert (tmp_path / "submissions" / "student-00" / "report.html").exists()


def test_a_writing_that_was_killed_leaves_nothing_behind(tmp_path: Path) -> None:
    with pytest.raises(KeyboardInterrupt), ResultsWriter(tmp_path) as tree:
        tree.write("submissions/eve/results.json", b"{}")
        raise KeyboardInterrupt
    with (tmp_path / "made.log").open("a") as log:
        log.write('["submissions/eve/rep')

    write(a_class_of_one(""), COURSE, tmp_path)

    assert not (tmp_path / "submissions" / "eve").exists()
    assert not (tmp_path / "made.log").exists()
    assert not list(tmp_path.rglob(".new-*"))


def test_removal_follows_no_link_out_of_the_results(tmp_path: Path) -> None:
    out, elsewhere = tmp_path / "out", tmp_path / "elsewhere"
    write(a_class_of_one(""), COURSE, out)
    (out / "submissions").rename(elsewhere)
    (out / "submissions").symlink_to(elsewhere)

    with ResultsWriter(out):
        pass

    assert (elsewhere / "ada" / "report.html").exists()
    assert not (out / "class.csv").exists()


def test_a_file_is_whole_or_as_it_was(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with ResultsWriter(tmp_path) as tree:
        tree.write("class.csv", b"old")

    def full_disk(self: Path, target: Path) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(Path, "replace", full_disk)
    with pytest.raises(UsageError, match="No space left"), ResultsWriter(tmp_path) as tree:
        tree.write("class.csv", b"new")
    assert (tmp_path / "class.csv").read_bytes() == b"old"
    assert not list(tmp_path.glob(".new-*"))


@pytest.mark.parametrize("path", ["../x", "/etc/x", "a/../../x", "", "a//b", ".", MADE, "a\\b"])
def test_no_path_leads_out_of_the_results(tmp_path: Path, path: str) -> None:
    with pytest.raises(HarnessError), ResultsWriter(tmp_path / "out") as tree:
        tree.write(path, b"")
    assert not (tmp_path / "x").exists()


def test_an_artefact_with_a_path_for_a_name_is_refused(tmp_path: Path) -> None:
    store = a_class_of_one("no leader")
    failed = next(run for run in store.outcomes(store.taken[0].digest) if run.status is FAILED)
    store.kept[failed.job] = {"../../../x.html": b""}
    with pytest.raises(HarnessError, match="not a valid name for a file"):
        write(store, COURSE, tmp_path)


@pytest.mark.skipif(os.geteuid() == 0, reason=NotApplicable("root may write anywhere"))
def test_a_folder_that_cannot_be_written_is_the_users_mistake(tmp_path: Path) -> None:
    tmp_path.chmod(0o500)
    with pytest.raises(UsageError, match="cannot write results"):
        write(a_class_of_one(""), COURSE, tmp_path / "out")


def test_a_file_in_the_way_is_the_users_mistake(tmp_path: Path) -> None:
    (tmp_path / "out").write_text("")
    with pytest.raises(UsageError, match="cannot write results"):
        write(a_class_of_one(""), COURSE, tmp_path / "out")
