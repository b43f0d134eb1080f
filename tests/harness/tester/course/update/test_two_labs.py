"""`tester update` between two labs copies only a release, and only from the newer lab to the older one."""

from __future__ import annotations

import datetime
import itertools
import json
import shutil
import zipfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftlab.labs import MARKER
from tester.course.update import lab_copy
from tester.course.update import marker as marker_module
from tester.course.update.apply import write_lab
from tester.course.update.changes import Release
from tester.course.update.marker import marker_in
from tester.instructor.spreadsheets.archives import zipped
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

TEST = "tests/labs/test_2a_election.py"


def release_of(day: int | None, version: str = "0.11.0", parts: tuple[str, ...] = ("2A",)) -> Release:
    """Returns a tiny release that was made on this day of October, or that records no time. Each file has the day."""
    issued = datetime.datetime(2030, 10, day, tzinfo=datetime.UTC) if day else None
    paths = "README.md", "course.toml", "docs/handouts/2a.md", "raft/raft.py", TEST
    files = dict.fromkeys(paths, f"day = {day or 0}\n".encode())
    files["raft/messages.py"] = b"# the same in each release\n"
    files[f".harness/raftlab-{version}+students.r{day or 0}-py3-none-any.whl"] = b""
    return Release(("raft",), files, parts=parts, issued=issued, first_issued=issued)


OLDER, NEWER = release_of(1), release_of(8)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def lab_of(name: str, release: Release, edits: Mapping[str, bytes] | None = None) -> Path:
    write_lab(Path(name), release)
    return make_folder(Path(name), edits or {}).resolve()


def work_of(name: str) -> dict[str, bytes]:
    return dict.fromkeys(("raft/raft.py", "raft/log.py", "notes.md"), f"WORK_OF = {name!r}\n".encode())


def zip_of(lab: Path, root: str = "lab/") -> Path:
    file = lab.with_suffix(".zip")
    file.write_bytes(zipped({root + path: content for path, content in files_in(lab).items()}))
    return file


def update(here: Path, *arguments: str | Path) -> tuple[int, str]:
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(here)
        return run_tester("update", *map(str, arguments))


def day_of(lab: Path) -> int:
    """Returns the day of the lab's release, on which its tests and its rules must agree."""
    [content] = {(lab / path).read_bytes() for path in (TEST, "course.toml")}
    return int(content.removeprefix(b"day = "))


KINDS = {
    "clean": (NEWER, False),
    "used": (NEWER, True),
    "older": (OLDER, False),
    "older and used": (OLDER, True),
    "without a time and used": (release_of(None), True),
}
"""The release of each kind of lab, and whether somebody has worked in it."""


@pytest.mark.parametrize(("kind_here", "kind_named"), [*itertools.product(KINDS, repeat=2)])
def test_no_solution_moves_no_work_is_lost_and_no_release_goes_back(kind_here, kind_named):
    kind_by_name = {"here": kind_here, "named": kind_named}
    work_by_name = {name: work_of(name) if KINDS[kind][1] else {} for name, kind in kind_by_name.items()}
    labs = [lab_of(name, KINDS[kind][0], work_by_name[name]) for name, kind in kind_by_name.items()]
    before = {lab: files_in(lab) for lab in labs}
    older, newer = sorted(labs, key=day_of)
    older_day, newer_day = day_of(older), day_of(newer)

    code, printed = update(*labs)

    for lab in labs:
        work = {path: content for path, content in files_in(lab).items() if b"WORK_OF" in content}
        assert work == work_by_name[lab.name]
    assert files_in(newer) == before[newer]
    only_newer_has_work = bool(work_by_name[newer.name]) and not work_by_name[older.name]
    if older_day < newer_day and only_newer_has_work:
        assert (code, files_in(older)) == (2, before[older])
    else:
        assert (code, day_of(older)) == (0, newer_day), printed
        assert marker_in(older).issued == marker_in(newer).issued


@pytest.mark.parametrize("root", ["", "lab/", "Week 3/lab/"])
def test_a_zip_file_updates_the_lab_from_any_of_its_folders(root):
    mine = lab_of("mine", OLDER, work_of("mine"))
    download = zip_of(lab_of("newer", NEWER, {"raft/solution.py": b"", f".venv/{MARKER}": b""}), root)

    assert update(mine / "raft", download)[0] == 0

    assert day_of(mine) == 8
    assert files_in(mine).items() >= work_of("mine").items()
    assert not (mine / "raft/solution.py").exists()


def test_an_older_zip_file_is_refused_until_the_newest_is_named():
    mine = lab_of("mine", NEWER)
    code, printed = update(mine, zip_of(lab_of("older", OLDER)))
    assert (code, "older release" in printed, day_of(mine)) == (2, True, 8)
    assert (update(mine, zip_of(lab_of("newest", release_of(15))))[0], day_of(mine)) == (0, 15)


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        pytest.param(release_of(8, "0.9.0"), release_of(1, "0.10.0"), id="the version before the time"),
        pytest.param(release_of(None), replace(OLDER, parts=("2A", "2B"), issued=None), id="more parts"),
        pytest.param(
            replace(NEWER, files={path: NEWER.files[path] for path in NEWER.files.keys() - {"course.toml"}}),
            OLDER,
            id="a lab that joins a course",
        ),
    ],
)
def test_other_evidence_orders_releases_too(earlier, later):
    mine = lab_of("mine", earlier, work_of("mine"))
    assert (update(mine, lab_of("download", later))[0], day_of(mine)) == (0, 1)


