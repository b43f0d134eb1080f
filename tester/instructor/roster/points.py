"""Computes lateness, slip days, penalties and points. Every table, report and upload takes its points from here."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace

from msgspec import structs

from tester.base.garbage_collection import collection_paused
from tester.course.grading.allowances import Allowance, with_slip_days
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.scores import PartScore, SubmissionScore, score, score_submission
from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.semester_records import SemesterRecords, Work

Outcomes = Callable[[str], Sequence[Outcome]]
"""A function that takes a submission's digest, and returns the outcomes of that submission's runs."""


@dataclass
class Points:
    """The points of a semester. The dicts are indexed by roster key, and the first two are sorted by name.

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
        combined = []
        for key, by_part in self.refused.items():
            if key not in self.scores:
                refusals = list(by_part.values())
                reasons = dict.fromkeys(refusal.reason for refusal in refusals)
                combined.append(replace(refusals[0], reason="; ".join(reasons)))
        return combined


@collection_paused()
def derive(records: SemesterRecords, rules: Rules, outcomes: Outcomes) -> Points:
    """Computes every student's points. It has no side effects, and takes time linear in the number of students."""
    counted = records.counted()
    titles = records.roster.titles()
    found = Points(elsewhere=_elsewhere(records, counted, titles))
    for key, folder in _folders(records, counted.keys()).items():
        works = counted.get(key, {})
        student = records.roster.students.get(key)  # None for the key of an extra submission
        title = titles.get(key) or next(iter(works.values())).original
        row = _Row(rules, folder, title, works, records.exceptions.get(key, {}), found.elsewhere.get(key, {}))
        if row.refused:
            found.refused[key] = row.refused
        if row.has_points:
            found.scores[key] = replace(
                row.score(outcomes),
                scales=tuple(scale for scale in records.scales if row.refused.keys().isdisjoint(scale.parts)),
                is_trial=student is not None and student.is_trial,
            )
    return found


def _folders(records: SemesterRecords, with_work: Set[str]) -> dict[str, str]:
    """Maps the key of everybody who has work, or points by hand, to their results folder. It is sorted by folder."""
    students = records.roster.students
    handles = records.roster.handles()
    by_hand = {key for key, own in records.exceptions.items() if any(grant.is_by_hand for grant in own.values())}
    folders = {}
    for key in with_work | (by_hand & students.keys()):
        # An extra submission has no roster entry, so its folder is named after its key.
        folders[key] = students[key].folder(handles[key]) if key in students else key
    return dict(sorted(folders.items(), key=lambda item: item[1]))


class _Row:
    """The work and the exceptions that make up one row of the results, which belongs to a student or a team.

    Args:
        folder: the name of the row's results folder.
        title: the name that the results show.
        works, exceptions: the row's entries in `counted()` and in `exceptions` of the `SemesterRecords`.
        elsewhere: the row's entry in `Points.elsewhere`.
    """

    def __init__(
        self,
        rules: Rules,
        folder: str,
        title: str,
        works: Mapping[str, Work],
        exceptions: Mapping[str, Allowance],
        elsewhere: Mapping[str, str],
    ) -> None:
        self._course = rules
        self._exceptions = exceptions
        self._elsewhere = elsewhere
        original = "" if title == folder else title
        self._nothing = Submission(folder, "", {}, original=original)
        """Stands in for the submission of a part that has none."""
        self._work = {
            part: replace(works[part], name=folder, original=original) for part in rules.parts if part in works
        }
        self.refused = {
            part: work for part, work in self._work.items() if isinstance(work, Refusal) and not self._is_set(part)
        }

    def _is_set(self, part: str) -> bool:
        """Whether the instructor has set the points of `part`, so that its work does not matter."""
        return part in self._exceptions and self._exceptions[part].points is not None

    @property
    def has_points(self) -> bool:
        """Whether any part has work that is not refused, or has points by hand and no work."""
        if self._work.keys() - self.refused.keys():
            return True
        return any(grant.is_by_hand for part, grant in self._exceptions.items() if part not in self._work)

    def score(self, outcomes: Outcomes) -> SubmissionScore:
        submissions = self._submissions()
        allowed, slip_days_left = with_slip_days(self._allowances(submissions), submissions.values(), self._course)
        scored: dict[str, PartScore] = {}
        for part in self._course.parts:
            if part not in submissions:
                scored[part] = self._score_without_submission(part)
            elif part not in scored:
                scored |= self._score_same_code(submissions[part], submissions, outcomes)
        parts = (replace(scored[part], allowed=allowed.get(part, Allowance())) for part in self._course.parts)
        return SubmissionScore(
            tuple(parts),
            slip_days_left=slip_days_left,
            refused=reasons_for(self.refused),
            is_partial=not all(map(self._is_set, self._elsewhere)),
        )

    def _submissions(self) -> dict[str, Submission]:
        """Returns the submission of each part that has one, with its days late under the current due date."""
        submissions = {}
        for part, work in self._work.items():
            if isinstance(work, Submission):
                days_late = work.arrival.days_late(work.days_late, self._course.due_at(part), self._course.timezone)
                submissions[part] = replace(work, days_late=days_late)
        return submissions

    def _allowances(self, submissions: Mapping[str, Submission]) -> dict[str, Allowance]:
        """Returns the exceptions, with each new deadline converted into the days of extension that it gives."""
        allowed = dict(self._exceptions)
        for part, submission in submissions.items():
            grant = allowed.get(part)
            if grant is not None and grant.until is not None:
                days = submission.arrival.days_until(grant.until, self._course.due_at(part), self._course.timezone)
                allowed[part] = structs.replace(grant, extension=days)
        return allowed

    def _score_without_submission(self, part: str) -> PartScore:
        if part in self._work:
            why = "it was refused"
            stand_in = replace(self._nothing, handed_in=self._work[part].handed_in)
        else:
            why = self._elsewhere.get(part, "nothing was submitted")
            stand_in = self._nothing
        return score_submission(stand_in, self._course.of_part(part), (), absent={part: why}).parts[0]

    def _score_same_code(
        self, submission: Submission, submissions: Mapping[str, Submission], outcomes: Outcomes
    ) -> dict[str, PartScore]:
        """Scores all parts with the code of `submission` together, because a failure to start may apply to them all."""
        parts = [part for part, other in submissions.items() if other.digest == submission.digest]
        results = score(submission, outcomes(submission.digest), self._course, parts).parts
        return {result.part: replace(result, submission=submissions[result.part]) for result in results}


