"""Remembers the last reading of each list, and finds out whether the course has a newer one.

A list that has been deleted still applies. So does one of which this clone of the course has only an older copy.
"""

import time
from pathlib import Path

import msgspec

from tester.course.commands import on_os_error
from tester.instructor.spreadsheets.spreadsheet import list_bytes


class SavedList(msgspec.Struct, omit_defaults=True):
    """The last reading of a list. Times are in seconds since 1970.

    Attributes:
        place: the absolute path of the file, or "" if that path has since been given for another part.
        saved_at: when the file was saved.
        copies: the modification time at which each clone's file was first seen with this content, by path.
        rank: of several lists that name a student, the one with the highest rank applies.
        grading: the number of the latest run of `tester grade` when this version of the file was first read.
        due_then: the part's due date at that time.
        listed_since: maps each time of submission in the list to `saved_at` of the first version that had it.
        counted_from: maps each of the instructor's lines with days to `due_then` of the first version that had it.
    """

    place: str
    content: bytes
    saved_at: float
    rank: float = 0.0
    grading: int = 0
    due_then: float | None = None
    listed_since: dict[str, float] = {}
    counted_from: dict[str, float | None] = {}
    copies: dict[str, float] = {}


def read_list(path: Path, option: str) -> SavedList:
    """Reads the file that `option` names. Raises `UsageError` if it cannot be read or is too large."""
    content = list_bytes(path, option)
    if not path.is_file():  # a pipe has no date, and cannot be read again
        return SavedList("", content, time.time())
    with on_os_error(f"{option} {path} cannot be read"):
        return SavedList(str(path.resolve()), content, path.stat().st_mtime)


def newer_reading(last: SavedList | None, path: Path | None, option: str) -> SavedList | None:
    """Returns the list at `path` if that file exists and replaces `last`."""
    if path is None or not path.is_file():
        return None
    reading = read_list(path, option)
    return reading if replaces(reading, last) else None


def replaces(reading: SavedList, last: SavedList | None) -> bool:
    """Whether `reading` is a newer version than `last`. If it is only a copy, that is noted in `last`."""
    if last is None:
        return True
    if reading.place == last.place:  # the instructor may also have put an older version back
        return (reading.content, reading.saved_at) != (last.content, last.saved_at)
    if reading.content == last.content:
        # A clone's files have the time of the cloning, so only a later time shows that somebody has saved the list.
        cloned_at = last.copies.setdefault(reading.place, reading.saved_at)
        return reading.saved_at > max(cloned_at, last.saved_at)
    return reading.saved_at > last.saved_at


def followed_path(last: SavedList | None) -> Path | None:
    return Path(last.place) if last and last.place else None
