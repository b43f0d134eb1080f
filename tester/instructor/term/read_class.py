"""Reads the input of a grading: who handed in what and how late, and the instructor's exceptions."""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from msgspec import structs
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.commands import warn
from tester.course.rules.arrival import Arrival
from tester.course.rules.course_rules import Course
from tester.course.rules.days_late import shown_days, time_after
from tester.course.runs.allowances import Allowance
from tester.course.runs.scores import score
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import readable
from tester.instructor.intake.identity import Identity, identity_of, owner_of, spellings
from tester.instructor.intake.late_list import LateList, due_of, read_late_lists
from tester.instructor.intake.one_for_each_student import Taken
from tester.instructor.intake.read_download import doubtful, passed_over, take_all
from tester.instructor.intake.students_in_list import (
    WHO,
    NamesFile,
    identity_in,
    is_staff,
    read_names,
    staff_warning,
    students_of,
)
from tester.instructor.lists.safe_text import plain
from tester.instructor.lists.spreadsheet import SheetRow, read_tables
from tester.instructor.platforms import moodle
from tester.instructor.platforms.classroom50 import all_new
from tester.instructor.term import lateness
from tester.instructor.term.authors import by_author
from tester.instructor.term.exceptions_list import apply_exceptions
from tester.instructor.term.facts import SECOND, Facts, Work
from tester.instructor.term.matching import Matcher
from tester.instructor.term.points import Outcomes
from tester.instructor.term.renaming import apply_names
from tester.instructor.term.repairs import Repairs
from tester.instructor.term.teams import best_reading, claim_work, default_group, read_teams, set_teams

__all__ = ["ClassInput", "read_class", "record_download"]

_MOST_NAMES = 8


@dataclass(frozen=True)
class ClassInput:
    """The options of `tester grade` that say who handed in what, and when."""

    submissions: Sequence[str] = ()
    course: Path | None = None
    submitted: Path | None = None
    names_file: Path | None = None
    teams: Path | None = None
    class_list: Path | None = None
    late_by_commit: bool = False
    at_deadline: bool = False
    only: bool = False
    dry_run: bool = False


def read_class(
    err: Console, facts: Facts, request: ClassInput, course: Course, term: Course, outcomes: Outcomes
) -> dict[str, Taken]:
    """Adds the command's submissions and lists to `facts`, and prints warnings to `err`.

    Returns the submissions by their author's roster key.

    Args:
        course: the rules of the parts that are being graded now.
        term: the rules of those parts and of all parts that were graded before.

    Raises:
        UsageError: a submission does not exist, or a list is invalid, ambiguous or in conflict with the roster.
    """
    grace = course.late.grace_hours * 3600
    due = due_of(course, "--at-deadline").timestamp() if request.at_deadline else None
    taken = take_all(request.submissions, parts=course.parts, until=lambda name: due and due + grace)
    if due is not None:
        trial = copy.deepcopy(facts)
        download, _ = record_download(trial, taken, request, course, outcomes)
        apply_exceptions(trial, request.course, term)
        if later := _later_deadlines(due, course, trial, download):
            taken = take_all(request.submissions, parts=course.parts, until=lambda name: later.get(name, due) + grace)
    if beside := passed_over(request.submissions):
        text = f"ignored: {', '.join(beside)}; only folders, archives and repositories count as submissions, "
        warn(err, f"{text}except for hidden ones and the results folder of `tester grade`")
    download, warnings = record_download(facts, taken, request, course, outcomes)
    warnings += apply_exceptions(facts, request.course, term)
    titles = facts.roster.titles()
    results = {key: item.result for key, item in download.items() if isinstance(item.result, Submission)}
    notes = [f"{plain(titles[key])}: {note}" for key, work in results.items() for note in work.notes]
    warn(err, *doubtful(taken), *dict.fromkeys(warnings), *notes)
    return download


