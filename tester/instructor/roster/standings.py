"""Derives each student's standing in each part. Every table, page, report and upload only reads the result.

the facts, the rules, the runs, the findings --derive--> which work counts, its lateness, its points, and doubts
"""

import datetime
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace

from msgspec import structs

from tester.base.garbage_collection import collection_paused
from tester.course.grading.allowances import Allowance, with_slip_days
from tester.course.grading.doubts import Doubt, Question
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.scores import PartScore, SubmissionScore, score, score_submission
from tester.course.settings.arrival import ROUNDING_S
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import time_after
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.lateness import doubts_about_lateness
from tester.instructor.roster.newest_work import Work, doubt_about_order
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.slip_days import doubts_about_slip_days
from tester.instructor.roster.whose_work import Counted, doubts_about_teams, teammates_without_work

Outcomes = Callable[[str], Sequence[Outcome]]
"""A function that takes a submission's digest, and returns the outcomes of that submission's runs."""


type _CountedByPart = Mapping[str, Mapping[str, Counted]]

_YEAR_9000 = datetime.datetime(9000, 1, 1, tzinfo=datetime.UTC).timestamp()
_ABOUT_EXCEPTIONS = (Question.WHO, Question.EXCEPTION)
"""The only questions that still matter once the instructor has set a part's points."""


@dataclass(frozen=True)
class Standing:
    """What counts for one student in one part.

    Attributes:
        row: the roster key under which `Points` has the result. It is the student's own, or that of the team.
        counted: the work and the team, or None if there are only points by hand or doubts.
        score: the deadline, the lateness, slip days, exceptions, points and doubts. None if the work was refused.
    """

    row: str
    counted: Counted | None
    score: PartScore | None
    refusal: Refusal | None = None


@dataclass
class Points:
    """The points of a semester. The dicts are indexed by roster key, and the first two are sorted by name.

    Attributes:
        scores: the score of each student who has a submission, points that were set by hand, or a doubt.
        refused: each student's refused submissions, by part. A part is left out if its points were set by hand.
        elsewhere: the parts whose work is in another row, because a team is graded like one student. For a member,
            these are the team's parts. For the team, they are the parts that its members did without it. Each part
            is mapped to an explanation.
        standings: the standings by part, and then by roster key. A student who has none has submitted nothing.
    """

    scores: dict[str, SubmissionScore] = field(default_factory=dict)
    refused: dict[str, dict[str, Refusal]] = field(default_factory=dict)
    elsewhere: dict[str, dict[str, str]] = field(default_factory=dict)
    standings: dict[str, dict[str, Standing]] = field(default_factory=dict)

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
def derive(records: SemesterRecords, rules: Rules, outcomes: Outcomes, findings: Findings | None = None) -> Points:
    """Computes every standing. It has no side effects, and takes time linear in the number of students."""
    findings = findings or Findings()
    counted = {part: records.whose_work(part) for part in rules.parts}
    doubts = _doubts_by_row(records, rules, counted, findings)
    counted_by_row = _by_row(counted)
    titles = records.roster.titles()
    found = Points(elsewhere=_elsewhere(counted, counted_by_row, titles))
    for key, folder in _folders(records, counted_by_row.keys() | doubts.keys()).items():
        own = counted_by_row.get(key, {})
        student = records.roster.students.get(key)  # None for the key of an extra submission
        title = titles.get(key) or next(iter(own.values())).work.original
        exceptions, elsewhere = records.exceptions.get(key, {}), found.elsewhere.get(key, {})
        row = _Row(rules, folder, title, own, exceptions, elsewhere, doubts.get(key, {}))
        if row.refused:
            found.refused[key] = row.refused
        if row.has_points:
            found.scores[key] = replace(
                row.score(outcomes),
                scales=tuple(scale for scale in records.scales if row.refused.keys().isdisjoint(scale.parts)),
                is_trial=student is not None and student.is_trial,
            )
    about_slip_days = doubts_about_slip_days(records.roster, rules, found.scores, counted, findings.ungraded_parts)
    for (key, part), doubt in about_slip_days.items():
        found.scores[key] = _with_doubt(found.scores[key], part, doubt)
    found.standings = _standings(found, counted)
    return found


def _by_row(counted: _CountedByPart) -> dict[str, dict[str, Counted]]:
    """Returns the work that counts in each row of the results, by roster key and then by part."""
    counted_by_row: dict[str, dict[str, Counted]] = {}
    for part, by_key in counted.items():
        for key, entry in by_key.items():
            if entry.row == key:
                counted_by_row.setdefault(key, {})[part] = entry
    return counted_by_row


