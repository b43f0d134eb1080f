"""Finds the doubts about a deduction that arise from a submission's stored time and the current rules."""

import datetime
import math

from tester.course.grading.allowances import Allowance
from tester.course.grading.doubts import Doubt, Question
from tester.course.settings.arrival import ROUNDING_S
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import days_between, depends_on_zone, time_after
from tester.course.submission.submission import Submission
from tester.instructor.roster.downloads.late_list import NO_ZONE


def doubts_about_lateness(work: Submission, grant: Allowance, rules: Rules, part: str) -> list[Doubt]:
    """`grant` has the exceptions of the student for whom `work` counts."""
    doubts = [_about_commit(work, grant, rules, part)]
    if rules.late_of(part).percent_per_day:
        doubts.append(_about_extensions(work, grant, rules.due_at(part)))
        if due := rules.due.get(part):
            doubts.append(_about_unused_commit(work, due.timestamp(), rules))
            doubts.append(_about_days(work, due) if work.arrival.at is None else _about_time(work, due, rules))
    return [doubt for doubt in doubts if doubt]


def _about_commit(work: Submission, grant: Allowance, rules: Rules, part: str) -> Doubt | None:
    """Returns a doubt if the commit was chosen by an earlier deadline than the student has now."""
    due = rules.due_at(part)
    if not work.receipt.cut_off or due is None:
        return None
    deadline = max(due, grant.until or time_after(due, grant.extension, rules.timezone))
    if deadline + rules.late_of(part).grace_hours * 3600 <= work.receipt.cut_off + ROUNDING_S:
        return None
    return Doubt(
        Question.DEADLINE,
        "the graded commit was chosen by an earlier deadline than the one that applies now",
        f"fetch the repository after the new deadline, and grade {part} again, on its own",
    )


def _about_unused_commit(work: Submission, due: float, rules: Rules) -> Doubt | None:
    committed_at = work.receipt.unused_commit_at
    if committed_at is None or work.receipt.is_untimed:
        return None
    days = work.arrival.days_late(work.days_late, due, rules.timezone)
    if math.ceil(days) == math.ceil(days_between(due, committed_at, rules.timezone)):
        return None
    if work.receipt.late_list:
        evidence = f"the commit is late, but {work.receipt.late_list} does not name its author"
        remedy = "add the student's line, even if the work is on time, or grade the repository with --late-by-commit"
    else:
        evidence = "a copy of the repository has a commit of another day, which may be a repair or new work"
        remedy = "if it is a repair, delete its folder .git and grade it again; otherwise grade it with the class"
    return Doubt(Question.TIME, evidence, remedy)


def _about_days(work: Submission, due: datetime.datetime) -> Doubt | None:
    """Returns a doubt if the days were counted from another deadline, so that they may be too many or too few."""
    counted_from = work.arrival.due_then
    if counted_from is None or counted_from == due.timestamp() or work.receipt.is_untimed:
        return None
    if counted_from < due.timestamp() and not work.days_late:
        return None  # work that was on time stays on time
    before = datetime.datetime.fromtimestamp(counted_from, due.tzinfo)
    return Doubt(
        Question.DEADLINE,
        f"the days late were counted from {before:%Y-%m-%d %H:%M}, but the deadline is now {due:%Y-%m-%d %H:%M}",
        f"correct the days in {work.receipt.late_list or 'the list of late work'}, or replace them by the time of "
        "submission, in a column `timestamp`",
    )


def _about_time(work: Submission, due: datetime.datetime, rules: Rules) -> Doubt | None:
    at, deadline = work.arrival.at, work.arrival.deadline(due.timestamp())
    assert at is not None
    assert deadline is not None
    if work.receipt.is_timed_by_commit and rules.timezone is None and depends_on_zone(due, at):
        return NO_ZONE
    days = {math.ceil(days_between(start, at, rules.timezone)) for start in (deadline, due.timestamp())}
    if deadline < due.timestamp() - ROUNDING_S and len(days) > 1:
        return Doubt(
            Question.DEADLINE,
            "the course system counts the days late from an earlier deadline than course.toml",
            "make the two due dates and time zones agree, and download the list of late work again",
        )
    return None


def _about_extensions(work: Submission, grant: Allowance, due: float | None) -> Doubt | None:
    arrival = work.arrival
    until = grant.until or arrival.until
    if until and due and until < due and arrival.days_late(work.days_late, due, None):
        # The date may be mistyped. If the due date has only been postponed past it, the extension is needless.
        return Doubt(Question.EXCEPTION, "the extension ends before the due date", "correct or remove the extension")
    if (grant.extension or grant.until) and (arrival.extension or arrival.until):
        places = "the exceptions and the list of late work"
    # A new deadline replaces the course system's extension, but a number of days would be added to it.
    elif arrival.is_late_despite_extension(due) and (grant.extension or arrival.extension):
        places = f"{'the exceptions' if grant.extension else 'the list of late work'} and the course system"
    else:
        return None
    return Doubt(Question.EXCEPTION, f"both {places} give an extension", "keep the whole extension in one place")