def record_download(
    facts: Facts, taken: Sequence[Taken], request: ClassInput, course: Course, outcomes: Outcomes
) -> tuple[dict[str, Taken], list[str]]:
    """Records the author and the hand-in time of each submission in `facts`.

    Returns the submissions by their author's roster key, and a list of warnings.
    """
    warnings: list[str] = []
    file = NamesFile() if request.names_file is None else read_names(request.names_file, warnings.append)
    matcher = Matcher(facts, course.parts, file.names)
    matcher.notes = warnings
    apply_names(matcher)
    matcher.record(file.roster, enrols=True)
    late_list = None if request.submitted is None else _late_list(request.submitted, course, matcher, taken)
    of_system = [row for row, *_ in late_list.lines] if late_list and late_list.is_whole_class else []
    staff = [*file.staff, *_record_lists(matcher, request, of_system)]
    earlier = {*facts.counted()}
    download = by_author(matcher, _without_staff(matcher, taken, [*map(identity_in, staff)]))
    matcher.add_ids(file.ids)

    def earns_nothing(work: Submission, part: str) -> bool:
        stored = score(work, outcomes(work.digest), course, [part])
        return stored.is_final and not stored.earned

    repairs = Repairs(facts, course.parts, earns_nothing, is_single=len(request.submissions) == 1)
    warnings += repairs.keep(download)
    times: lateness.Times
    if request.submitted is not None and late_list is not None:
        times = lateness.by_file(request.submitted, late_list, course, matcher, download)
        warnings += _keep_over_drafts(facts, course.parts, download, times)
    elif request.late_by_commit or request.at_deadline:
        times = lateness.by_commit(course, download, warnings)
    else:
        times = dict.fromkeys(download, (Arrival(), 0.0))
        warnings += lateness.by_system(course, taken)
        if course.late.percent_per_day and not any(owner_of(item.handed_in).system == "Canvas" for item in taken):
            warnings.append(
                "the penalty under [late] in course.toml is not applied: without --submitted or --late-by-commit "
                "everybody counts as on time"
            )
    warnings += _record_work(facts, download, times, request, course, repairs)
    warnings += lateness.counted_from_earlier(course, [facts.work[key][course.parts[0]] for key in download])
    teams = [team for part in course.parts for team in facts.roster.teams.get(part, ())]
    if request.teams is not None and not any(team.author or facts.work.keys() & {*team.members} for team in teams):
        raise UsageError(
            f"--teams {request.teams}: none of the teams or students in this file matches a submission; write their "
            "names as they appear in the names of the submitted files"
        )
    students = facts.roster.students
    met = {who.name for key, who in students.items() if not facts.work.get(key, {}).keys().isdisjoint(course.parts)}
    if unmet := [plain(name) for name in dict.fromkeys(file.names.values()) if readable(name) not in met]:
        text = (
            f"names {some(unmet, _MOST_NAMES)}, but their lines match no submission; check the spelling in those lines"
        )
        warnings.append(f"{request.names_file} {text}")
    if not any(team.author in download for team in teams):
        hidden = {key for key, student in students.items() if student.is_anonymous}
        warnings += all_new(download.keys() - hidden, earlier - hidden)
    return download, warnings


def _late_list(path: Path, course: Course, matcher: Matcher, taken: Sequence[Taken]) -> LateList:
    """Reads the list of late students.

    If the file's encoding is unknown, picks the encoding in which the most names match a known student or a submission.
    """
    files = {spelling for who in map(identity_of, taken) for spelling in spellings(who.names, (), who.files)}

    def met(late_list: LateList) -> int:
        identities = (identity_in(row) for row, *_ in late_list.lines)
        return sum(matcher.knows(member) or not files.isdisjoint(member.sought) for member in identities)

    return max(read_late_lists(path, course), key=met)


