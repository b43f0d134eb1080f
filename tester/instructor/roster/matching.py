"""Finds the student whom a file name or a row of a list refers to. All downloads and lists are matched here.

The evidence is tried in this order:

1. the `--names` file;
2. ids, including Moodle's participant number for this part;
3. names, first exactly and then by similar spellings.

Once one row has matched a student by id, a namesake's row in the same list cannot match that student. So namesakes with
ids are told apart automatically. A file name or a row that fits two students, or contradicts a known id, is unclear. It
matches nobody, and puts the grades of those students in doubt.
"""

from __future__ import annotations

import contextlib
import difflib
import functools
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.course.grading.doubts import Doubt, Question
from tester.course.submission.submission_names import alike, readable
from tester.instructor.platforms import github
from tester.instructor.roster.downloads.identity import (
    CANVAS,
    STEPS,
    Id,
    Identity,
    Spelling,
    owner_of,
    spellings,
    team_spelling,
)
from tester.instructor.roster.roster import Student
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.safe_text import plain


class Unclear(UsageError):
    """A file name or a row may refer to any of `students`, or to somebody else."""

    def __init__(self, students: Iterable[Student], evidence: str, remedy: str) -> None:
        self.students = [*students]
        self.doubt = Doubt(Question.WHO, plain(evidence), plain(remedy))
        super().__init__(str(self.doubt))


class _Index(NamedTuple):
    """The roster as a `Matcher` searches it. `members` are the keys of the students who are in a team."""

    members: set[str]
    titles: Mapping[str, str]
    by_title: dict[str, Student]
    by_spelling: dict[Spelling, set[Student]]
    by_mark: dict[Id, set[Student]]