def _doubts_by_row(
    records: SemesterRecords, rules: Rules, counted: _CountedByPart, findings: Findings
) -> dict[str, dict[str, tuple[Doubt, ...]]]:
    """Returns all doubts except those about slip days, by the roster key of a row and then by part."""
    doubts_by_row: dict[str, dict[str, tuple[Doubt, ...]]] = defaultdict(dict)
    for part, by_key in counted.items():
        has_list = part in records.team_lists
        about_teams = doubts_about_teams(records.roster, records.work, part, by_key, has_list=has_list)
        teammates = teammates_without_work(records.roster, part, by_key, has_list=has_list)
        for key, student in records.roster.students.items():
            entry = by_key.get(key)
            grant = records.exceptions.get(key, {}).get(part, Allowance())
            if entry is None and student.is_team:
                continue  # its members have the rows
            doubts = [*findings.doubts.get((key, part), ()), about_teams.get(key)]
            # A teammate's ungraded work may be the team's, or may be what the teammate's line in a list is about.
            if entry is None:
                doubts += _about_ungraded_work(findings, teammates.get(key, ()), part)
            elif entry.team is not None:
                doubts += _about_ungraded_work(findings, entry.team.members, part)
            if entry is not None and entry.row == key:
                doubts += findings.doubts.get((entry.author, part), ())
                doubts += _about_work(records, entry, grant, rules, part)
            is_set = grant.points is not None
            if kept := [doubt for doubt in doubts if doubt and (not is_set or doubt.question in _ABOUT_EXCEPTIONS)]:
                row = key if entry is None or is_set else entry.row
                doubts_by_row[row][part] = tuple(dict.fromkeys([*doubts_by_row[row].get(part, ()), *kept]))
    return doubts_by_row


def _about_ungraded_work(findings: Findings, keys: Sequence[str], part: str) -> Iterator[Doubt]:
    doubts = (doubt for key in keys for doubt in findings.doubts.get((key, part), ()))
    return (doubt for doubt in doubts if doubt.question is Question.UNGRADED_WORK)


def _about_work(
    records: SemesterRecords, counted: Counted, grant: Allowance, rules: Rules, part: str
) -> Iterator[Doubt | None]:
    yield doubt_about_order(records.hand_ins[counted.author][part])
    if isinstance(counted.work, Submission):
        yield from doubts_about_lateness(counted.work, grant, rules, part)


def _with_doubt(total: SubmissionScore, part: str, doubt: Doubt) -> SubmissionScore:
    parts = (replace(own, doubts=(*own.doubts, doubt)) if own.part == part else own for own in total.parts)
    return replace(total, parts=tuple(parts))


def _standings(points: Points, counted: _CountedByPart) -> dict[str, dict[str, Standing]]:
    standings: dict[str, dict[str, Standing]] = {part: {} for part in counted}
    for key, total in points.scores.items():
        for scored in total.parts:
            if scored.is_graded or scored.doubts:
                standings[scored.part][key] = Standing(key, counted[scored.part].get(key), scored)
    for key, refusals in points.refused.items():  # an adjustment does not undo a refusal
        for part, refusal in refusals.items():
            standings[part][key] = Standing(key, counted[part][key], None, refusal)
    for part, by_key in counted.items():
        for key, entry in by_key.items():  # a member's own points take precedence over those in the team's row
            standings[part].setdefault(key, standings[part][entry.row])
    return standings