def students_without_work(records: SemesterRecords, parts: Collection[str]) -> list[str]:
    """Returns the roster keys of the students who have handed in nothing for any of `parts`, alone or in a team.

    Students with points set by hand are left out.
    """
    done = {key for key, works in records.work.items() if not works.keys().isdisjoint(parts)}
    done |= _members_of(records, parts, authors=done)
    done |= _with_points_by_hand(records, parts)
    return [
        key for key, who in records.roster.students.items() if key not in done and not (who.is_team or who.is_trial)
    ]


def _members_of(records: SemesterRecords, parts: Collection[str], *, authors: Collection[str]) -> set[str]:
    """Returns the members of the teams in `parts` whose work is stored under one of the keys in `authors`."""
    return {key for part in parts for key, team in records.roster.teams_in(part).items() if team.author in authors}


def _with_points_by_hand(records: SemesterRecords, parts: Collection[str]) -> set[str]:
    return {key for key, own in records.exceptions.items() for part in parts if part in own and own[part].is_by_hand}


def missing_students(records: SemesterRecords, parts: Sequence[str]) -> dict[str, list[str]]:
    """Maps each student's name to the `parts` for which the student has no work. The names are sorted."""
    titles = records.roster.titles()
    found: dict[str, list[str]] = {}
    for part in parts:
        for key in students_without_work(records, [part]):
            found.setdefault(titles[key], []).append(part)
    return dict(sorted(found.items()))


def _elsewhere(
    records: SemesterRecords, counted: Mapping[str, Mapping[str, Work]], titles: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Returns `Points.elsewhere`. `counted` and `titles` are the results of the methods with these names."""
    found: dict[str, dict[str, str]] = {}
    teams_with_row = []
    for part, teams in records.roster.teams.items():
        for team in teams:
            if part not in counted.get(team.author, ()):
                continue  # the team has no work, or its work counts as each member's own
            teams_with_row.append(team)
            for key in team.members:
                if part not in counted.get(key, ()):
                    found.setdefault(key, {})[part] = f"the work is graded in the row of the team {titles[team.author]}"
    why = "the members did not work in this team, so their work is graded in other rows"
    for team in teams_with_row:
        parts_of_members = {part for key in team.members for part in (*counted.get(key, ()), *found.get(key, ()))}
        found.setdefault(team.author, {}).update(dict.fromkeys(parts_of_members - counted[team.author].keys(), why))
    return found


def reasons_for(refused: Mapping[str, Refusal]) -> str:
    """Returns a text such as `2A, 2B: the zip is damaged` for the refusals of each part."""
    parts_by_reason: dict[str, list[str]] = {}
    for part, refusal in refused.items():
        parts_by_reason.setdefault(refusal.reason, []).append(part)
    return "; ".join(f"{', '.join(parts)}: {reason}" for reason, parts in parts_by_reason.items())