class Matcher:
    """Matches file names and rows of lists with the students in `records.roster`. Warnings are collected in `notes`.

    Args:
        parts: the parts that the files and lists are about. Teams and Moodle's numbers differ from part to part.
        names: maps a file name, a name or an id to the student's name, as the `--names` file does.

    Attributes:
        unclear: the identities that have matched nobody because they are unclear.
    """

    def __init__(self, records: SemesterRecords, parts: Sequence[str], names: Mapping[str, str] | None = None) -> None:
        self.records = records
        self.parts = parts
        self.names = names or {}
        self.notes: list[str] = []
        self.unclear: dict[Identity, Unclear] = {}

    def refresh(self) -> None:
        """Discards the index. Call it after other code has changed the roster."""
        self.__dict__.pop("_index", None)

    @functools.cached_property
    def _index(self) -> _Index:
        roster = self.records.roster
        members = {key for part in self.parts for key in roster.teams_in(part)}
        titles, handles = roster.titles(), roster.handles()
        people = [student for student in roster.students.values() if not student.is_team]
        by_title = {titles[student.key]: student for student in people}
        by_title |= {handles[student.key]: student for student in people}
        index = _Index(members, titles, by_title, defaultdict(set), defaultdict(set))
        for student in people:
            names = {titles[student.key], handles[student.key], *student.names}
            for spelling in spellings(names, student.id_values, student.files):
                index.by_spelling[spelling].add(student)
            for mark in self._marks_of(student):
                index.by_mark[_comparable(mark)].add(student)
        return index

    def record(
        self, identities: Sequence[Identity], *, enrols: bool, among: Collection[str] = ()
    ) -> list[Student | None]:
        """Like `find`, but also stores the names and ids from `identities` in the students' roster entries.

        If `enrols` is True, unknown students are added to the roster.
        """
        self.refresh()
        found = self.find(identities, among=among)
        self._set_namesakes_aside(identities, found)
        enrolled: dict[frozenset[Id] | str, Student] = {}
        for at, identity in enumerate(identities):
            if found[at] is None and enrols and identity.name and identity not in self.unclear:
                # A new student who occurs twice gets one entry, but namesakes with different ids get one each.
                person = identity.marks or identity.name
                if person not in enrolled:
                    enrolled[person] = self.records.roster.enrol(identity.name)
                found[at] = enrolled[person]
            student = found[at]
            if student is None:
                continue
            self._learn(student, identity)
            if enrols and not identity.is_file:
                student.is_listed = True
                student.listed_name = _listed_name(student, identity)
        self.refresh()
        return found

    def find(self, identities: Sequence[Identity], *, among: Collection[str] = ()) -> list[Student | None]:
        """Returns the student for each identity, or None for an identity that fits nobody or is unclear.

        All identities must come from one list or download.

        Args:
            among: the roster keys of the students to prefer if a name fits several.

        Raises:
            UsageError: a student's name in the `--names` file fits several students.
        """
        found = [self._by_names_list(identity, identity.aliases) for identity in identities]
        taken = {student: identity for student, identity in zip(found, identities, strict=True) if student}
        # Each kind of evidence is tried on all identities before the next, weaker kind. `taken` keeps the identity that
        # matched a student first, so that a namesake cannot claim the same student with weaker evidence.
        taken = self._match_remaining(identities, found, self._by_id) | taken
        for step in STEPS:
            by_name = functools.partial(self._by_name, step=step, taken=taken, among=among)
            taken = self._match_remaining(identities, found, by_name) | taken

        # A row with both a name and an id can reveal that two roster entries are one student.
        for student, identity in list(taken.items()):
            self._join_work(student, identity, taken)
        joined = self._join_names(taken)
        self._forget_unclear(identities, found)
        return [student and joined.get(student, student) for student in found]

    def called(self, name: str, holders: Collection[Student]) -> Student | None:
        """Returns the roster entry for `name`, a student's name from the `--names` file, or None if there is none.

        If the name fits several students, the students in `holders` are preferred.
        """
        if name in self._index.by_title and self._index.by_title[name].key in self.records.roster.students:
            return self._index.by_title[name]
        identity = Identity(name, "--names", (name,))
        found = self._closest(identity, lambda student: not student.is_named)
        return self._one(found.intersection(holders) or found, identity)

    def rename(self, student: Student, name: str) -> Student:
        """Gives `student` the `name` that the `--names` file assigns. Later downloads do not change that name."""
        if self._index.by_title.get(student.name) is student:
            del self._index.by_title[student.name]
        student.name = readable(name)
        student.is_named = True
        self._index.by_title[name] = student
        student.learn(Identity(name, names=(student.name,)), ())
        return student

    def add_ids(self, ids: Mapping[str, Iterable[Id]]) -> None:
        """Stores the `ids` that the `--names` file gives for each name, if that student is in the roster by now."""
        self.refresh()
        for name, own in ids.items():
            if (student := self._index.by_title.get(readable(name))) is not None:
                free = (mark for mark in own if not self._index.by_mark.get(_comparable(mark)))
                student.learn(Identity(name, ids=tuple(free)), ())

    def _match_remaining(
        self, identities: Sequence[Identity], found: list[Student | None], match: Callable[[Identity], Student | None]
    ) -> dict[Student, Identity]:
        """Tries `match` on each identity that has no student in `found` yet, and writes the results into `found`.

        Returns the students whom `match` has found, each with the first identity that matched.
        """
        matched: dict[Student, Identity] = {}
        for at, identity in enumerate(identities):
            if found[at] is not None or identity in self.unclear:
                continue
            with self._unless_unclear(identity):
                found[at] = match(identity)
            if (student := found[at]) and _differ(first := matched.setdefault(student, identity), identity):
                self._set_both_aside(identity, first, student)
        self._forget_unclear(identities, found)
        return {student: identity for student, identity in matched.items() if identity not in self.unclear}

    @contextlib.contextmanager
    def _unless_unclear(self, identity: Identity) -> Iterator[None]:
        try:
            yield
        except Unclear as unclear:
            self.unclear[identity] = unclear

    def _forget_unclear(self, identities: Sequence[Identity], found: list[Student | None]) -> None:
        if self.unclear:
            found[:] = [None if who in self.unclear else own for who, own in zip(identities, found, strict=True)]

    # -------------------------------------------------------------- matching by the --names file

    def _by_names_list(self, identity: Identity, aliases: Iterable[str]) -> Student | None:
        """Returns the student to whom the `--names` file assigns one of the `aliases` of `identity`, or None."""
        name = next((self.names[alias] for alias in aliases if alias in self.names), "")
        if not name:
            return None
        holders = [holder for holder in self._holders(identity) if not holder.is_named]
        student = self._entry_for(name, holders)
        for holder in holders:
            # An entry with the same id is the same person, unless the file uses that entry's name for a student.
            if holder is not student and holder.name not in self.names.values():
                self.records.merge(holder, student)
        return self.rename(student, name)

    def _entry_for(self, name: str, holders: Sequence[Student]) -> Student:
        """Returns the roster entry that is called `name`, or else the first of `holders`, or else a new entry."""
        if student := self.called(name, holders):
            return student
        return holders[0] if holders else self.records.roster.enrol(name)

    # -------------------------------------------------------------- matching by id

    def _by_id(self, identity: Identity) -> Student | None:
        """Returns the student who has one of the ids of `identity`, or None.

        If several roster entries have these ids and are evidently one student, they are merged.
        """
        holders = self._holders(identity)
        # A row of `--names` may give only a name, which namesakes share. So that row does not apply to a person whose
        # id belongs to a student whom `--names` has named already.
        if not any(holder.is_named for holder in holders):
            named = self._by_names_list(identity, map(alike, identity.names))
            if named is not None:
                return named
        holders = self._merge_revealed(holders)
        holders = self._merge_known_by_two_ids(holders)
        holders = self._narrow_shared_id(holders)
        student = self._one(holders, identity)
        if student is not None and _conflict(identity.ids, student.ids) == CANVAS:
            what = f"matches the known student {self._title(student)}, but has a different Canvas ID"
            raise self._unclear(identity, [student], what)
        return student

    def _merge_revealed(self, holders: list[Student]) -> list[Student]:
        """Merges an anonymous participant into the student whose name Moodle has since revealed.

        Returns the `holders` that remain.
        """
        if len(holders) != 2 or holders[0].is_anonymous == holders[1].is_anonymous:
            return holders
        known, hidden = sorted(holders, key=lambda holder: holder.is_anonymous)
        known_parts = self._parts_with_work(known)
        if not known_parts:
            return holders  # `_merge_known_by_two_ids` handles this case, and keeps the entry that has work
        if known_parts & self._parts_with_work(hidden):
            return holders  # one student cannot have two submissions for a part
        self.records.merge(hidden, known)
        return [known]

    def _merge_known_by_two_ids(self, holders: list[Student]) -> list[Student]:
        """Merges the entries that arose because two lists knew one student by different ids.

        The entry that has work stays. Returns the `holders` that remain.
        """
        if len(holders) <= 1:
            return holders
        if sum(holder.key in self.records.work for holder in holders) > 1:
            return holders  # they may be different students, whose work must not be mixed
        kept, *others = sorted(holders, key=lambda holder: holder.key not in self.records.work)
        if any(_conflict(self._marks_of(kept), self._marks_of(other)) for other in others):
            return holders
        for other in others:
            self.records.merge(other, kept)
        return [kept]

    def _narrow_shared_id(self, holders: list[Student]) -> list[Student]:
        """Prefers the `holders` with work in the current parts, if all holders have the very same id.

        Several entries can have the same id in a grading of the older format 2.
        """
        if len(holders) <= 1:
            return holders
        shared_ids = set.intersection(*({*holder.ids} for holder in holders))
        if not shared_ids:
            return holders
        return [holder for holder in holders if self._parts_with_work(holder) & {*self.parts}] or holders

    def _parts_with_work(self, student: Student) -> set[str]:
        return {*self.records.work.get(student.key, {})}

    def _holders(self, identity: Identity) -> list[Student]:
        """Returns the students who share an id, or Moodle's participant number, with `identity`."""
        found = set()
        for mark in identity.marks:
            for student in filter(self._is_in_roster, self._index.by_mark.get(_comparable(mark), ())):
                if mark in identity.ids or self._is_participant(identity, student):
                    found.add(student)
        return sorted(found, key=lambda student: student.key)

    def _is_in_roster(self, student: Student) -> bool:
        """Whether `student` still exists. Until `refresh` is called, the index also contains merged entries."""
        return student.key in self.records.roster.students

    def _marks_of(self, student: Student) -> list[Id]:
        numbers = (number for part in self.parts for number in student.participants.get(part, ()))
        return [*student.ids, *(("participant", number) for number in numbers)]

    def _is_participant(self, identity: Identity, student: Student) -> bool:
        """Whether `student` really is the person in `identity`, given that their Moodle numbers are equal.

        The names decide, because Moodle numbers teams and participants separately: `Team Blue_13` is not the work of
        Participant 13.
        """
        names = student.names if identity.is_file else identity.names
        words = _words_beside_number(identity, student)
        if not names or not words or _is_name_hidden(identity, student, words):
            return True  # there are no names to compare
        words_of_names = map(_words, names)
        if identity.is_in_a_team or student.key in self._index.members:  # older Moodles have `Team Blue-Cid Cole_12`
            return any(own <= words for own in words_of_names)
        return any(own & words for own in words_of_names)

    # -------------------------------------------------------------- matching by name

    def _fitting(self, identity: Identity, step: int) -> Counter[Student]:
        """Counts, for each student, the spellings of `identity` in this `step` that fit the student."""
        counts: Counter[Student] = Counter()
        for spelling in identity.sought:
            if spelling[0] == step:
                counts.update(filter(self._is_in_roster, self._index.by_spelling.get(spelling, ())))
        return counts

    def _closest(self, identity: Identity, is_eligible: Callable[[Student], bool]) -> set[Student]:
        """Returns the eligible students who fit `identity` in the strictest step in which any of them does."""
        for step in STEPS:
            if found := {*filter(is_eligible, self._fitting(identity, step))}:
                return found
        return set()

    def _by_name(
        self, identity: Identity, step: int, taken: Mapping[Student, Identity], among: Collection[str]
    ) -> Student | None:
        """Returns the student whom the most spellings of `identity` fit in this `step`, or None.

        Args:
            taken: maps each student whom stronger evidence has matched in this list to the matching row.
            among: the roster keys of the students to prefer if several fit equally well.
        """
        counts = self._fitting(identity, step)
        possible = [student for student in counts if not _is_somebody_else(student, identity, taken)]
        if not possible:
            return None
        fitting = [student for student in possible if not _conflict(identity.marks, self._marks_of(student))]
        if not fitting:  # the ids differ, so this is either a namesake or the same student with a new id
            what = f"may be {self._title(possible[0])} or another student with that name"
            raise self._unclear(identity, possible, what)
        most = max(counts[student] for student in fitting)
        best = [student for student in fitting if counts[student] == most]
        return self._one(_preferred(best, identity, among), identity)

    # -------------------------------------------------------------- merging the entries that a row links

    def _join_work(self, student: Student, identity: Identity, taken: dict[Student, Identity]) -> None:
        """Gives `student` any work that was handed in under one of the student's ids, such as a login.

        Until a list linked that id to the student, the work had a roster entry of its own. That entry is merged into
        `student`. Nothing happens if `student` has work already.

        Args:
            identity: the list's row for `student`.
            taken: maps each student who has been matched in this list to the matching row.
        """
        is_row_with_ids = not identity.is_file and bool(identity.ids)
        if student.key in self.records.work or student.is_named or not is_row_with_ids:
            return
        by_ids = replace(identity, names=(), files=(), hints=())
        others = set[Student]().union(*(self._fitting(by_ids, step) for step in STEPS)) - taken.keys()
        if len(others) != 1:
            return
        [other] = others
        if other.is_listed or other.ids:  # then more than a file name is known of `other`, who may be somebody else
            return
        student.name = other.name  # folders and seeds are based on this name
        student.is_named = other.is_named
        self.records.merge(other, student)

    def _join_names(self, taken: Mapping[Student, Identity]) -> dict[Student, Student]:
        """Merges pairs of roster entries that are really one student: one entry has only an id, the other only a name.

        Such a pair arises when one list has only ids and another only names. A row in `taken` that has both reveals the
        pair. The entry with the name stays. Returns a dict from each removed entry to the entry that stays.
        """
        nameless_of: dict[Student, Student] = {}
        for student, row in taken.items():
            if student.names or not self._is_in_roster(student):
                continue
            with self._unless_unclear(row):
                named = self._one(self._closest(row, lambda other: not other.ids and other not in taken), row)
                if named is not None and (first := nameless_of.setdefault(named, student)) is not student:
                    self._set_both_aside(row, taken[first], named)
        nameless_of = {named: student for named, student in nameless_of.items() if taken[student] not in self.unclear}
        for named, nameless in nameless_of.items():
            self.records.merge(nameless, named)
        return {nameless: named for named, nameless in nameless_of.items()}

    # -------------------------------------------------------------- learning from a match

    def _learn(self, student: Student, identity: Identity) -> None:
        """Adds the names, ids and files of `identity` to the roster entry that it has matched."""
        is_sure = student in self._holders(identity) or not self.names.keys().isdisjoint(identity.aliases)
        if not is_sure:  # only the name has matched
            identity = self._without_doubtful_ids(student, identity)
        if identity.is_file and not student.is_named and identity.name != student.name:
            self._learn_name_from_file(student, identity, is_sure=is_sure)
        if identity.names and not student.names and student.name.isdigit():  # only an id was known
            student.name = readable(identity.name)
        student.learn(replace(identity, ids=self._free_ids(identity, student)), self.parts)

    def _without_doubtful_ids(self, student: Student, identity: Identity) -> Identity:
        """Returns `identity` without ids, and warns, if it has only other e-mail addresses than `student` has.

        The person may be a namesake, whose ids must not be stored as those of `student`.
        """
        known = _addresses(student.ids)
        given = _addresses(identity.ids)
        if not known or not given or {*known} & {*given}:
            return identity
        text = (
            f"{identity.name} ({given[0]}) is matched by name alone with a known student whose address is "
            f"{' or '.join(known)}; check that this is the same student"
        )
        self.notes.append(f"{identity.where}: {plain(text)}")
        return replace(identity, ids=())

    def _learn_name_from_file(self, student: Student, file: Identity, *, is_sure: bool) -> None:
        """Decides whether `student` takes the name in `file`, which differs from the student's current name.

        `is_sure` says whether an id or the `--names` file has matched `file` with `student`, and not only a name.
        """
        was_graded = student.key in self.records.work or student.key in self.records.shown
        if not was_graded:  # no folder or seed is based on the current name yet
            student.name = readable(file.name)
            return
        if any(owner_of(earlier).student == file.name for earlier in student.files):
            return  # an earlier file had this name, so the name is not new
        if is_sure or file.name not in student.names:
            self.notes.append(
                plain(f"the submission {file.where} counts for {self._title(student)}, who was graded before")
            )
        if not is_sure:
            return
        student.name = readable(file.name)
        if CANVAS not in dict(file.ids):  # Canvas's files have names such as `amesann`, so the listed name is better
            student.listed_name = ""  # the student has a new name, which the lists do not have yet

    def _free_ids(self, identity: Identity, student: Student) -> tuple[Id, ...]:
        """Returns the ids of `identity` that belong to nobody other than `student`."""
        free = []
        for mark in identity.ids:
            holders = filter(self._is_in_roster, self._index.by_mark.get(_comparable(mark), ()))
            if all(holder is student for holder in holders):
                free.append(mark)
        return tuple(free)

    # -------------------------------------------------------------- what is unclear

    def _set_namesakes_aside(self, identities: Sequence[Identity], found: list[Student | None]) -> None:
        """Marks the rows as unclear which show that a roster entry may mix the work of two students of one name.

        That can happen if several files were matched to the entry by name alone, before the namesake was known.
        """
        pairs = [(row, student) for row, student in zip(identities, found, strict=True) if not row.is_file]
        newcomers = {row.name: row for row, student in pairs if student is None and row.marks}
        for row, student in pairs:
            if student is not None and row.name in newcomers and (unclear := self._about_authors(student, row)):
                self.unclear[row] = self.unclear[newcomers[row.name]] = unclear
        self._forget_unclear(identities, found)

    def _about_authors(self, student: Student, row: Identity) -> Unclear | None:
        """Returns what is unclear if `student` has several files, and only the name in `row` connects them."""
        if student.ids or student.is_named or row.name not in student.names:
            return None
        files = {work.handed_in for work in self.records.work.get(student.key, {}).values() if work.handed_in}
        if len(files) <= 1:
            return None
        return Unclear(
            [student],
            f"{row.where}: two students are called {row.name}, so {' and '.join(sorted(files))} may have different "
            "authors",
            "say who submitted each file with --names FILE, a list with the columns name,student and, for each file, a "
            f"line such as `{min(files)},Ann Lee`",
        )

    def _one(self, students: Collection[Student], identity: Identity) -> Student | None:
        if len(students) > 1:
            raise self._unclear(identity, students, f"may be {' or '.join(sorted(map(self._title, students)))}")
        return next(iter(students), None)

    def _title(self, student: Student) -> str:
        """Returns the student's name for a message, with an id or the latest file name to tell namesakes apart."""
        title = self._index.titles.get(student.key, student.name)
        files = [file for file in reversed(student.files) if file != title]
        details = [*student.id_values, *files]
        if details and details[0] not in title:
            return f"{title} [{details[0]}]"
        return title

    def _set_both_aside(self, identity: Identity, other: Identity, student: Student) -> None:
        what = f"and {_described(other)} both match the known student {self._title(student)}"
        self.unclear[identity] = self.unclear[other] = self._unclear(identity, [student], what)

    def _unclear(self, identity: Identity, students: Iterable[Student], what: str) -> Unclear:
        """Returns the error that `identity` is ambiguous. `what` continues a sentence that begins with the name."""
        if identity.is_file or identity.marks:
            how = (
                "say who this is with --names FILE, a list with the columns name,student and the line "
                f"`{_alias_for(identity)},NAME`; NAME is the known student's name, or a new name if this is a "
                "different person"
            )
        else:  # the row has only a name, so no line of `--names` could single it out
            how = "identify the student by the exact name, an e-mail address, an ID or the name of the submitted file"
        return Unclear(students, f"{identity.where}: {_described(identity)} {what}", how)


