"""The plain model of one part: which work of an author counts, and which time. It uses no product code.

The model withholds nothing. If the files show that one of them is out of date, it gives the truth, which the tester may
be unable to find out. If no program could tell, it takes the files at their word.
"""

from __future__ import annotations

import itertools
from dataclasses import dataclass, replace

from tests.harness.tester.instructor.semesters.plain_course import DAY, Entries, Entry, Saved, System, newest_reading


@dataclass(frozen=True)
class Work:
    """What counts for an author: the `points`, and the time that is compared with the deadline."""

    points: int
    at: int
    system_due: int = 0
    extended_until: int = 0


@dataclass(frozen=True)
class Copy:
    """An author's files, in a download or on their own."""

    entry: Entry
    saved_at: int
    may_be_repair: bool = False
    """Whether the files were graded only on their own, so that they could be the instructor's repair."""
    outdates_list_at: int | None = None
    """The time of the list of late work, if these files are newer and an earlier command had already used it."""
    repaired_points: int | None = None

    @property
    def number(self) -> int:
        return self.entry.hand_in.number

    @property
    def points(self) -> int:
        return self.repaired_points or self.entry.hand_in.points

    def graded_again(self, entry: Entry, saved_at: int, *, is_alone: bool) -> Copy:
        if is_alone:  # this is how the manual undoes a repair
            copy = replace(self, repaired_points=None)
        else:
            copy = replace(self, may_be_repair=False)
        return replace(copy, entry=entry, saved_at=saved_at) if saved_at > self.saved_at else copy


@dataclass(frozen=True)
class CountedDays:
    """The days in a line of an own list, and the due date of the command that first read them."""

    days: int
    due: int


