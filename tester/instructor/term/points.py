"""Computes lateness, slip days, penalties and points. Every table, report and upload takes its points from here."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from msgspec import structs

from tester.base.garbage_collection import collection_paused
from tester.course.rules.course_rules import Course
from tester.course.runs.allowances import Allowance, with_slip_days
from tester.course.runs.jobs_and_outcomes import Outcome
from tester.course.runs.scores import PartScore, SubmissionScore, score, score_submission
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.term.facts import Facts, Work

__all__ = ["Outcomes", "Points", "derive", "missing_students", "reasons_for", "without_work"]

Outcomes = Callable[[str], Sequence[Outcome]]
"""A function that takes a submission's digest, and returns the outcomes of that submission's runs."""


@dataclass
class Points:
    """The points of a term. The dicts are indexed by roster key, and the first two are sorted by the student's name.

    Attributes:
        scores: the score of each student who has a submission, or points that the instructor has set by hand.
        refused: each student's refused submissions, by part. A part is left out if its points were set by hand.
        elsewhere: the parts whose work is in another row, because a team is graded like one student. For a member,
            these are the team's parts. For the team, they are the parts that its members did without it. Each part
            is mapped to an explanation.
    """

    scores: dict[str, SubmissionScore] = field(default_factory=dict)
    refused: dict[str, dict[str, Refusal]] = field(default_factory=dict)
    elsewhere: dict[str, dict[str, str]] = field(default_factory=dict)

    @property
    def refusals(self) -> list[Refusal]:
        """The refusals of the students who have no score at all. Each student's refusals are combined into one."""
        only = (list(by_part.values()) for key, by_part in self.refused.items() if key not in self.scores)
        return [replace(own[0], reason="; ".join(dict.fromkeys(work.reason for work in own))) for own in only]


@collection_paused()
def derive(facts: Facts, course: Course, outcomes: Outcomes) -> Points:
    """Computes every student's points. It has no side effects, and takes time linear in the number of students."""
    counted, titles = facts.counted(), facts.roster.titles()
    found = Points(elsewhere=_elsewhere(facts, counted, titles))
    by_hand = {key for key, own in facts.exceptions.items() if any(grant.is_by_hand for grant in own.values())}
    handles = facts.roster.handles()
    folders = {
        key: facts.roster.students[key].folder(handles[key]) if key in titles else key
        for key in counted.keys() | by_hand & titles.keys()
    }
    for key, folder in sorted(folders.items(), key=lambda item: item[1]):
        works, allowed = counted.get(key, {}), facts.exceptions.get(key, {})
        title = titles.get(key) or next(iter(works.values())).original
        nothing = Submission(folder, "", {}, original="" if title == folder else title)
        work = {
            part: replace(works[part], name=folder, original=nothing.original) for part in course.parts if part in works
        }
        refused = {
            part: entry
            for part, entry in work.items()
            if isinstance(entry, Refusal) and allowed.get(part, Allowance()).points is None
        }
        if refused:
            found.refused[key] = refused
        if work.keys() - refused.keys() or any(allowed[part].is_by_hand for part in allowed.keys() - work.keys()):
            found.scores[key] = replace(
                _score(work, nothing, allowed, course, outcomes, found.elsewhere.get(key, {})),
                refused=reasons_for(refused),
                scales=tuple(scale for scale in facts.scales if refused.keys().isdisjoint(scale.parts)),
                is_trial=key in titles and facts.roster.students[key].is_trial,
                is_partial=any(allowed.get(part, Allowance()).points is None for part in found.elsewhere.get(key, ())),
            )
    return found


def without_work(facts: Facts, parts: Collection[str]) -> list[str]:
    """Returns the roster keys of the students who have handed in nothing for any of `parts`, alone or in a team.

    Students with points set by hand are left out.
    """
    done = {key for key, works in facts.work.items() if not works.keys().isdisjoint(parts)}
    done |= {key for part in parts for key, team in facts.roster.teams_in(part).items() if team.author in done}
    done |= {key for key, own in facts.exceptions.items() for part in parts if part in own and own[part].is_by_hand}
    return [key for key, who in facts.roster.students.items() if key not in done and not (who.is_team or who.is_trial)]


def missing_students(facts: Facts, parts: Sequence[str]) -> dict[str, list[str]]:
    """Maps each student's name to the `parts` for which the student has no work. The names are sorted."""
    titles, found = facts.roster.titles(), dict[str, list[str]]()
    for part in parts:
        for key in without_work(facts, [part]):
            found.setdefault(titles[key], []).append(part)
    return dict(sorted(found.items()))


def _elsewhere(
    facts: Facts, counted: Mapping[str, Mapping[str, Work]], titles: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Returns `Points.elsewhere`. `counted` and `titles` are the results of the methods with these names."""
    found: dict[str, dict[str, str]] = {}
    teams = [(part, team) for part, own in facts.roster.teams.items() for team in own]
    teams = [(part, team) for part, team in teams if part in counted.get(team.author, ())]
    for part, team in teams:
        for key in (key for key in team.members if part not in counted.get(key, ())):
            found.setdefault(key, {})[part] = f"the work is graded in the row of the team {titles[team.author]}"
    for _, team in teams:
        parts = {part for key in team.members for part in (*counted.get(key, ()), *found.get(key, ()))}
        why = "the members did not work in this team, so their work is graded in other rows"
        found.setdefault(team.author, {}).update(dict.fromkeys(parts - counted[team.author].keys(), why))
    return found


def _score(
    work: Mapping[str, Work],
    nothing: Submission,
    exceptions: Mapping[str, Allowance],
    course: Course,
    outcomes: Outcomes,
    elsewhere: Mapping[str, str],
) -> SubmissionScore:
    submissions, allowed = {}, dict(exceptions)
    for part, entry in work.items():
        if isinstance(entry, Submission):
            when = course.due_at(part), course.timezone
            submissions[part] = replace(entry, days_late=entry.arrival.days_late(entry.days_late, *when))
            if part in allowed and (until := allowed[part].until) is not None:
                allowed[part] = structs.replace(allowed[part], extension=entry.arrival.days_until(until, *when))
    allowed, left = with_slip_days(allowed, submissions.values(), course)
    scored: dict[str, PartScore] = {}
    for part in course.parts:
        if part not in submissions:
            why = "it was refused" if part in work else elsewhere.get(part, "nothing was submitted")
            file = work[part].handed_in if part in work else ""
            absent = score_submission(replace(nothing, handed_in=file), course.of_part(part), (), absent={part: why})
            scored[part] = absent.parts[0]
        elif part not in scored:  # score parts with the same code together: a failure to start may apply to all
            same = [other for other, entry in submissions.items() if entry.digest == submissions[part].digest]
            for result in score(submissions[part], outcomes(submissions[part].digest), course, same).parts:
                scored[result.part] = replace(result, submission=submissions[result.part])
    parts = (replace(scored[part], allowed=allowed.get(part, Allowance())) for part in course.parts)
    return SubmissionScore(tuple(parts), slip_days_left=left)


def reasons_for(refused: Mapping[str, Refusal]) -> str:
    """Returns a text such as `2A, 2B: the zip is damaged` for the refusals of each part."""
    reasons = dict.fromkeys(refusal.reason for refusal in refused.values())
    return "; ".join(f"{', '.join(part for part in refused if refused[part].reason == why)}: {why}" for why in reasons)