def near(name: str, names: Iterable[str]) -> str:
    """Returns " (did you mean X?)" with the most similar of `names`, or "" if none is similar."""
    found = similar_names(name, names)
    return f" (did you mean {plain(found[0])}?)" if found else ""


def similar_names(name: str, names: Iterable[str]) -> list[str]:
    """Returns the few of `names` of which `name` may be a misspelling, beginning with the most similar."""
    known = {alike(other): other for other in names}
    first_name_first = " ".join(reversed(name.split(",")))
    return [known[match] for match in difflib.get_close_matches(alike(first_name_first), known)]


def _comparable(mark: Id) -> Id:
    """Returns `mark` with its kind set to "", so that an e-mail address or a login matches whatever its column is.

    The numbers of Canvas, GitHub and Moodle keep their kind, since they are meaningful only within that system.
    """
    kind, value = mark
    return mark if kind in (CANVAS, github.ID, "participant") else ("", value)


def _conflict(some: Collection[Id], others: Collection[Id]) -> str:
    """Returns a kind of id, such as "email", on which `some` and `others` disagree, or "" if there is none.

    They disagree on a kind if both have ids of that kind, but share none of them. If they disagree on several kinds,
    one of which is Canvas's ID, that kind is returned, since Canvas's ID never changes.
    """
    in_both = {kind for kind, _ in some} & {kind for kind, _ in others}
    agreeing = {kind for kind, value in some if (kind, value) in others}
    disagreeing = in_both - agreeing
    return CANVAS if CANVAS in disagreeing else min(disagreeing, default="")