class PlainPart:
    """What the commands have seen of one part. `members` are teammates who hand in under their own names."""

    def __init__(self, system: System, members: tuple[str, ...]) -> None:
        self.system = system
        self.members = members
        self.due = 0
        self.late_list: Saved[Entries] | None = None
        self.download: Saved[Entries] | None = None
        """The download in the clone of the latest command, graded or not."""
        self.graded: dict[str, Copy] = {}
        self.older_files_came_last: set[str] = set()
        """The authors whose latest grading was not of their newest graded files."""
        self.taken_for_earlier_work: set[int] = set()
        """The numbers of the hand-ins whose files some command had to give the line of an earlier one."""
        self._listed_and_graded: set[int] = set()
        """The numbers of the hand-ins whose files and whose line some command has seen together."""
        self._is_list_new = False
        """Whether the latest command was the first to read this version of the list."""
        self._pulled_at_by_clone: dict[str, int] = {}
        """The time with which each clone has first shown the text of `late_list`."""
        self._newest_list_at = 0
        """The latest time of any clone's list, even if that may only be the time of a pull."""
        self._counted_days: dict[str, CountedDays] = {}

    # -------------------------------------------------------------- commands

    def read(self, late_list: Saved[Entries] | None, download: Saved[Entries] | None) -> None:
        self.download = download
        is_newer = newest_reading(self.late_list, late_list) is not self.late_list
        self._is_list_new = is_newer and not self._may_only_be_pulled(late_list)
        if self._is_list_new:
            self.late_list = late_list
            self._pulled_at_by_clone = {}
        if late_list is not None and late_list.text == self.late_list.text:
            self._newest_list_at = max(self._newest_list_at, late_list.at)
            self._pulled_at_by_clone.setdefault(late_list.clone, late_list.at)
        self._note_lines()

    def _may_only_be_pulled(self, late_list: Saved[Entries]) -> bool:
        """Whether another clone has the known list, with a time that may be that of a pull."""
        if self.late_list is None or not self.system.has_own_list:
            return False
        pulled_at = self._pulled_at_by_clone.get(late_list.clone, late_list.at)
        return late_list.text == self.late_list.text and late_list.at == pulled_at

    def grade(self, files: Saved[Entries], *, is_alone: bool) -> None:
        is_list_old = self.late_list is not None and not self._is_list_new and self.late_list.at < files.at
        outdates_list_at = self.late_list.at if is_list_old else None
        for author, entry in files.content.items():
            earlier = self.graded.get(author)
            if earlier is not None and earlier.number > entry.hand_in.number:
                self.older_files_came_last.add(author)
                continue
            self.older_files_came_last.discard(author)
            if earlier is None or earlier.number < entry.hand_in.number:
                may_be_repair = is_alone and earlier is not None
                self.graded[author] = Copy(entry, files.at, may_be_repair, outdates_list_at)
            else:
                self.graded[author] = earlier.graded_again(entry, files.at, is_alone=is_alone)
        self._note_lines()

    def repair(self, author: str, points: int) -> None:
        """Grades a corrected copy, which has the original's time, and counts until the author hands in again."""
        self.graded[author] = replace(self.graded[author], repaired_points=points)

    def _note_lines(self) -> None:
        """Remembers what this command has seen of the lines."""
        lines = self.lines
        for author in lines.keys() & self.graded.keys():
            line = lines[author]
            copy = self.graded[author]
            if line.hand_in.number == copy.number:
                self._listed_and_graded.add(copy.number)
            elif line.hand_in.number < copy.number and not self._is_line_outdated(author, copy):
                self.taken_for_earlier_work.add(copy.number)
        counted_days = {}
        for author, line in lines.items():
            if line.is_in_days:
                earlier = self._counted_days.get(author)
                is_unchanged = earlier is not None and earlier.days == line.days_late
                counted_days[author] = earlier if is_unchanged else CountedDays(line.days_late, self.due)
        self._counted_days = counted_days

    # -------------------------------------------------------------- what counts

    @property
    def lines(self) -> Entries:
        """The lines of the list, by the author whose work they seem to be about."""
        lines = dict(self.late_list.content) if self.late_list else {}
        for member, teammate in itertools.permutations(self.members, 2):
            if member in lines and self._may_be_for_teammate(lines, member, teammate):
                lines.setdefault(teammate, lines[member])
                del lines[member]
        return lines

    def _may_be_for_teammate(self, lines: Entries, member: str, teammate: str) -> bool:
        """Whether nothing shows that the line of `member` is about other files than those of `teammate`."""
        copy = self._newest_copy(teammate)
        if not self.system.has_own_list or copy is None or self._newest_copy(member) is not None:
            return False
        line = lines[member]
        if teammate in lines:
            return line.is_in_days and lines[teammate].is_in_days and line.days_late == lines[teammate].days_late
        return line.is_in_days or line.hand_in.at < copy.saved_at

    def work_of(self, author: str) -> Work | None:
        """Returns the author's newest work that any file shows."""
        line = self.lines.get(author)
        copy = self._newest_copy(author)
        if copy is None:
            # Some instructors write 0 days for all who are not late, whether they have handed in or not.
            shows_work = line is not None and (line.days_late > 0 or not line.is_in_days)
            return self._as_listed(author, line.hand_in.points) if shows_work else None
        if line is not None and line.hand_in.number > copy.number:
            # More days may correct a mistake. A time that is later than the download can only be that of other files.
            is_other_work = not line.is_in_days and line.hand_in.at > copy.saved_at
            return self._as_listed(author, line.hand_in.points if is_other_work else copy.points)
        if self._is_line_outdated(author, copy):
            return self._as_it_was(copy.entry, copy.points)
        return self._as_listed(author, copy.points)

    def _newest_copy(self, author: str) -> Copy | None:
        graded = self.graded.get(author)
        if self.download is None or author not in self.download.content:
            return graded
        waiting = Copy(self.download.content[author], self.download.at)
        return waiting if graded is None or graded.number < waiting.number else graded

    def _is_line_outdated(self, author: str, copy: Copy) -> bool:
        """Whether the files show that the author's line, or its absence, does not say how late `copy` is."""
        line = self.lines.get(author)
        if line is not None and line.hand_in.number == copy.number:
            # Canvas's mark LATE follows the deadline, so a newer download can show an extension.
            is_mark_gone = copy.saved_at > self.late_list.at and not copy.entry.minutes_late
            return self.system is System.CANVAS and is_mark_gone
        if self.system is System.CANVAS:  # the list has another file's number, or none
            return True
        if copy is not self.graded.get(author):  # nothing is known of ungraded files
            return True
        if self.late_list is None:  # the course says that nobody is late
            return False
        if self.system is System.MOODLE and line is None:  # the row says "No submission"
            return True
        if copy.may_be_repair:
            return False
        may_be_about_copy = line is not None and line.hand_in.number not in self._listed_and_graded
        if may_be_about_copy:
            return False
        # An own list that may have been saved again is the instructor's word, even if the line has not changed.
        return self.system is System.MOODLE or copy.outdates_list_at == self._newest_list_at

    def is_list_older_than_work(self, author: str) -> bool:
        """Whether nobody has saved the list since a command that came before the author's graded files."""
        return self.late_list is not None and self.graded[author].outdates_list_at == self.late_list.at

    def has_days_from_old_deadline(self, author: str) -> bool:
        return author in self._counted_days and self._counted_days[author].due != self.due

    def _as_listed(self, author: str, points: int) -> Work:
        line = self.lines.get(author)
        if line is None:  # an own list need not name those who are on time
            return Work(points, self.due)
        if line.is_in_days and not self.has_days_from_old_deadline(author):
            return Work(points, self.due + line.days_late * DAY)
        return self._as_it_was(line, points)

    def _as_it_was(self, entry: Entry, points: int) -> Work:
        if self.system.has_own_list:  # only the course file has a deadline
            return Work(points, entry.hand_in.at)
        return Work(points, entry.hand_in.at, entry.due, entry.extended_until)
