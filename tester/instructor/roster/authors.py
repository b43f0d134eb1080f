"""Finds the student or the team that each submission of a download belongs to."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from tester.course.submission.submission import Refusal
from tester.course.submission.submission_names import alike
from tester.instructor.roster.downloads.identity import Identity, identity_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn, one_of
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.roster import Roster, Student
from tester.instructor.roster.semester_records import SECOND, Unplaced
from tester.instructor.roster.team_index import TeamIndex
from tester.instructor.spreadsheets.safe_text import plain


def by_author(matcher: Matcher, download: Sequence[HandIn]) -> dict[str, HandIn]:
    """Maps each author's roster key to the author's submission. Unknown students are added to the roster.

    If an author has several submissions, at most one is graded. A file whose author is unclear is not graded, and is
    kept in `records.unplaced` until a later download settles it.
    """
    index = TeamIndex(matcher.records.roster)
    download = [_with_true_owner(hand_in, matcher.records.roster) for hand_in in download]
    identities = [identity_of(hand_in) for hand_in in download]
    namesakes = _Namesakes(matcher)
    teams = [_team(matcher, index, identity) for identity in identities]
    alone = [identity for identity, team in zip(identities, teams, strict=True) if team is None]
    students = iter(matcher.record(alone, enrols=True))
    submissions: dict[str, list[HandIn]] = {}
    for hand_in, identity, team in zip(download, identities, teams, strict=True):
        author = team or next(students)
        _note_whether_placed(matcher, identity)
        if author is None:
            continue
        if team is None:
            namesakes.warn_if_graded_before(author, identity)
        file = hand_in.handed_in if team else hand_in.result.handed_in
        result = replace(hand_in.result, name=author.key, original=identity.name, handed_in=file)
        submissions.setdefault(author.key, []).append(replace(hand_in, result=result))
    chosen: dict[str, HandIn] = {}
    for key, own in submissions.items():
        chosen |= _choose_one(matcher.records.roster.students[key], own)
    return chosen


def _with_true_owner(hand_in: HandIn, roster: Roster) -> HandIn:
    """Reads an ambiguous file name in the way that fits a known team."""
    other = hand_in.owners[0].alternative if hand_in.owners else None
    teams = (team for teams in roster.teams.values() for team in teams)
    if other is not None and any(team.is_called(other.student, hand_in.handed_in) for team in teams):
        return replace(hand_in, owners=(other,))
    return hand_in


def _note_whether_placed(matcher: Matcher, file: Identity) -> None:
    unclear = matcher.unclear.pop(file, None)
    for part in matcher.parts:
        unplaced = matcher.records.unplaced.setdefault(part, {})
        unplaced.pop(file.where, None)
        if unclear is not None:
            unplaced[file.where] = Unplaced([student.key for student in unclear.students], unclear.doubt)


class _Namesakes:
    """Watches for different authors with the same name. Create it before the download is matched with the roster."""

    def __init__(self, matcher: Matcher) -> None:
        self._notes = matcher.notes
        students = matcher.records.roster.students
        self._earlier_keys = {*students}
        with_work = (who for who in students.values() if who.key in matcher.records.work)
        self._names_with_work = {alike(name) for who in with_work for name in who.names}

    def warn_if_graded_before(self, author: Student, identity: Identity) -> None:
        """Warns if only its id makes `author` a new student. The two may be one team, whose sender has changed."""
        is_new = author.key not in self._earlier_keys
        if is_new and identity.ids and not author.is_named and alike(author.name) in self._names_with_work:
            self._notes.append(
                plain(
                    f"the student ID of {identity.where} differs from the ID of an earlier submission with the name "
                    f"{identity.name}, so the authors count as two students; if {identity.name} is a team, list the "
                    "members with --teams FILE"
                )
            )


def _team(matcher: Matcher, index: TeamIndex, identity: Identity) -> Student | None:
    """Returns the roster entry of the team that handed in a file, or None if the file is not a team's.

    `identity` is what the file's name says about its author.
    """
    aliases = (*identity.aliases, alike(identity.name))
    given = [matcher.names[alias] for alias in aliases if alias in matcher.names][:1]  # the name from `--names`, if any
    author = None
    for part in matcher.parts:
        if (team := index.of_file(part, [*given, identity.name], identity.where, matcher.notes)) is None:
            continue
        author = index.author_of(team, identity.name)
        team.author = author.key
        if given:
            author.name = given[0]
        if team.is_shared and not team.members:
            matcher.notes.append(
                plain(
                    f"{identity.where} counts for nobody: the team {team.name} has no members in {part}; list the "
                    "members with --teams FILE"
                )
            )
    return author


def _rank(hand_in: HandIn) -> int:
    """Ranks a tidy submission first, then one whose code had to be searched for, and a refused one last."""
    if isinstance(hand_in.result, Refusal):
        return 2
    return 1 if hand_in.result.found_in else 0


def _choose_one(author: Student, files: Sequence[HandIn]) -> dict[str, HandIn]:
    if all(hand_in.owners for hand_in in files) and len({hand_in.among for hand_in in files}) == 1:
        return {author.key: one_of({hand_in.handed_in: hand_in for hand_in in files})}
    first, *others = sorted(files, key=_rank)
    reason = f"there is another submission called {author.name}; only that one is graded"
    keys = {f"{author.key}{SECOND}{number}": hand_in for number, hand_in in enumerate(others, 2)}
    return {author.key: first} | {
        key: replace(hand_in, result=Refusal(key, reason, author.name)) for key, hand_in in keys.items()
    }