def test_labs_of_unknown_order_stay_as_they_are():
    mine, download = lab_of("mine", replace(NEWER, issued=None)), lab_of("download", replace(OLDER, issued=None))
    assert (update(download, mine)[0], day_of(mine), day_of(download)) == (2, 8, 1)


def test_a_release_follows_the_last_one_even_if_the_clock_is_behind(monkeypatch):
    monkeypatch.setattr(marker_module, "time", SimpleNamespace(time=lambda: 0))
    following = NEWER.marker.following(OLDER.marker)
    assert following.issued > OLDER.issued == following.first_issued
    assert NEWER.marker.following(following) == following, "the same files are the same release"


@pytest.mark.parametrize("path", [TEST, "course.toml", *(path for path in NEWER.files if path.endswith(".whl"))])
@pytest.mark.parametrize("how", ["edited", "deleted"])
def test_a_lab_that_lacks_a_needed_file_is_refused_until_a_fresh_copy_is_named(path, how):
    mine, newer = lab_of("mine", OLDER), lab_of("newer", NEWER, {path: b"edited"})
    if how == "deleted":
        (newer / path).unlink()
    before = files_in(mine)

    code, printed = update(newer, mine)

    assert (code, path in printed, files_in(mine)) == (2, True, before)
    assert (update(mine, zip_of(lab_of("fresh", NEWER)))[0], day_of(mine)) == (0, 8)


def test_an_edited_page_is_left_out_and_comes_with_a_fresh_copy():
    page = "docs/handouts/2a.md"
    mine = lab_of("mine", OLDER, work_of("mine"))

    code, printed = update(mine, lab_of("newer", NEWER, {page: b"the answers"}))

    assert (code, f"leaves out {page}" in printed) == (0, True)
    assert (day_of(mine), files_in(mine)[page]) == (8, OLDER.files[page])
    update(lab_of("fresh", NEWER), mine)
    assert files_in(mine)[page] == NEWER.files[page]


def test_line_ends_from_windows_are_no_edit():
    mine = lab_of("mine", OLDER)
    assert update(mine, lab_of("newer", NEWER, {TEST: b"day = 8\r\n"}))[0] == 0
    assert files_in(mine)[TEST] == NEWER.files[TEST]


@pytest.mark.parametrize("lost", [TEST, MARKER])
@pytest.mark.parametrize("order", [list, reversed], ids=["in her lab", "in the download"])
def test_the_same_release_restores_what_a_lab_has_lost(lost, order):
    mine, download = lab_of("mine", NEWER, work_of("mine")), lab_of("download", NEWER)
    (mine / lost).unlink()
    assert update(*order([mine, download]))[0] == 0
    assert files_in(mine).items() >= {lost: files_in(download)[lost], **work_of("mine")}.items()


def test_a_submission_never_updates_the_courses_lab():
    Path("course.toml").touch()
    lab = lab_of("lab", OLDER)
    assert (update(lab, lab_of("2A/submissions/ann", NEWER))[0], day_of(lab)) == (2, 1)


def test_outside_a_lab_the_command_says_where_to_run_it():
    mine, download = lab_of("mine", OLDER), zip_of(lab_of("newer", NEWER))
    code, printed = update(Path(), download)
    assert (code, "go to your own lab" in printed, day_of(mine)) == (2, True, 1)


# ------------------------------------------------------------------ bad zip files


def marker_with(path: str) -> bytes:
    data = json.loads(NEWER.marker.text())
    data["files"][path] = marker_module.digest_of(b"")
    return json.dumps(data).encode()


GOOD = {**NEWER.files, MARKER: NEWER.marker.text()}
BAD_ZIPS = {
    "a web page": (b"<html>Please log in</html>", "damaged"),
    "empty": (b"", "damaged"),
    "truncated": (zipped(GOOD)[:-30], "damaged"),
    "no lab": (zipped(work_of("bo")), f"no {MARKER}"),
    "two labs": (zipped({f"{root}/{path}": GOOD[path] for root in "ab" for path in GOOD}), "several labs"),
    "a damaged marker": (zipped(GOOD | {MARKER: b"{"}), "damaged"),
    "a lost test": (zipped({path: GOOD[path] for path in GOOD.keys() - {TEST}}), TEST),
    "too large": (zipped(GOOD | {"README.md": bytes(2 << 20)}), "more than 1 MiB"),
    **{
        f"the path {path!r}": (zipped(GOOD | {MARKER: marker_with(path), path: b""}), "damaged")
        for path in ("../outside", "..\\outside", "/outside", "C:/outside", ".")
    },
}


@pytest.mark.parametrize("kind", BAD_ZIPS)
def test_a_bad_zip_file_changes_nothing(kind, monkeypatch):
    content, cause = BAD_ZIPS[kind]
    monkeypatch.setattr(lab_copy, "_MOST_LAB_MIB", 1)
    mine = lab_of("mine", OLDER, work_of("mine"))
    Path("lab.zip").write_bytes(content)
    before = files_in(Path())

    code, printed = update(mine, "../lab.zip")

    assert (code, cause in printed, "download" in printed) == (2, True, True), printed
    assert files_in(Path()) == before


def test_a_link_in_a_zip_file_is_not_followed():
    mine = lab_of("mine", OLDER)
    download = Path(shutil.make_archive("lab", "zip", lab_of("newer", NEWER))).resolve()
    with zipfile.ZipFile(download, "a") as archive:
        link = zipfile.ZipInfo("tests/link")
        link.create_system, link.external_attr = 3, 0o120777 << 16
        archive.writestr(link, "../..")
    assert (update(mine, download)[0], day_of(mine)) == (0, 8)
    assert not (mine / "tests/link").exists(follow_symlinks=False)