def _differ(first: Identity, second: Identity) -> bool:
    """Whether two rows of one list, or two files of one download, refer to different people."""
    if first.marks and second.marks:
        return bool(_conflict(first.marks, second.marks))
    return first.is_file and first.name != second.name


def _is_somebody_else(student: Student, identity: Identity, taken: Mapping[Student, Identity]) -> bool:
    """Whether `student` is certainly not the person in `identity`, even if the names fit.

    `taken` maps each student who has been matched in this list to the matching row.
    """
    if student in taken and _differ(taken[student], identity):
        return True
    return _conflict(identity.ids, student.ids) == CANVAS  # of all ids, only Canvas's never changes


def _preferred(students: list[Student], identity: Identity, among: Collection[str]) -> list[Student]:
    """Narrows down the `students` who fit the name in `identity` equally well. At least one of them remains."""
    if not identity.is_file and not identity.marks:
        # A row with only a name means a student who is still called so, rather than one whom `--names` has renamed.
        students = [student for student in students if not _is_renamed(student, identity.name)] or students
    return [student for student in students if student.key in among] or students


def _is_name_hidden(identity: Identity, student: Student, words: set[str]) -> bool:
    """Whether Moodle's anonymous marking has put a number in place of the name. `words` are those of the file."""
    return identity.participant in words or (student.is_anonymous and not identity.is_file)