def _record_lists(matcher: Matcher, request: ClassInput, of_system: Sequence[SheetRow]) -> list[SheetRow]:
    """Adds the students and teams from the command's lists to the roster. Returns the staff in `--class-list`.

    Call this before matching the download, since the lists are needed to tell namesakes apart and to recognise teams.

    Args:
        of_system: the rows of the `--submitted` list if a course system exported that list. Otherwise empty.
    """
    of_teams = () if request.teams is None else read_teams(request.teams, matcher)
    claim_work(matcher.facts, of_teams or of_system)
    students = matcher.record([*map(identity_in, of_system)], enrols=True)
    if not of_teams:
        kept = set_teams(matcher, of_system, students, replaces="unshared")
        matcher.notes += [f"{message}; to change the team, use --teams" for message in kept]
    matcher.notes += default_group(of_system or of_teams)
    staff = []
    if request.class_list is not None:
        tables = read_tables(request.class_list, "--class-list", lambda row: not WHO.isdisjoint(row), "name,email")
        with moodle.english_only(request.class_list):
            table = best_reading(tables, matcher)
        matcher.record([*map(identity_in, students_of(table.rows))], enrols=True)
        staff = [*filter(is_staff, table.rows)]
        matcher.notes += staff_warning(request.class_list, staff)
    if of_teams:
        members = [identity_in(row) for row in of_teams]
        if request.teams != request.submitted:  # it may be the worksheet of another assignment
            members = [replace(member, participant="") if member.names else member for member in members]
        set_teams(matcher, of_teams, matcher.record(members, enrols=True), replaces="all")
    return staff


def _without_staff(matcher: Matcher, download: Sequence[Taken], staff: Sequence[Identity]) -> list[Taken]:
    """Returns `download` without the submissions of the `staff`.

    A submission stays if it may also be that of a listed student or of a team, which may be named after its founder.
    """
    if not staff:
        return [*download]
    roster, of_staff = matcher.facts.roster, {spelling for who in staff for spelling in who.sought}
    ids = {value for who in staff for _, value in who.ids}  # an earlier list may have had them as students
    listed = (who for who in roster.students.values() if who.is_listed and ids.isdisjoint(id[1] for id in who.ids))
    others = {*spellings((team.name for part in matcher.parts for team in roster.teams.get(part, ())), (), ())}
    others |= {text for who in listed for text in spellings(who.names, (value for _, value in who.ids), ())}

    def is_of_staff(author: Identity) -> bool:
        own = spellings(author.names, (value for _, value in author.ids), author.files)
        return not of_staff.isdisjoint(own) and others.isdisjoint(author.sought)

    return [taken for taken in download if not is_of_staff(identity_of(taken))]


def _same_stored(facts: Facts, key: str, part: str, taken: Taken) -> Submission | None:
    before = facts.work.get(key, {}).get(part)
    return before if isinstance(before, Submission) and before.digest == getattr(taken.result, "digest", "") else None


def _record_work(
    facts: Facts,
    download: Mapping[str, Taken],
    times: lateness.Times,
    request: ClassInput,
    course: Course,
    repairs: Repairs,
) -> list[str]:
    """Stores the submissions of `download` in `facts`.

    Returns a warning for each stored submission that is replaced, since the replacement may be an older version.
    """
    before, titles = facts.counted(), facts.roster.titles()
    is_timed = request.submitted is not None or request.late_by_commit or request.at_deadline
    needed = {key for key, student in facts.roster.students.items() if student.is_listed or student.is_team}
    needed |= {key for part in facts.roster.teams for key in facts.roster.teams_in(part)}
    for key in [key for key in facts.work if key not in download]:
        if (request.only and times.get(key, ()) is not None) or key.partition(SECOND)[0] in download:
            facts.drop(key, course.parts)
            if key in titles and key not in facts.work and key not in needed:
                facts.roster.remove(facts.roster.students[key])
    for part in course.parts:
        teams = [team for team in facts.roster.teams.get(part, ()) if team.author in download]
        files = {download[team.author].handed_in for team in teams}
        copies = [key for key, works in facts.work.items() if part in works and works[part].handed_in in files]
        for key in {*copies, *(key for team in teams if team.is_shared for key in team.members)} - download.keys():
            facts.drop(key, [part])
        due, dates = course.due_at(part), facts.dates.setdefault(part, [])
        if due is not None and due not in dates:
            dates.append(due)
        for key, taken in download.items():
            time, stored = times[key], facts.work.get(key, {}).get(part)
            if time is None and stored is not None:
                work = replace(taken.result, arrival=stored.arrival, days_late=stored.days_late)
            else:
                work = _timed(taken.result, time or (Arrival(), 0.0), _same_stored(facts, key, part, taken), due, dates)
            facts.put(key, repairs.record(key, part, taken, work, is_timed=is_timed), [part])
            facts.contested.pop((key, part), None)
    facts.check_uncontested()
    replaced: dict[tuple[str, str, str], list[str]] = {}
    for key, works in facts.counted().items():
        for part in works.keys() & before.get(key, {}).keys() & {*course.parts}:
            new, old = (_version(by_part[part], course) for by_part in (works, before[key]))
            if new != old and isinstance(before[key][part], Submission):
                replaced.setdefault((plain(titles[key]), new, old), []).append(part)
    verb = "would replace" if request.dry_run else "replaces"
    return [f"{name}, {', '.join(sorted(parts))}: {new} {verb} {old}" for (name, new, old), parts in replaced.items()]


