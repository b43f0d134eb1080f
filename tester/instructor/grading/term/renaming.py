"""Applies the list of `--names` to the students who are in the roster already.

A line renames a student, or joins two entries that are one student. If it names only some of a student's files, or if
the list still has that student, it gives those files or that id to the other student.
"""

from __future__ import annotations

from collections import defaultdict

from tester.course.grade.folders_and_archives import plain_name
from tester.course.grade.submission_names import alike
from tester.instructor.grading.term.facts import Work
from tester.instructor.grading.term.identity import owner_of
from tester.instructor.grading.term.matching import Matcher
from tester.instructor.grading.term.roster import Student

__all__ = ["apply_names"]


def apply_names(matcher: Matcher) -> None:
    """Changes the roster and whose the stored work is.

    Raises:
        UsageError: see `Facts.merge`.
    """
    facts, wanted = matcher.facts, {*matcher.names.values()}
    holders: dict[str, set[Student]] = defaultdict(set)
    for each in facts.roster.students.values() if wanted else ():
        of_work = (alias for work in facts.work.get(each.key, {}).values() for alias in _aliases(work))
        for alias in (*map(alike, (*each.names, *each.files)), *(value for _, value in each.ids), *of_work):
            holders[alias].add(each)
    for alias, name in matcher.names.items():
        found = [each for each in holders[alias] if each.key in facts.roster.students and not each.is_team]
        if len(found) != 1:
            continue
        [holder], target = found, matcher.called(name)
        work = facts.work.get(holder.key, {})
        parts = [part for part, each in work.items() if alias in _aliases(each)]
        is_some = 0 < len(parts) < len(work) and owner_of(work[parts[0]].handed_in).system != "Canvas"
        if target is not holder and (holder.name in wanted or is_some or (holder.is_named and target and parts)):
            target = target or facts.roster.enrol(name)
            facts.move(holder, target, parts)
            target.ids += [each for each in holder.ids if each[1] == alias]
            holder.ids = [each for each in holder.ids if each[1] != alias]
            holder.names = [each for each in holder.names if alike(each) != alias]
        elif target is not None and target is not holder:
            facts.merge(holder, target, matcher.parts)
        matcher.rename(target or holder, name)
    matcher.refresh()


def _aliases(work: Work) -> set[str]:
    """What a line may call the file of this work. `original` is the name that it was handed in under."""
    if not work.handed_in:
        return {alike(work.original)}
    owner = owner_of(work.handed_in)
    return {*map(alike, (work.handed_in, plain_name(work.handed_in), f"{owner.student}_{owner.number}"))}
