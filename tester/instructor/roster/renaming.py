"""Applies the `--names` file to the students who are in the roster already.

Each row of that file assigns a file name, a name or an id to a student. A row can have one of three effects:

- It renames a roster entry.
- It merges two entries that are really one student.
- It splits an entry, so that only the file or the id in the row moves to the row's student. This happens if the row
  covers only some of the entry's files, or if another row still uses the entry's current name for a student.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping

from labrpc.errors import UsageError
from tester.course.submission.folders_and_archives import plain_name
from tester.course.submission.submission_names import alike
from tester.instructor.roster.downloads.identity import owner_of
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.roster import Student
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.safe_text import plain


def apply_names(matcher: Matcher) -> None:
    """Applies the rows of the `--names` file (`matcher.names`) to the roster and the stored work.

    All rows take effect together, so two rows can swap the work of two students.

    Raises:
        UsageError: the rows contradict each other.
    """
    holders = _holders_by_alias(matcher.records) if matcher.names else {}
    merges: dict[Student, Student] = {}
    for alias, name in matcher.names.items():
        found = [student for student in holders.get(alias, ()) if not student.is_team]
        if len(found) == 1:
            merges |= _apply_row(matcher, alias, name, found[0])
    for source, target in merges.items():
        if target in merges:
            raise UsageError(
                plain(
                    f"the --names file calls one student both {target.name} and {merges[target].name}; use only one "
                    "of these names in the column `student`"
                )
            )
        matcher.records.merge(source, target)
    matcher.refresh()


def _holders_by_alias(records: SemesterRecords) -> dict[str, set[Student]]:
    """Maps each text by which a row may refer to a roster entry to the entries that it fits."""
    holders: dict[str, set[Student]] = defaultdict(set)
    for student in records.roster.students.values():
        of_work = (alias for work in records.work.get(student.key, {}).values() for alias in _aliases(work))
        for alias in (*map(alike, (*student.names, *student.files)), *student.id_values, *of_work):
            holders[alias].add(student)
    return holders


def _apply_row(matcher: Matcher, alias: str, name: str, holder: Student) -> dict[Student, Student]:
    """Applies the row that assigns `alias`, which belongs to the entry `holder`, to the student called `name`.

    Returns the merge that must follow after all rows, as {source: target}, or {} if renaming was enough.
    """
    records = matcher.records
    target = matcher.called(name, [holder])
    if target is holder:
        matcher.rename(holder, name)
        return {}
    work = records.work.get(holder.key, {})
    parts = _parts_meant(work, alias, matcher.names)
    is_name_in_use = holder.name in matcher.names.values()
    is_between_named_students = holder.is_named and target is not None and bool(parts)
    source = holder
    if is_name_in_use or is_between_named_students or _covers_only_some(work, alias):
        if target is None:
            target = records.roster.enrol(name)
        source = _split(records, holder, alias, parts)
    matcher.rename(target or holder, name)
    return {} if target is None else {source: target}


def _parts_meant(work: Mapping[str, Work], alias: str, names: Mapping[str, str]) -> list[str]:
    """Returns the parts whose file `alias` names, then those whose author it names and whose file has no row."""
    parts = [part for part, entry in work.items() if alias in _aliases(entry)]
    for part, entry in work.items():
        if alias == _author(entry) and names.keys().isdisjoint(_aliases(entry)):
            parts.append(part)
    return parts


def _covers_only_some(work: Mapping[str, Work], alias: str) -> bool:
    """Whether `alias` names some files of `work`, but not all. A file from Canvas stands for its author's ID."""
    named = [entry for entry in work.values() if alias in _aliases(entry)]
    return 0 < len(named) < len(work) and owner_of(named[0].handed_in).system != "Canvas"


def _split(records: SemesterRecords, holder: Student, alias: str, parts: Collection[str]) -> Student:
    """Moves the work of `holder` in `parts` to a new roster entry, and returns that entry.

    The names, files and ids that belong to the work move with it. `alias` is the file name or id by which the `--names`
    file refers to the work.
    """
    new = records.roster.enrol(f"the author of {alias}")
    records.move(holder, new, parts)
    texts = {alias}
    if not holder.is_listed:
        moved = {*map(_author, records.work.get(new.key, {}).values())}
        kept = {*map(_author, records.work.get(holder.key, {}).values())}
        texts |= moved - kept - {alike(holder.name)}
    new.ids = [pair for pair in holder.ids if pair[1] in texts]
    new.names = [name for name in holder.names if alike(name) in texts]
    new.files += [file for file in holder.files if alike(plain_name(file)) in texts]
    _forget(holder, new)
    return new


def _forget(holder: Student, other: Student) -> None:
    """Removes the ids, names and files of `other` from `holder`."""
    holder.ids = [pair for pair in holder.ids if pair not in other.ids]
    holder.names = [name for name in holder.names if name not in other.names]
    holder.files = [file for file in holder.files if file not in other.files]


def _author(work: Work) -> str:
    """Returns a label for the author of `work`: Canvas's ID, or else the name or login. It is the same in all parts."""
    owner = owner_of(work.handed_in)
    return owner.number if owner.system == "Canvas" else alike(work.original)


def _aliases(work: Work) -> set[str]:
    """Returns the texts by which a row of `--names` may refer to the file of `work`."""
    if not work.handed_in:
        return {alike(work.original)}
    owner = owner_of(work.handed_in)
    return {*map(alike, (work.handed_in, plain_name(work.handed_in), f"{owner.student}_{owner.number}"))}
