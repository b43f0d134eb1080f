"""Answers the question whose work counts for a student in a part. All other modules ask this one.

A team's work is the submission that is named after the team. If there is none, and exactly one member has handed in,
it is that member's submission.
"""

from collections.abc import Mapping
from typing import NamedTuple

from tester.course.grading.doubts import Doubt, Question
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.roster import Roster, Team
from tester.instructor.spreadsheets.safe_text import plain

type WorkByAuthor = Mapping[str, Mapping[str, Work]]
"""Each author's newest submission, by roster key and then by part."""


class Counted(NamedTuple):
    """The work that counts for one roster entry.

    Attributes:
        row: the roster key of the row of the results that has the points. It is the student's own key, unless the
            student's team is graded like one student.
        team: the team whose work it is, or None if it is the student's alone.
    """

    work: Work
    row: str
    team: Team | None = None

    @property
    def author(self) -> str:
        """The roster key under which the work is stored."""
        return self.work.name


def whose_work(roster: Roster, work: WorkByAuthor, part: str) -> dict[str, Counted]:
    """Returns the work that counts for each student who has any, and for each team that has a row of its own."""
    counted = {key: Counted(by_part[part], key) for key, by_part in work.items() if part in by_part}
    for team in roster.teams.get(part, ()):
        own_work = {key: counted[key].work for key in team.members if key in counted}
        if team.author not in counted:
            if team.is_shared and len(own_work) == 1:
                [only_work] = own_work.values()
                counted |= {key: Counted(only_work, key, team) for key in team.members}
            continue
        teams_work = counted.pop(team.author).work
        if not team.is_shared:
            counted[team.author] = Counted(teams_work, team.author, team)
        for key in team.members:
            if key not in own_work or (team.is_shared and _is_graded_later(teams_work, own_work[key])):
                counted[key] = Counted(teams_work, key if team.is_shared else team.author, team)
    return counted


def _is_graded_later(work: Work, other: Work) -> bool:
    return work.receipt.last_grading > other.receipt.last_grading


def doubts_about_teams(
    roster: Roster, work: WorkByAuthor, part: str, counted: Mapping[str, Counted], *, has_list: bool
) -> dict[str, Doubt]:
    """Returns a doubt for each student for whom a teammate's work may count. `counted` is from `whose_work`.

    `has_list` says whether the instructor has given a list of teams for this very part.
    """
    doubts: dict[str, Doubt] = {}
    for team in (team for team in roster.teams.get(part, ()) if team.is_shared):
        doubts |= _about_members(team, work.get(team.author, {}).get(part), counted)
    with_team = roster.teams_in(part)
    earlier, earlier_teams = _earlier_teams(roster, part, has_list=has_list)
    for team in earlier_teams:
        if any(key in counted and key not in with_team for key in team.members):
            doubt = Doubt(
                Question.WHO,
                plain(f"a teammate from {team.name} in {earlier} has submitted work, which may be the team's"),
                f"list the teams of {part} with --teams, and leave the team empty for those who worked alone",
            )
            doubts |= {key: doubt for key in team.members if key not in counted and key not in with_team}
    return doubts


def teammates_without_work(
    roster: Roster, part: str, counted: Mapping[str, Counted], *, has_list: bool
) -> dict[str, list[str]]:
    """Maps each member of a team to the members who have no work. The arguments are as for `doubts_about_teams`."""
    _, earlier_teams = _earlier_teams(roster, part, has_list=has_list)
    teammates: dict[str, list[str]] = {}
    for team in (*earlier_teams, *roster.teams.get(part, ())):
        without_work = [key for key in team.members if key not in counted]
        teammates |= dict.fromkeys(team.members, without_work)
    return teammates


def _earlier_teams(roster: Roster, part: str, *, has_list: bool) -> tuple[str, list[Team]]:
    """Returns the last part with teams before `part`, and its teams that may still hold."""
    earlier = "" if has_list else max((other for other in roster.teams if other < part), default="")
    return earlier, [team for team in roster.teams.get(earlier, ()) if team.is_shared]


def _about_members(team: Team, teams_work: Work | None, counted: Mapping[str, Counted]) -> dict[str, Doubt]:
    alone = {key: counted[key].work for key in team.members if key in counted and counted[key].team is None}
    if not alone:
        return {}
    if teams_work is None:
        doubt = Doubt(
            Question.WHICH_WORK,
            plain(f"several other members of the team {team.name} have each submitted work"),
            "grade again with --only and with only the submission that should count, or correct the list of teams",
        )
        return {key: doubt for key in team.members if key not in counted}
    doubt = Doubt(
        Question.WHICH_WORK,
        plain(f"the download has both a submission of the team {team.name} and one of this member alone"),
        "grade the submission that should count on its own",
    )
    grading = teams_work.receipt.last_grading
    return {key: doubt for key, own in alone.items() if grading and own.receipt.last_grading == grading}
