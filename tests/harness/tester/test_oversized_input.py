"""A small file that would take gigabytes is read within a limit, or is refused with a sentence."""

from __future__ import annotations

import io
import random
import struct
import zipfile
import zlib
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from labrpc.wire import socket_messages
from labrpc.wire.journal import Journal
from tester.base.course_parts import read_course
from tester.course.settings.seeds import read_secret
from tester.course.submission import folders_and_archives
from tester.course.submission.folders_and_archives import Refused, ZipSource, archive_source
from tester.course.submission.limited_process import apart
from tester.course.update.marker import marker_in
from tester.instructor.platforms.canvas import read_submissions
from tester.instructor.spreadsheets import list_limits, workbook
from tester.instructor.spreadsheets.spreadsheet import read_table
from tester.instructor.spreadsheets.workbook import read_workbook

METHODS = pytest.mark.parametrize("method", [zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA], ids=["bzip2", "LZMA"])
CAP = 24 << 20


def capped(function):
    """Calls `function` in a process that may use only `CAP` more bytes of memory than this one."""
    return apart(function, memory=CAP)


def zip_of(method, *pieces):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", method) as archive, archive.open("a.py", "w") as member:
        for piece in pieces:
            member.write(piece)
    return out.getvalue()


@pytest.mark.slow
@METHODS
def test_a_zip_bomb_is_refused_before_it_is_unpacked(method):
    bomb = zip_of(method, *[bytes(CAP)] * 2)

    with pytest.raises(Refused, match="zip bomb"):
        capped(lambda: ZipSource(bomb).read(["a.py"]))


@pytest.mark.slow
def test_an_lzma_member_that_asks_for_a_huge_dictionary_is_refused():
    archive = bytearray(zip_of(zipfile.ZIP_LZMA, b"pass"))
    struct.pack_into("<I", archive, archive.index(b"a.py") + len("a.py") + 5, 1 << 30)

    with pytest.raises(Refused, match="too large for memory"):
        capped(lambda: ZipSource(bytes(archive)).read(["a.py"]))


@METHODS
@pytest.mark.parametrize("size", [0, 100, 101, 102, 70_000])
def test_an_ordinary_member_is_read_as_zipfile_reads_it(method, size):
    content = random.Random(size).randbytes(size)
    source = ZipSource(zip_of(method, content))

    assert source.read(["a.py"]) == {"a.py": content}
    assert source.read(["a.py"], 100) == {"a.py": content[:101]}


@METHODS
def test_a_member_with_a_wrong_checksum_is_refused(method):
    archive = zip_of(method, b"pass").replace(struct.pack("<I", zlib.crc32(b"pass")), b"1234")

    with pytest.raises(Refused, match="Bad CRC-32"):
        ZipSource(archive).read(["a.py"])


def test_an_archive_that_is_too_large_even_for_a_class_is_told_both_limits(monkeypatch):
    monkeypatch.setattr(folders_and_archives, "_size", lambda archive: 20 << 30)

    with pytest.raises(Refused, match="at most 256 are allowed for one submission, and 2560 for a whole class"):
        archive_source(b"", is_class=True)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("a = " + "[" * 600 + "]" * 600, "nested too deeply"),
        ("a = " + "{b = " * 600 + "1" + "}" * 600, "nested too deeply"),
        ("a." * 20_000 + "a = 1", "a key has more than 100 parts"),
        ("[[" + "'a' . " * 20_000 + "a]]", "a key has more than 100 parts"),
        ("a = {b = 1, " + '"a".' * 20_000 + "a = 1}", "a key has more than 100 parts"),
        ("a = " + "9" * 5000, "4300"),
    ],
    ids=["lists", "tables", "a dotted key", "a heading", "a key in a table", "a long number"],
)
def test_a_course_file_beyond_all_reason_is_refused(tmp_path, text, reason):
    path = tmp_path / "course.toml"
    path.write_text(text)

    with pytest.raises(UsageError, match=f"course.toml is not TOML: .*{reason}"):
        capped(lambda: read_course(path))


def read_list(path):
    return read_table(path, "", lambda columns: "name" in columns, "name")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "read", "limit"),
    [
        ("course.toml", read_course, 1),
        ("secret", read_secret, 4),
        ("release.json", lambda path: marker_in(path.parent), 16),
        ("late.csv", read_list, 64),
    ],
    ids=["course", "secret", "release", "list"],
)
def test_a_file_of_gigabytes_is_refused_without_being_read(tmp_path, name, read, limit):
    with (tmp_path / name).open("wb") as file:
        file.truncate(3 << 30)

    with pytest.raises(UsageError, match=f"{name} has more than {limit} MiB"):
        apart(lambda: read(tmp_path / name), memory=4 * CAP)


def test_json_that_is_nested_without_end_is_no_marker_and_no_list(tmp_path):
    (tmp_path / "release.json").write_text("[" * 100_000)

    assert marker_in(tmp_path) is None
    assert read_submissions(tmp_path / "release.json", b"[" * 100_000) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("columns", "rows", "limit"),
    [(1_000_000, 1, "16,384 columns"), (1, 100_001, "100,000 rows"), (10_000, 1001, "cells")],
)
def test_a_list_with_too_many_cells_is_refused(tmp_path, columns, rows, limit):
    (tmp_path / "late.csv").write_text("name" + ",x" * (columns - 1) + "\nann" * rows)

    with pytest.raises(UsageError, match=f"late.csv has more than .*{limit}"):
        read_list(tmp_path / "late.csv")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "limit", "reason"),
    [
        (list_limits, "_MOST_ROWS", "0 rows"),
        (list_limits, "_MOST_CELLS", "0 cells"),
        (workbook, "MOST_UNPACKED_MIB", "0 MiB"),
    ],
    ids=["rows", "cells", "unpacked"],
)
def test_a_workbook_has_limits_too(monkeypatch, module, limit, reason):
    import openpyxl

    book, out = openpyxl.Workbook(), io.BytesIO()
    book.active.append(["name"])
    book.save(out)
    monkeypatch.setattr(module, limit, 0)

    with pytest.raises(UsageError, match=f"^teams.xlsx (has|unpacks to) more than {reason}"):
        read_workbook(Path("teams.xlsx"), out.getvalue())


def journal_with(tmp_path, tail):
    path = tmp_path / "journal"
    with path.open("wb") as file:
        Journal().write(file)
    path.write_bytes(path.read_bytes().removesuffix(socket_messages.frame(b"")) + tail)
    return path


def test_a_journal_whose_frame_claims_4_gb_is_cut_short(tmp_path):
    path = journal_with(tmp_path, b"\xff\xff\xff\xff" + bytes(100))

    def read():
        with path.open("rb") as file:
            return Journal.read(file, partial=True).cut_short

    assert capped(read) is True


def test_a_message_of_several_megabytes_is_read_whole():
    message = random.Random(1).randbytes(2_500_000)
    file = io.BytesIO(socket_messages.frame(message) + socket_messages.frame(b"next"))

    assert [socket_messages.read(file) for _ in range(3)] == [message, b"next", None]


@pytest.mark.slow
def test_thousands_of_columns_with_only_a_heading_are_left_out(tmp_path):
    import openpyxl

    book, out = openpyxl.Workbook(), io.BytesIO()
    book.active.append([f"Column{number}" for number in range(1, 3001)])
    book.active.append({1: "ada", 2500: "red"})
    book.save(out)

    sheet = read_workbook(tmp_path / "teams.xlsx", out.getvalue())

    assert sheet.columns == (*range(1, 1001), 2500)
    assert [line[-1] for line in sheet.lines.values()] == ["Column2500", "red"]
