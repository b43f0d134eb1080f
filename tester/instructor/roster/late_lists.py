"""Reads the lists of late work of all graded parts, as the course has them now.

A part may have several lists, for example the course's own and one that was given for a single student.
"""

import datetime
import math
import os
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from msgspec import structs

from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules
from tester.instructor.course_folder.course_defaults import late_list_of
from tester.instructor.roster.downloads.late_list import LateList, is_worksheet_with_times, parse_late_list
from tester.instructor.roster.saved_lists import SavedList, followed_path, newer_reading, read_list, replaces
from tester.instructor.roster.semester_records import SemesterRecords
from tester.parts import PARTS

_OPTION = "--submitted"


class Listing(NamedTuple):
    """One list of one part.

    Attributes:
        name: the list's path from the course's folder, which is the same in every clone.
        is_new: whether this command is the first to read this version.
        is_given: whether this command grades submissions with this list.
        is_of_course: whether the course file names the list, or it is at the default path.
        may_be_reused: whether the file has changed since it was given, perhaps for another part. It is not stored.
    """

    name: str
    saved: SavedList
    lines: LateList
    is_new: bool
    is_given: bool
    is_of_course: bool
    may_be_reused: bool = False


class LateLists:
    """Brings `records.late_lists` up to date. `rules` has all graded parts, of which `course` sets the `governed`."""

    def __init__(self, records: SemesterRecords, course: Course, rules: Rules, governed: Collection[str]) -> None:
        self._records = records
        self._course = course
        self._rules = rules
        self._of_course = {part: late_list_of(course.instructor, part) for part in rules.parts if part in governed}
        self._new: set[tuple[str, str]] = set()
        self._given: set[tuple[str, str]] = set()

    def name_of(self, path: Path) -> str:
        if self._course.path is None:
            return str(path)
        return os.path.relpath(path.absolute(), self._course.folder.absolute())

    def give(self, path: Path, parts: Collection[str]) -> None:
        """Adds the list that a command was given for `parts`. Raises `UsageError` if it cannot be read."""
        name = self.name_of(path)
        saved_by_part = {part: own[name] for part, own in self._records.late_lists.items() if name in own}
        given_in = {saved_by_part[part].grading for part in parts if part in saved_by_part}
        together = [part for part, saved in saved_by_part.items() if saved.place and saved.grading in given_in]
        for part in saved_by_part.keys() - {*parts, *together}:
            saved_by_part[part].place = ""  # the file has been overwritten for the next part
        for part in dict.fromkeys([*parts, *together]):
            self._given.add((part, name))
            last = self._records.late_lists.get(part, {}).get(name)
            if last and name == self._name_in_course(part) and not path.exists():
                continue  # its last reading applies
            reading = read_list(path, _OPTION)
            if replaces(reading, last) or (last and not last.place):
                self._keep(part, name, reading)

    def offer(self, gradebook: Path, parts: Collection[str]) -> None:
        """Adds the gradebook of an upload, if it is a newer version of the part's list, or the part has no times."""
        reading = read_list(gradebook, "")
        if not is_worksheet_with_times(gradebook, reading.content):
            return
        name = self.name_of(gradebook)
        for part in parts:
            self._take_in_files(part)  # the course may have got its worksheet since the last command
            saved_by_name = self._records.late_lists[part]
            has_worksheet = any(is_worksheet_with_times(gradebook, it.content) for it in saved_by_name.values())
            work = (by_part[part] for by_part in self._records.work.values() if part in by_part)
            has_no_times = not self._of_course.get(part) and all(own.receipt.is_untimed for own in work)
            if (has_worksheet or has_no_times) and replaces(reading, saved_by_name.get(name)):
                # The next upload may use this path for another part.
                copies = {reading.place: reading.saved_at}
                self._keep(part, name, SavedList("", reading.content, reading.saved_at, copies=copies))

    def read(self) -> Mapping[str, list[Listing]]:
        """Returns the lists of each part, beginning with the highest rank. Raises `UsageError` if one is invalid."""
        return {part: self._read_part(part) for part in self._rules.parts}

    def _name_in_course(self, part: str) -> str:
        path = self._of_course.get(part)
        return self.name_of(path) if path else ""

    def _take_in_files(self, part: str) -> dict[str, SavedList]:
        """Stores the newer versions of a part's lists, and returns those that may be meant for another part."""
        saved_by_name = self._records.late_lists.setdefault(part, {})
        name_in_course = self._name_in_course(part)
        reused = {}
        for name in filter(None, dict.fromkeys([*saved_by_name, name_in_course])):
            last = saved_by_name.get(name)
            path = self._of_course[part] if name == name_in_course else followed_path(last)
            reading = newer_reading(last, path, _OPTION)
            if reading and last and reading.content != last.content and self._may_be_reused(part, name, reading):
                reused[name] = structs.replace(last, content=reading.content, saved_at=reading.saved_at)
            elif reading:
                self._keep(part, name, reading)
        return reused

    def _read_part(self, part: str) -> list[Listing]:
        reused = self._take_in_files(part)
        listings = [
            Listing(
                name,
                saved,
                self._parse(part, name, saved),
                is_new=(part, name) in self._new,
                is_given=(part, name) in self._given,
                is_of_course=name == self._name_in_course(part),
                may_be_reused=name in reused,
            )
            for name, saved in (self._records.late_lists[part] | reused).items()
        ]
        for listing in listings:
            _note_times(listing)
            if listing.is_given and not listing.is_of_course:
                _put_first(listing, listings)
        return sorted(listings, key=lambda listing: -listing.saved.rank)

    def _may_be_reused(self, part: str, name: str, reading: SavedList) -> bool:
        """Whether the list `name` of `part` may have been overwritten for a part that is due, and not graded yet."""
        if name == self._name_in_course(part) or part in name.upper():
            return False
        ungraded = (other for other in self._course.parts or PARTS if other not in self._rules.parts)
        return any(due is None or due.timestamp() < reading.saved_at for due in map(self._course.due_of, ungraded))

    def _keep(self, part: str, name: str, reading: SavedList) -> None:
        saved_by_name = self._records.late_lists.setdefault(part, {})
        reading.rank = reading.saved_at
        reading.grading = self._records.gradings
        reading.due_then = self._rules.due_at(part)
        if last := saved_by_name.get(name):
            reading.listed_since = last.listed_since
            reading.counted_from = last.counted_from
            if reading.content == last.content:
                reading.copies = last.copies | {last.place: last.saved_at} | reading.copies
        saved_by_name[name] = reading
        self._new.add((part, name))

    def _parse(self, part: str, name: str, saved: SavedList) -> LateList:
        """Parses a list with the due date of its first reading, to which its lateness refers."""
        rules = self._rules.for_part(part)
        if saved.due_then is not None:
            zone = rules.due[part].tzinfo if part in rules.due else datetime.UTC
            rules = replace(rules, due={part: datetime.datetime.fromtimestamp(saved.due_then, zone)})
        folder = self._course.folder if self._course.path else Path()
        return parse_late_list(Path(os.path.normpath(folder / name)), saved.content, rules)


def _note_times(listing: Listing) -> None:
    saved = listing.saved
    times = (line.listed_time for line in listing.lines.lines if line.listed_time)
    saved.listed_since = {time: saved.listed_since.get(time, saved.saved_at) for time in times}
    if not listing.lines.is_whole_class:
        counts = (line.listed_days for line in listing.lines.lines if line.listed_days)
        saved.counted_from = {count: saved.counted_from.get(count, saved.due_then) for count in counts}


def _put_first(given: Listing, listings: Collection[Listing]) -> None:
    """Ranks a list from the command line above the others. Of two exports, the newer one still knows more."""
    for other in listings:
        are_exports = given.lines.is_whole_class and other.lines.is_whole_class
        if other is not given and not are_exports:
            given.saved.rank = max(given.saved.rank, math.nextafter(other.saved.rank, math.inf))
