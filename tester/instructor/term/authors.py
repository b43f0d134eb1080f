"""Finds the student or the team that each submission of a download belongs to."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from labrpc.errors import UsageError
from tester.course.submission.submission import Refusal
from tester.course.submission.submission_names import alike
from tester.instructor.intake.identity import CANVAS, Identity, identity_of
from tester.instructor.intake.one_for_each_student import Taken, one_of
from tester.instructor.lists.safe_text import plain
from tester.instructor.term.facts import SECOND
from tester.instructor.term.matching import Matcher
from tester.instructor.term.roster import Student
from tester.instructor.term.team_index import TeamIndex

__all__ = ["by_author"]


def by_author(matcher: Matcher, download: Sequence[Taken]) -> dict[str, Taken]:
    """Maps each author's roster key to the author's submission. Unknown students are added to the roster.

    If an author has several submissions, at most one is graded.

    Raises:
        UsageError: it is unclear which student a file belongs to, or a member of a team also handed in work alone.
    """
    students, identities = matcher.facts.roster.students, [identity_of(taken) for taken in download]
    known = {alike(name): who for who in students.values() if who.key in matcher.facts.work for name in who.names}
    index = TeamIndex(matcher.facts.roster)
    teams = [_team(matcher, index, identity) for identity in identities]
    alone = [identity for identity, team in zip(identities, teams, strict=True) if team is None]
    before = {*students}
    found = iter(matcher.record(alone, enrols=True))
    groups: dict[str, list[Taken]] = {}
    first: dict[str, tuple[Student, Identity]] = {}
    for taken, identity, team in zip(download, identities, teams, strict=True):
        author = team or next(found)
        assert author is not None
        other, twin = first.setdefault(identity.name, (author, identity))
        if other is not author and not any(student.is_named or student.ids for student in (author, other)):
            clash = plain(f"{taken.among} has two students called {identity.name}: {twin.where} and {identity.where}")
            how = (
                "with --names FILE, a list with the columns name,student and, for each submission, a line such as "
                f"`{plain(identity.where)},Ann Lee`"
            )
            raise UsageError(f"{clash}; tell them apart {how}")
        if author.key not in before and identity.ids and not (team or author.is_named) and alike(author.name) in known:
            text = (
                f"the student ID of {identity.where} differs from the ID of an earlier submission with the name "
                f"{identity.name}, so the authors count as two "
            )
            matcher.notes.append(
                plain(f"{text}students; if {identity.name} is a team, list the members with --teams FILE")
            )
        file = taken.handed_in if team else taken.result.handed_in
        result = replace(taken.result, name=author.key, original=identity.name, handed_in=file)
        groups.setdefault(author.key, []).append(replace(taken, result=result))
    for part in matcher.parts:
        for key, own_team in matcher.facts.roster.teams_in(part).items():
            if own_team.is_shared and key in groups and own_team.author in groups:
                both = plain(
                    f"{students[key].name} would have 2 submissions, one alone and one with the team {own_team.name}"
                )
                raise UsageError(f"{both}; remove one of the submissions, or correct the team with --teams")
    return {key: work for author, own in groups.items() for key, work in _choose_one(students[author], own).items()}


def _team(matcher: Matcher, index: TeamIndex, identity: Identity) -> Student | None:
    """Returns the roster entry of the team that handed in a file, or None if the file is not a team's.

    `identity` is what the file's name says about its author.
    """
    given = [matcher.names[alias] for alias in (*identity.aliases, alike(identity.name)) if alias in matcher.names][:1]
    roster, author = matcher.facts.roster, None
    for part in matcher.parts:
        if (team := index.of_file(part, [*given, identity.name], identity.where, matcher.notes)) is None:
            continue
        author = index.author_of(team, identity.name)
        team.author, author.name = author.key, [*given, author.name][0]
        if team.is_shared and not team.members:
            matcher.notes.append(
                plain(
                    f"{identity.where} counts for nobody: the team {team.name} has no members in {part}; list the "
                    "members with --teams FILE"
                )
            )
        ids = [[pair for pair in roster.students[key].ids if pair[0] == CANVAS] for key in team.members]
        if identity.ids and ids and all(known and identity.ids[0] not in known for known in ids):
            matcher.notes.append(
                plain(
                    f"{identity.where} was submitted with a Canvas ID that belongs to no member of the team "
                    f"{team.name}; check your list of that team's members"
                )
            )
    return author


def _choose_one(author: Student, files: Sequence[Taken]) -> dict[str, Taken]:
    if all(taken.owners for taken in files) and len({taken.among for taken in files}) == 1:
        return {author.key: one_of({taken.handed_in: taken for taken in files})}
    first, *others = sorted(
        files, key=lambda taken: 2 if isinstance(taken.result, Refusal) else bool(taken.result.found_in)
    )
    reason = f"there is another submission called {author.name}; only that one is graded"
    keys = {f"{author.key}{SECOND}{number}": taken for number, taken in enumerate(others, 2)}
    return {author.key: first} | {
        key: replace(taken, result=Refusal(key, reason, author.name)) for key, taken in keys.items()
    }
