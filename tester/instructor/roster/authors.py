"""Finds the student or the team that each submission of a download belongs to."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from labrpc.errors import UsageError
from tester.course.submission.submission import Refusal
from tester.course.submission.submission_names import alike
from tester.instructor.roster.downloads.identity import CANVAS, Identity, identity_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn, one_of
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.roster import Roster, Student, Team
from tester.instructor.roster.semester_records import SECOND
from tester.instructor.roster.team_index import TeamIndex
from tester.instructor.spreadsheets.safe_text import plain


def by_author(matcher: Matcher, download: Sequence[HandIn]) -> dict[str, HandIn]:
    """Maps each author's roster key to the author's submission. Unknown students are added to the roster.

    If an author has several submissions, at most one is graded.

    Raises:
        UsageError: it is unclear which student a file belongs to, or a member of a team also handed in work alone.
    """
    identities = [identity_of(hand_in) for hand_in in download]
    namesakes = _Namesakes(matcher)
    index = TeamIndex(matcher.records.roster)
    teams = [_team(matcher, index, identity) for identity in identities]
    alone = [identity for identity, team in zip(identities, teams, strict=True) if team is None]
    students = iter(matcher.record(alone, enrols=True))
    submissions: dict[str, list[HandIn]] = {}
    for hand_in, identity, team in zip(download, identities, teams, strict=True):
        author = team or next(students)
        assert author is not None
        namesakes.check_in_download(author, identity, hand_in.among)
        if team is None:
            namesakes.warn_if_graded_before(author, identity)
        file = hand_in.handed_in if team else hand_in.result.handed_in
        result = replace(hand_in.result, name=author.key, original=identity.name, handed_in=file)
        submissions.setdefault(author.key, []).append(replace(hand_in, result=result))
    return _one_for_each_author(matcher, submissions)


class _Namesakes:
    """Watches for different authors with the same name. Create it before the download is matched with the roster."""

    def __init__(self, matcher: Matcher) -> None:
        self._notes = matcher.notes
        students = matcher.records.roster.students
        self._earlier_keys = {*students}
        with_work = (who for who in students.values() if who.key in matcher.records.work)
        self._names_with_work = {alike(name) for who in with_work for name in who.names}
        self._first_by_name: dict[str, tuple[Student, Identity]] = {}

    def check_in_download(self, author: Student, identity: Identity, download_path: str) -> None:
        """Raises `UsageError` if an earlier file has another author of this name, and nothing tells the two apart."""
        other, twin = self._first_by_name.setdefault(identity.name, (author, identity))
        if other is author or any(student.is_named or student.ids for student in (author, other)):
            return
        clash = plain(f"{download_path} has two students called {identity.name}: {twin.where} and {identity.where}")
        how = (
            "with --names FILE, a list with the columns name,student and, for each submission, a line such as "
            f"`{plain(identity.where)},Ann Lee`"
        )
        raise UsageError(f"{clash}; tell them apart {how}")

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


def _one_for_each_author(matcher: Matcher, submissions: dict[str, list[HandIn]]) -> dict[str, HandIn]:
    roster = matcher.records.roster
    for part in matcher.parts:
        _check_not_alone_and_in_team(roster, part, submissions)
    chosen: dict[str, HandIn] = {}
    for key, own in submissions.items():
        chosen |= _choose_one(roster.students[key], own)
    return chosen


def _check_not_alone_and_in_team(roster: Roster, part: str, authors: Collection[str]) -> None:
    for key, team in roster.teams_in(part).items():
        if team.is_shared and key in authors and team.author in authors:
            name = roster.students[key].name
            both = plain(f"{name} would have 2 submissions, one alone and one with the team {team.name}")
            raise UsageError(f"{both}; remove one of the submissions, or correct the team with --teams")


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
        if _is_sent_by_stranger(identity, team, matcher.records.roster):
            matcher.notes.append(
                plain(
                    f"{identity.where} was submitted with a Canvas ID that belongs to no member of the team "
                    f"{team.name}; check your list of that team's members"
                )
            )
    return author


def _is_sent_by_stranger(file: Identity, team: Team, roster: Roster) -> bool:
    """Whether the Canvas IDs of all members of `team` are known, and the id in `file` is none of them."""
    if not file.ids or not team.members:
        return False
    for key in team.members:
        canvas_ids = [(kind, value) for kind, value in roster.students[key].ids if kind == CANVAS]
        if not canvas_ids or file.ids[0] in canvas_ids:
            return False
    return True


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
