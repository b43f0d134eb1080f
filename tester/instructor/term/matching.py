"""Finds the student whom a file name or a row of a list refers to. All downloads and lists are matched here.

The evidence is tried in this order:

1. the `--names` file;
2. ids, including Moodle's participant number for this part;
3. names, first exactly and then by similar spellings.

Once one row has matched a student by id, a namesake's row in the same list cannot match that student. So namesakes with
ids are told apart automatically. It is an error if a file name or a row fits two students, or contradicts a known id.
"""

from __future__ import annotations

import difflib
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from labrpc.errors import UsageError
from tester.course.submission.submission_names import alike, readable
from tester.instructor.intake.identity import CANVAS, STEPS, Id, Identity, Spelling, owner_of, spellings, team_spelling
from tester.instructor.lists.safe_text import plain
from tester.instructor.platforms import github
from tester.instructor.term.facts import Facts
from tester.instructor.term.roster import Student

__all__ = ["Matcher", "near"]


class Matcher:
    """Matches file names and rows of lists with the students in `facts.roster`. Warnings are collected in `notes`.

    Args:
        parts: the parts that the files and lists are about. Teams and Moodle's numbers differ from part to part.
        names: maps a file name, a name or an id to the student's name, as the `--names` file does.
    """

    def __init__(self, facts: Facts, parts: Sequence[str], names: Mapping[str, str] | None = None) -> None:
        self.facts, self.parts, self.names = facts, parts, names or {}
        self.notes: list[str] = []
        self.refresh()

    def refresh(self) -> None:
        """Rebuilds the indexes. Call it after other code has changed the roster."""
        self._by_spelling: dict[Spelling, set[Student]] = defaultdict(set)
        self._by_mark: dict[Id, set[Student]] = defaultdict(set)
        roster = self.facts.roster
        self._members = {key for part in self.parts for key in roster.teams_in(part)}
        self._titles = roster.titles()
        people = [student for student in roster.students.values() if not student.is_team]
        handles = roster.handles()
        self._by_title = {names[student.key]: student for names in (self._titles, handles) for student in people}
        for student in people:
            names = {self._titles[student.key], handles[student.key], *student.names}
            for spelling in spellings(names, (value for _, value in student.ids), student.files):
                self._by_spelling[spelling].add(student)
            for mark in self._marks_of(student):
                self._by_mark[_comparable(mark)].add(student)

    def knows(self, identity: Identity) -> bool:
        return not self._by_spelling.keys().isdisjoint(identity.sought)

    def record(
        self, identities: Sequence[Identity], *, enrols: bool, among: Collection[str] = ()
    ) -> list[Student | None]:
        """Like `find`, but also stores the names and ids from `identities` in the students' roster entries.

        If `enrols` is True, unknown students are added to the roster.
        """
        self.refresh()
        found = self.find(identities, among=among)
        self._check_namesakes(identities, found)
        new: dict[object, Student] = {}
        for at, identity in enumerate(identities):
            student = found[at]
            if student is None and enrols and identity.name:
                same = identity.marks or identity.name
                student = found[at] = new[same] = new.get(same) or self.facts.roster.enrol(identity.name)
            if student is not None:
                self._learn(student, identity)
                if enrols and not identity.is_file:
                    student.is_listed = True
                    student.listed_name = _listed_name(student, identity)
        self.refresh()
        return found

    def find(self, identities: Sequence[Identity], *, among: Collection[str] = ()) -> list[Student | None]:
        """Returns the student for each identity, or None for an identity that fits nobody.

        All identities must come from one list or download.

        Args:
            among: the roster keys of the students to prefer if a name fits several.

        Raises:
            UsageError: an identity fits two students, two different people fit one student, or an id contradicts the
                roster.
        """
        found = [self._by_names_list(identity, identity.aliases) for identity in identities]
        taken = {student: identity for student, identity in zip(found, identities, strict=True) if student}
        for step in (None, *STEPS):
            now: dict[Student, Identity] = {}
            for at, identity in enumerate(identities):
                if found[at] is not None:
                    continue
                found[at] = student = (
                    self._by_id(identity) if step is None else self._by_name(identity, step, taken, among)
                )
                if student is not None and _differ(other := now.setdefault(student, identity), identity):
                    raise self._unclear(
                        identity, f"and {_described(other)} both match the known student {self._title(student)}"
                    )
            taken = now | taken
        for student, identity in list(taken.items()):
            self._join_work(student, identity, taken)
        joined = self._join_names(taken)
        return [student and joined.get(student, student) for student in found]

    def called(self, name: str, holders: Collection[Student]) -> Student | None:
        """Returns the roster entry for `name`, a student's name from the `--names` file, or None if there is none.

        If the name fits several students, the students in `holders` are preferred.
        """
        if name in self._by_title and self._by_title[name].key in self.facts.roster.students:
            return self._by_title[name]
        identity = Identity(name, "--names", (name,))
        fitting = ({student for student in self._fitting(identity, step) if not student.is_named} for step in STEPS)
        found: set[Student] = next(filter(None, fitting), set())
        return self._one(found.intersection(holders) or found, identity)

    def rename(self, student: Student, name: str) -> Student:
        """Gives `student` the `name` that the `--names` file assigns. Later downloads do not change that name."""
        if self._by_title.get(student.name) is student:
            del self._by_title[student.name]
        student.name, student.is_named, self._by_title[name] = readable(name), True, student
        student.learn(Identity(name, names=(student.name,)), ())
        return student

    def add_ids(self, ids: Mapping[str, Iterable[Id]]) -> None:
        """Stores the `ids` that the `--names` file gives for each name, if that student is in the roster by now."""
        self.refresh()
        for name, own in ids.items():
            if (student := self._by_title.get(readable(name))) is not None:
                free = (mark for mark in own if not self._by_mark.get(_comparable(mark)))
                student.learn(Identity(name, ids=tuple(free)), ())

    # -------------------------------------------------------------- the steps

    def _by_names_list(self, identity: Identity, aliases: Iterable[str]) -> Student | None:
        name = next((self.names[alias] for alias in aliases if alias in self.names), "")
        if not name:
            return None
        holders = [holder for holder in self._holders(identity) if not holder.is_named]
        student = self.called(name, holders) or (holders[0] if holders else self.facts.roster.enrol(name))
        for holder in holders:
            if holder is not student and holder.name not in self.names.values():
                self.facts.merge(holder, student)
        return self.rename(student, name)

    def _by_id(self, identity: Identity) -> Student | None:
        holders = self._holders(identity)
        if not any(holder.is_named for holder in holders) and (
            named := self._by_names_list(identity, map(alike, identity.names))
        ):
            return named
        if len(holders) == 2 and holders[0].is_anonymous != holders[1].is_anonymous:  # Moodle has revealed the name
            known, hidden = sorted(holders, key=lambda holder: holder.is_anonymous)
            own, hidden_parts = (self.facts.work.get(holder.key, {}).keys() for holder in (known, hidden))
            if own and own.isdisjoint(hidden_parts):
                self.facts.merge(hidden, known)
                holders = [known]
        if len(holders) > 1 and sum(holder.key in self.facts.work for holder in holders) <= 1:
            first, *others = sorted(holders, key=lambda holder: holder.key not in self.facts.work)
            if not any(_conflict(self._marks_of(first), self._marks_of(other)) for other in others):
                for other in others:  # two lists have known one student by different ids
                    self.facts.merge(other, first)
                holders = [first]
        if len(holders) > 1 and set.intersection(*({*holder.ids} for holder in holders)):  # in a grading of format 2
            holders = [who for who in holders if self.facts.work.get(who.key, {}).keys() & {*self.parts}] or holders
        student = self._one(holders, identity)
        if student is not None and _conflict(identity.ids, student.ids) == CANVAS:
            raise self._unclear(
                identity, f"matches the known student {self._title(student)}, but has a different Canvas ID"
            )
        return student

    def _holders(self, identity: Identity) -> list[Student]:
        """Returns the students who share an id, or Moodle's participant number, with `identity`."""
        found = {
            student
            for mark in identity.marks
            for student in self._by_mark.get(_comparable(mark), ())
            if student.key in self.facts.roster.students
            and (mark in identity.ids or self._is_participant(identity, student))
        }
        return sorted(found, key=lambda student: student.key)

    def _is_participant(self, identity: Identity, student: Student) -> bool:
        """Whether `student` really is the person in `identity`, given that their Moodle numbers are equal.

        The names decide, because Moodle numbers teams and participants separately: `Team Blue_13` is not the work of
        Participant 13.
        """
        files, names = (identity.files, student.names) if identity.is_file else (student.files, identity.names)
        in_files = [owner.student for owner in map(owner_of, files) if owner.number == identity.participant]
        words = _words(" ".join(in_files or student.names))
        is_hidden = identity.participant in words or (student.is_anonymous and not identity.is_file)
        if not names or not words or is_hidden:  # Moodle may hide the names
            return True
        if identity.is_in_a_team or student.key in self._members:  # older Moodles have `Team Blue-Cid Cole_12`
            return any(_words(name) <= words for name in names)
        return any(_words(name) & words for name in names)

    def _fitting(self, identity: Identity, step: int) -> Counter[Student]:
        found = (student for key in identity.sought if key[0] == step for student in self._by_spelling.get(key, ()))
        return Counter(student for student in found if student.key in self.facts.roster.students)

    def _by_name(
        self, identity: Identity, step: int, taken: Mapping[Student, Identity], among: Collection[str]
    ) -> Student | None:
        counts = {
            student: count
            for student, count in self._fitting(identity, step).items()
            if not (student in taken and _differ(taken[student], identity))
            and _conflict(identity.ids, student.ids) != CANVAS
        }
        fitting = [student for student in counts if not _conflict(identity.marks, self._marks_of(student))]
        if not fitting and (other := next(iter(counts), None)):
            raise self._unclear(identity, f"may be {self._title(other)} or another student with that name")
        fitting = [student for student in fitting if counts[student] == max(map(counts.__getitem__, fitting))]
        if not identity.is_file and not identity.marks:
            fitting = [student for student in fitting if not _is_renamed(student, identity.name)] or fitting
        return self._one([student for student in fitting if student.key in among] or fitting, identity)

    def _join_work(self, student: Student, identity: Identity, taken: dict[Student, Identity]) -> None:
        """Gives `student` any work that was handed in under one of the student's ids, such as a login.

        Until a list linked that id to the student, the work had a roster entry of its own. That entry is merged into
        `student`. Nothing happens if `student` has work already.

        Args:
            identity: the list's row for `student`.
            taken: maps each student who has been matched in this list to the matching row.
        """
        if student.key in self.facts.work or student.is_named or identity.is_file or not identity.ids:
            return
        by_ids = replace(identity, names=(), files=(), hints=())
        others = {found for step in STEPS for found in self._fitting(by_ids, step)} - taken.keys()
        if len(others) == 1 and not (other := others.pop()).is_listed and not other.ids:
            student.name, student.is_named = other.name, other.is_named
            self.facts.merge(other, student)

    def _join_names(self, taken: Mapping[Student, Identity]) -> dict[Student, Student]:
        """Merges pairs of roster entries that are really one student: one entry has only an id, the other only a name.

        Such a pair arises when one list has only ids and another only names. A row in `taken` that has both reveals the
        pair. The entry with the name stays. Returns a dict from each removed entry to the entry that stays.
        """
        nameless: dict[Student, Student] = {}
        for student, identity in taken.items():
            if student.names or student.key not in self.facts.roster.students:
                continue
            fitting = ([s for s in self._fitting(identity, step) if not s.ids and s not in taken] for step in STEPS)
            other = self._one(next(filter(None, fitting), []), identity)
            if other is not None and (first := nameless.setdefault(other, student)) is not student:
                raise self._unclear(
                    identity, f"and {_described(taken[first])} both match the known student {self._title(other)}"
                )
        for other, student in nameless.items():
            self.facts.merge(student, other)
        return {student: other for other, student in nameless.items()}

    def _learn(self, student: Student, identity: Identity) -> None:
        is_sure = student in self._holders(identity) or not self.names.keys().isdisjoint(identity.aliases)
        known, given = ([value for _, value in ids if "@" in value] for ids in (student.ids, identity.ids))
        if known and given and not is_sure and {*known}.isdisjoint(given):
            text = (
                f"{identity.name} ({given[0]}) is matched by name alone with a known student whose address is "
                f"{' or '.join(known)}; check that this is the same student"
            )
            self.notes.append(f"{identity.where}: {plain(text)}")
            identity = replace(identity, ids=())
        if identity.is_file and not student.is_named and identity.name != student.name:
            is_first = student.key not in self.facts.work and student.key not in self.facts.shown
            is_new = all(owner_of(file).student != identity.name for file in student.files)
            if is_new and not is_first and (is_sure or identity.name not in student.names):
                self.notes.append(
                    plain(f"the submission {identity.where} counts for {self._title(student)}, who was graded before")
                )
            if is_first or (is_new and is_sure):
                student.name = readable(identity.name)
            if is_new and is_sure and not is_first and not any(kind == CANVAS for kind, _ in identity.ids):
                student.listed_name = ""  # the student has a new name, which the lists do not have yet
        if identity.names and not student.names and student.name.isdigit():  # only an id was known
            student.name = readable(identity.name)
        own = (mark for mark in identity.ids if self._is_free(mark, student))
        student.learn(replace(identity, ids=tuple(own)), self.parts)

    def _is_free(self, mark: Id, student: Student) -> bool:
        holders = self._by_mark.get(_comparable(mark), ())
        return all(holder is student or holder.key not in self.facts.roster.students for holder in holders)

    def _marks_of(self, student: Student) -> list[Id]:
        numbers = (number for part in self.parts for number in student.participants.get(part, ()))
        return [*student.ids, *(("participant", number) for number in numbers)]

    # -------------------------------------------------------------- errors

    def _check_namesakes(self, identities: Sequence[Identity], found: Sequence[Student | None]) -> None:
        """Raises `UsageError` if a list shows that a roster entry may mix the work of two students with the same name.

        That can happen if several files were matched to the entry by name alone, before the namesake was known.
        """
        pairs = [(row, student) for row, student in zip(identities, found, strict=True) if not row.is_file]
        new = {row.name for row, student in pairs if student is None and row.marks}
        for row, student in pairs:
            if student is None or student.ids or student.is_named or row.name not in new.intersection(student.names):
                continue
            if len(files := {work.handed_in for work in self.facts.work.get(student.key, {}).values()} - {""}) > 1:
                clash = (
                    f"two students are called {row.name}, so {' and '.join(sorted(files))} may have different authors"
                )
                how = (
                    "with --names FILE, a list with the columns name,student and, for each file, a line such as "
                    f"`{min(files)},Ann Lee`"
                )
                raise UsageError(plain(f"{row.where}: {clash}; say who submitted each file {how}"))

    def _one(self, students: Collection[Student], identity: Identity) -> Student | None:
        if len(students) > 1:
            raise self._unclear(identity, f"may be {' or '.join(sorted(map(self._title, students)))}")
        return next(iter(students), None)

    def _title(self, student: Student) -> str:
        title = self._titles.get(student.key, student.name)
        marks = [*(value for _, value in student.ids), *(file for file in student.files[::-1] if file != title)]
        return f"{title} [{marks[0]}]" if marks and marks[0] not in title else title

    def _unclear(self, identity: Identity, what: str) -> UsageError:
        how = "identify the student by the exact name, an e-mail address, an ID or the name of the submitted file"
        if identity.is_file or identity.marks:
            alias = identity.where if identity.is_file else (*identity.ids, ("", identity.participant))[0][1]
            how = (
                "say who this is with --names FILE, a list with the columns name,student and the line "
                f"`{alias},NAME`; NAME is the known student's name, or a new name if this is a different person"
            )
        return UsageError(plain(f"{identity.where}: {_described(identity)} {what}; {how}"))


