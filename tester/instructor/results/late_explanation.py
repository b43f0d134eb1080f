"""Tells a student when a part was due and was submitted, and how the course's late rule gives its percentage."""

from __future__ import annotations

import contextlib
import datetime
import math
from fractions import Fraction

from tester.course.grading.scores import PartScore
from tester.course.settings.days_late import shown_days
from tester.course.settings.point_rules import LateRule
from tester.instructor.results.score_sentences import counted, percentage
from tester.instructor.spreadsheets.safe_text import plain


def submission_facts(part: PartScore) -> list[str]:
    """Returns a sentence each for the team, the deadline and the time of submission, as far as they are known."""
    facts = []
    if part.team:
        facts.append(f"Team: {plain(part.team)}.")
    if part.deadline is not None:
        facts.append(f"Deadline: {_time(part.deadline, part)}.")
    source = f", according to {plain(part.time_source)}" if part.time_source else ""
    if part.submitted_at is not None:
        facts.append(f"Submitted: {_time(part.submitted_at, part)}{source}.")
    elif part.submission.days_late:
        facts.append(f"Submitted {shown_days(part.submission.days_late)} late{source}.")
    elif source:
        facts.append(f"Not late{source}.")
    return facts


def _time(moment: datetime.datetime, part: PartScore) -> str:
    """Formats `moment` in the time zone of the part's deadline, so that the two can be compared."""
    if part.deadline is not None:
        with contextlib.suppress(OverflowError):  # a student can give a commit any date
            moment = moment.astimezone(part.deadline.tzinfo)
    seconds = f":{moment:%S}" if moment.second else ""
    return f"{moment:%Y-%m-%d %H:%M}{seconds} {moment:%Z}".rstrip()


def late_steps(part: PartScore) -> list[str]:
    """Returns the sentences that lead from the lateness of a late part to `part.late_percent`."""
    allowed, rule = part.allowed, part.late
    days = allowed.days_beyond(part.submission.days_late)
    steps = [f"The work is {shown_days(part.submission.days_late)} late."]
    if allowed.extension:
        rest = f"leaves {shown_days(days)}" if days else "covers that"
        steps.append(f"Your extension of {shown_days(allowed.extension)} {rest}.")
    if not days:
        return steps
    if not rule.percent_per_day or not rule.most_percent:
        return [*steps, "The course deducts nothing for late work."]
    if rule.grace_hours:
        grace = f"the grace period of {shown_days(rule.grace_hours / 24)}"
        if not rule.taken(Fraction(1), days):
            return [*steps, f"That is within {grace}."]
        steps.append(f"That is beyond {grace}.")
    return [*steps, _rule(rule), _charged_days(math.ceil(days), part)]


def _rule(rule: LateRule) -> str:
    most = f", up to {percentage(rule.most_percent)}" if rule.most_percent < 100 else ""
    return f"Each started day costs {percentage(rule.percent_per_day)} of the tests' points{most}."


def _charged_days(started_days: int, part: PartScore) -> str:
    days = counted(started_days, "started day")
    if part.allowed.slip_days:
        days += f", less {counted(part.allowed.slip_days, 'slip day')},"
    verb = "costs" if started_days == 1 else "cost"
    return f"So {days} {verb} {percentage(part.late_percent)}."