def _folders(records: SemesterRecords, with_work: Set[str]) -> dict[str, str]:
    """Maps each key in `with_work`, and of everybody with points by hand, to a results folder. Sorts by folder."""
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
        counted, exceptions, doubts: the row's own, by part.
        elsewhere: the row's entry in `Points.elsewhere`.
    """

    def __init__(
        self,
        rules: Rules,
        folder: str,
        title: str,
        counted: Mapping[str, Counted],
        exceptions: Mapping[str, Allowance],
        elsewhere: Mapping[str, str],
        doubts: Mapping[str, tuple[Doubt, ...]],
    ) -> None:
        self._counted = counted
        self._doubts = doubts
        self._course = rules
        self._exceptions = exceptions
        self._elsewhere = elsewhere
        original = "" if title == folder else title
        self._nothing = Submission(folder, "", {}, original=original)
        """Stands in for the submission of a part that has none."""
        self._work: dict[str, Work] = {
            part: replace(entry.work, name=folder, original=original) for part, entry in counted.items()
        }
        self.refused = {
            part: work for part, work in self._work.items() if isinstance(work, Refusal) and not self._is_set(part)
        }

    def _is_set(self, part: str) -> bool:
        """Whether the instructor has set the points of `part`, so that its work does not matter."""
        return part in self._exceptions and self._exceptions[part].points is not None

    @property
    def has_points(self) -> bool:
        """Whether any part has work that is not refused, or has points by hand or a doubt, and no work."""
        if (self._work.keys() | self._doubts.keys()) - self.refused.keys():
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
        parts = (self._completed(scored[part], allowed.get(part, Allowance())) for part in self._course.parts)
        return SubmissionScore(
            tuple(parts),
            slip_days_left=slip_days_left,
            refused=reasons_for(self.refused),
            is_partial=not all(map(self._is_set, self._elsewhere)),
        )

    def _completed(self, scored: PartScore, allowed: Allowance) -> PartScore:
        """Returns `scored` with the exceptions, the doubts, and the facts from which its lateness follows."""
        part, work = scored.part, scored.submission
        doubts = () if part in self.refused else self._doubts.get(part, ())
        if not work.digest:
            return replace(scored, allowed=allowed, doubts=doubts)
        team = self._counted[part].team
        return replace(
            scored,
            allowed=allowed,
            doubts=doubts,
            deadline=self._as_date(self._deadline_of(work, part), part),
            submitted_at=self._as_date(work.arrival.at, part),
            time_source=_time_source(work),
            team=team.name if team else "",
        )

    def _deadline_of(self, work: Submission, part: str) -> float | None:
        arrival, due = work.arrival, self._course.due_at(part)
        deadline = arrival.deadline(due)
        if deadline is None or due is None:
            return deadline
        # A course system rounds the lateness, and for work that is on time it does not tell its deadline at all.
        if abs(deadline - due) <= ROUNDING_S or (arrival.at is None and not work.days_late):
            deadline = due
        elif deadline == arrival.at:
            return None
        return max(deadline, arrival.until or time_after(deadline, arrival.extension, self._course.timezone))

    def _as_date(self, time: float | None, part: str) -> datetime.datetime | None:
        if time is None or not 0 <= time < _YEAR_9000:  # a student can give a commit any date
            return None
        due = self._course.due.get(part)
        return datetime.datetime.fromtimestamp(time, self._course.timezone or (due.tzinfo if due else datetime.UTC))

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


def _time_source(work: Submission) -> str:
    if work.receipt.is_timed_by_commit:
        return "the date of the commit"
    if work.receipt.is_untimed:
        return ""
    return "the list of late work" if work.receipt.late_list or work.days_late or work.arrival.at else ""


def students_without_work(records: SemesterRecords, points: Points, parts: Collection[str]) -> list[str]:
    """Returns the roster keys of the students who have a standing in none of `parts`."""
    people = (who for who in records.roster.students.values() if not who.is_team and not who.is_trial)
    return [who.key for who in people if not any(who.key in points.standings[part] for part in parts)]


def missing_students(records: SemesterRecords, points: Points) -> dict[str, list[str]]:
    """Maps each student's name to the parts for which the student has submitted nothing. The names are sorted."""
    titles = records.roster.titles()
    parts_by_name: dict[str, list[str]] = {}
    for part in points.standings:
        for key in students_without_work(records, points, [part]):
            parts_by_name.setdefault(titles[key], []).append(part)
    return dict(sorted(parts_by_name.items()))


def _elsewhere(
    counted: _CountedByPart, counted_by_row: _CountedByPart, titles: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Returns `Points.elsewhere`."""
    found: dict[str, dict[str, str]] = defaultdict(dict)
    teams_with_row = []
    for part, by_key in counted.items():
        for key, entry in by_key.items():
            if entry.row != key:
                found[key][part] = f"the work is graded in the row of the team {titles[entry.row]}"
            elif entry.team is not None and not entry.team.is_shared:
                teams_with_row.append(entry.team)
    why = "the members did not work in this team, so their work is graded in other rows"
    for team in teams_with_row:
        parts_of_members = {part for part, by_key in counted.items() for key in team.members if key in by_key}
        found[team.author].update(dict.fromkeys(parts_of_members - counted_by_row[team.author].keys(), why))
    return dict(found)


def reasons_for(refused: Mapping[str, Refusal]) -> str:
    """Returns a text such as `2A, 2B: the zip is damaged` for the refusals of each part."""
    parts_by_reason: dict[str, list[str]] = {}
    for part, refusal in refused.items():
        parts_by_reason.setdefault(refusal.reason, []).append(part)
    return "; ".join(f"{', '.join(parts)}: {reason}" for reason, parts in parts_by_reason.items())