def near(name: str, names: Iterable[str]) -> str:
    """Returns " (did you mean X?)" with the most similar of `names`, or "" if none is similar."""
    known = {alike(other): other for other in names}
    found = difflib.get_close_matches(alike(" ".join(name.split(",")[::-1])), known, 1)
    return f" (did you mean {plain(known[found[0]])}?)" if found else ""


def _comparable(mark: Id) -> Id:
    """Returns `mark` with its kind set to "", so that an e-mail address or a login matches whatever its column is.

    The numbers of Canvas, GitHub and Moodle keep their kind, since they are meaningful only within that system.
    """
    return mark if mark[0] in (CANVAS, github.ID, "participant") else ("", mark[1])


def _conflict(some: Collection[Id], others: Collection[Id]) -> str:
    """Returns a kind of id, such as "email", on which `some` and `others` disagree, or "" if there is none.

    They disagree on a kind if both have ids of that kind, but share none of them. If they disagree on several kinds,
    one of which is Canvas's ID, that kind is returned, since Canvas's ID never changes.
    """
    kinds = ({kind for kind, _ in some} & {kind for kind, _ in others}) - {mark[0] for mark in some if mark in others}
    return CANVAS if CANVAS in kinds else min(kinds, default="")


def _differ(first: Identity, second: Identity) -> bool:
    """Whether two rows of one list, or two files of one download, refer to different people."""
    if first.marks and second.marks:
        return bool(_conflict(first.marks, second.marks))
    return first.is_file and first.name != second.name


def _listed_name(student: Student, line: Identity) -> str:
    """Returns the new `listed_name` of `student`, given the student's row `line` in a list.

    That is normally the name in the row. The old name is kept if the row has only an id, or if the row's name adds no
    word to the old name.
    """
    is_id = not line.names or any(alike(line.name) == value for _, value in student.ids) or "@" in line.name
    return student.listed_name if is_id or _words(line.name) <= _words(student.listed_name) else readable(line.name)


def _is_renamed(student: Student, name: str) -> bool:
    """Whether the `--names` file has given `student` a name other than `name`.

    An appended id does not count: `Wei Li (wei@example.edu)` is still Wei Li.
    """
    return student.is_named and student.name not in (name, *(f"{name} ({value})" for _, value in student.ids))


def _described(identity: Identity) -> str:
    return f"{identity.name} ({min(identity.marks)[1]})" if identity.marks else identity.name


def _words(name: str) -> set[str]:
    return set(re.findall(r"\w+", team_spelling(name)))