def _keep_over_drafts(
    facts: Facts, parts: Sequence[str], download: dict[str, Taken], times: lateness.Times
) -> list[str]:
    """Changes `download` and `times` in place: a draft does not displace work that its student has handed in.

    Returns a warning that names the students whose drafts have other files than that work.
    """
    names = []
    for key, taken in download.items():
        time, stored = times[key], facts.work.get(key, {}).get(parts[0])
        if time is None or not time[0].is_draft or not isinstance(stored, Submission) or stored.arrival.is_draft:
            continue
        is_same = _same_stored(facts, key, parts[0], taken) is not None
        if is_same and stored.arrival.at == time[0].at:
            continue  # it is this draft, which an earlier release has stored without the mark
        if all(_same_stored(facts, key, part, replace(taken, result=stored)) for part in parts):
            download[key], times[key] = replace(taken, result=stored), None
            names += [plain(facts.roster.titles()[key])] * (not is_same)
    text = f"the earlier work of {some(names)} still counts, because the new work is only a draft"
    return (
        [f"{text}; to grade the draft instead, choose 'Submit for grading' in Moodle, and download again"]
        if names
        else []
    )


def _timed(
    work: Work, time: tuple[Arrival, float], same: Submission | None, due: float | None, former: Sequence[float]
) -> Work:
    """Returns `work` with its hand-in time set from `time`, which is (arrival, days late).

    If the same files are already stored with the same time, their stored arrival is reused. It remembers the due date
    that applied when the time was first recorded.

    Args:
        same: the student's stored submission if it has the same files as `work`, or else None.
        due: the part's current due date, in seconds since 1970.
        former: all due dates that the part has been graded with.
    """
    arrival, days = time
    if same is not None:
        stored = structs.replace(same.arrival, is_draft=arrival.is_draft)
        if time == (structs.replace(stored, due_then=None), same.days_late):
            return replace(work, arrival=stored, days_late=same.days_late)
    return replace(work, arrival=arrival.stored_under(due, former), days_late=days)


def _version(work: Work, course: Course) -> str:
    if isinstance(work, Refusal):
        return "a refused submission"
    days = work.arrival.days_late(work.days_late, course.due_at(work.parts[0]), course.timezone)
    return f"submission {work.digest[:8]} ({shown_days(days)} late)"


def _later_deadlines(due: float, course: Course, facts: Facts, download: Mapping[str, Taken]) -> dict[str, float]:
    """Maps a repository's folder name to its extended deadline, in seconds since 1970.

    A student's repository is included only if the student has an extension in every part that is being graded. A team's
    repository gets the latest deadline of any member.
    """
    found: dict[str, float] = {}
    teams = facts.roster.teams_in(course.parts[0])
    for key, by_part in facts.exceptions.items():
        allowed = (by_part.get(part, Allowance()) for part in course.parts)
        deadline = min(grant.until or time_after(due, grant.extension, course.timezone) for grant in allowed)
        taken = download.get(key) or download.get(teams[key].author if key in teams else "")
        if taken is not None and deadline > found.get(taken.handed_in, due):
            found[taken.handed_in] = deadline
    return found
