"""Applies the `--names` file to the students who are in the roster already.

Each row of that file assigns a file name, a name or an id to a student. A row can have one of three effects:

- It renames a roster entry.
- It merges two entries that are really one student.
- It splits an entry, so that only the file or the id in the row moves to the row's student. This happens if the row
  covers only some of the entry's files, or if another row still uses the entry's current name for a student.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection

from labrpc.errors import UsageError
from tester.course.submission.folders_and_archives import plain_name
from tester.course.submission.submission_names import alike
from tester.instructor.intake.identity import owner_of
from tester.instructor.lists.safe_text import plain
from tester.instructor.term.facts import Facts, Work
from tester.instructor.term.matching import Matcher
from tester.instructor.term.roster import Student

__all__ = ["apply_names"]


def apply_names(matcher: Matcher) -> None:
    """Applies the rows of the `--names` file (`matcher.names`) to the roster and the stored work.

    All rows take effect together, so two rows can swap the work of two students.

    Raises:
        UsageError: the rows contradict each other.
    """
    facts, wanted = matcher.facts, {*matcher.names.values()}
    holders: dict[str, set[Student]] = defaultdict(set)
    for student in facts.roster.students.values() if wanted else ():
        of_work = (alias for work in facts.work.get(student.key, {}).values() for alias in _aliases(work))
        for alias in (*map(alike, (*student.names, *student.files)), *(value for _, value in student.ids), *of_work):
            holders[alias].add(student)
    merges: dict[Student, Student] = {}
    for alias, name in matcher.names.items():
        found = [student for student in holders[alias] if not student.is_team]
        if len(found) != 1:
            continue
        [holder], target = found, matcher.called(name, found)
        work = facts.work.get(holder.key, {})
        parts = [part for part, entry in work.items() if alias in _aliases(entry)]
        is_some = 0 < len(parts) < len(work) and owner_of(work[parts[0]].handed_in).system != "Canvas"
        parts += [
            part
            for part, entry in work.items()
            if alias == _author(entry) and matcher.names.keys().isdisjoint(_aliases(entry))
        ]
        if target is not holder and (holder.name in wanted or is_some or (holder.is_named and target and parts)):
            merges[_split(facts, holder, alias, parts)] = target = target or facts.roster.enrol(name)
        elif target is not None and target is not holder:
            merges[holder] = target
        matcher.rename(target or holder, name)
    for source, target in merges.items():
        if target in merges:
            raise UsageError(
                plain(
                    f"the --names file calls one student both {target.name} and {merges[target].name}; use only one "
                    "of these names in the column `student`"
                )
            )
        facts.merge(source, target)
    matcher.refresh()


def _split(facts: Facts, holder: Student, alias: str, parts: Collection[str]) -> Student:
    """Moves the work of `holder` in `parts` to a new roster entry, and returns that entry.

    The names, files and ids that belong to the work move with it. `alias` is the file name or id by which the `--names`
    file refers to the work.
    """
    new = facts.roster.enrol(f"the author of {alias}")
    facts.move(holder, new, parts)
    moved, kept = ({*map(_author, facts.work.get(student.key, {}).values())} for student in (new, holder))
    texts = {alias} if holder.is_listed else {alias, *(moved - kept - {alike(holder.name)})}
    new.ids = [pair for pair in holder.ids if pair[1] in texts]
    new.names = [name for name in holder.names if alike(name) in texts]
    new.files += [file for file in holder.files if alike(plain_name(file)) in texts]
    holder.ids = [pair for pair in holder.ids if pair not in new.ids]
    holder.names = [name for name in holder.names if name not in new.names]
    holder.files = [file for file in holder.files if file not in new.files]
    return new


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