def _words_beside_number(identity: Identity, student: Student) -> set[str]:
    """Returns the words of the name in the files that have the Moodle number of `identity`.

    The files are those of `identity`, or those of `student` if `identity` is a row of a list. If none of them has that
    number, the words of the student's known names are returned.
    """
    files = identity.files if identity.is_file else student.files
    names = [owner.student for owner in map(owner_of, files) if owner.number == identity.participant]
    return _words(" ".join(names or student.names))


def _listed_name(student: Student, line: Identity) -> str:
    """Returns the new `listed_name` of `student`, given the student's row `line` in a list.

    That is normally the name in the row. The old name is kept if the row has only an id, or if the row's name adds no
    word to the old name.
    """
    is_id = not line.names or alike(line.name) in student.id_values or "@" in line.name
    if is_id or _words(line.name) <= _words(student.listed_name):
        return student.listed_name
    return readable(line.name)


def _is_renamed(student: Student, name: str) -> bool:
    """Whether the `--names` file has given `student` a name other than `name`.

    An appended id does not count: `Wei Li (wei@example.edu)` is still Wei Li.
    """
    return student.is_named and student.name not in (name, *(f"{name} ({value})" for value in student.id_values))


def _addresses(ids: Iterable[Id]) -> list[str]:
    return [value for _, value in ids if "@" in value]


def _alias_for(identity: Identity) -> str:
    """Returns a text by which a row of the `--names` file can single out `identity`."""
    if identity.is_file:
        return identity.where
    if identity.ids:
        _, value = identity.ids[0]
        return value
    return identity.participant


def _described(identity: Identity) -> str:
    return f"{identity.name} ({min(identity.marks)[1]})" if identity.marks else identity.name


def _words(name: str) -> set[str]:
    return set(re.findall(r"\w+", team_spelling(name)))
