"""Stores the submissions of a download in the records, and decides what becomes of the work that is stored already."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from msgspec import structs

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import shown_days
from tester.course.submission.read_submission import differing_files
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.platforms import canvas
from tester.instructor.roster.class_input import ClassInput
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.lateness import ON_TIME, HandInTime, Times, is_reopened
from tester.instructor.roster.repairs import Repairs
from tester.instructor.roster.roster import Roster
from tester.instructor.roster.semester_records import SECOND, SemesterRecords, Work
from tester.instructor.spreadsheets.safe_text import plain


def keep_over_drafts(
    records: SemesterRecords, parts: Sequence[str], download: dict[str, HandIn], times: Times
) -> list[str]:
    """Changes `download` and `times` in place: a draft does not displace work that its student has handed in.

    Returns a warning that names the students whose drafts have other files than that work.
    """
    names = []
    for key, hand_in in download.items():
        works = records.work.get(key, {})
        stored = works.get(parts[0])
        if not isinstance(stored, Submission) or not _is_draft_over(stored, hand_in.result, times[key]):
            continue
        # A download has one submission for all parts, so the stored work can replace it only if all parts share it.
        if not all(_has_same_files(works.get(part), stored) for part in parts):
            continue
        download[key] = replace(hand_in, result=stored)
        times[key] = None  # the stored time stays
        if not _has_same_files(stored, hand_in.result):
            names.append(plain(records.roster.titles()[key]))
    if not names:
        return []
    return [
        f"the earlier work of {some(names)} still counts, because the new work is only a draft; to grade the draft "
        "instead, choose 'Submit for grading' in Moodle, and download again"
    ]


def _is_draft_over(stored: Submission, new: Work, time: HandInTime | None) -> bool:
    """Whether `new`, which arrived at `time`, is only a draft, while `stored` was really handed in."""
    if time is None or not time.arrival.is_draft or stored.arrival.is_draft:
        return False
    # An older grading may hold this very draft, without the mark of a draft.
    is_this_draft = _has_same_files(stored, new) and stored.arrival.at == time.arrival.at
    return not is_this_draft


def _has_same_files(stored: Work | None, new: Work) -> bool:
    return isinstance(stored, Submission) and stored.digest == getattr(new, "digest", "")  # a refusal has no digest


def record_work(
    records: SemesterRecords,
    download: Mapping[str, HandIn],
    times: Times,
    request: ClassInput,
    rules: Rules,
    repairs: Repairs,
) -> list[str]:
    """Stores the submissions of `download` in `records`.

    Returns a warning for each stored submission that is replaced, since the replacement may be an older version.

    Raises:
        UsageError: a submission is known not to be newer than the one that it would replace.
    """
    # With --only, the user asks to discard what is stored. With --at-deadline, an earlier commit may be the right one.
    if not request.only and not request.at_deadline:
        _check_nothing_older(records, download, times, rules.parts, repairs)
    before = records.counted()
    titles = records.roster.titles()
    _drop_work(records, _obsolete_keys(records, download, times, only=request.only), rules.parts)
    for part in rules.parts:
        _drop_superseded_by_teams(records, download, part)
        due = rules.due_at(part)
        due_dates = records.dates.setdefault(part, [])
        if due is not None and due not in due_dates:
            due_dates.append(due)
        for key, hand_in in download.items():
            work = _timed(hand_in.result, times[key], records.work.get(key, {}).get(part), due, due_dates)
            records.put(key, repairs.record(key, part, hand_in, work, is_timed=request.is_timed), [part])
            records.contested.pop((key, part), None)  # the new submission settles which of two earlier ones counts
    records.check_uncontested()
    return _replacements(before, records.counted(), titles, rules, is_dry_run=request.dry_run)


def _check_nothing_older(
    records: SemesterRecords, download: Mapping[str, HandIn], times: Times, parts: Sequence[str], repairs: Repairs
) -> None:
    older_keys = [
        key
        for key, hand_in in download.items()
        if any(_is_older(hand_in, times[key], records.work.get(key, {}).get(part), repairs) for part in parts)
    ]
    if older_keys:
        titles = records.roster.titles()
        raise UsageError(
            f"this download would replace the graded work of {some([plain(titles[key]) for key in older_keys])} by "
            "other files that were not submitted later; download the submissions and the list of late work again; to "
            "replace the graded work anyway, grade each of these submissions on its own, or add --only"
        )


def _is_older(hand_in: HandIn, time: HandInTime | None, stored: Work | None, repairs: Repairs) -> bool:
    """Whether `hand_in` has other files than `stored`, but was not submitted later. A repair is never older."""
    if stored is None or repairs.is_by_hand(hand_in, stored) or _is_same_upload(stored, hand_in.result):
        return False
    at = time.arrival.at if time else None
    if at is None or stored.arrival.at is None:
        return canvas.is_earlier_file(hand_in.handed_in, stored.handed_in)
    if at == stored.arrival.at:
        # Either the download or the list is out of date, unless a refused upload was corrected or is read differently.
        return isinstance(stored, Submission) and isinstance(hand_in.result, Submission)
    return at < stored.arrival.at


def _is_same_upload(stored: Work, new: Work) -> bool:
    if isinstance(stored, Submission) and isinstance(new, Submission):
        return not differing_files(stored, new)
    return isinstance(stored, Refusal) and isinstance(new, Refusal) and stored.content == new.content


def _obsolete_keys(records: SemesterRecords, download: Mapping[str, HandIn], times: Times, *, only: bool) -> list[str]:
    """Returns the keys of the stored work that is not in `download`, and that no longer counts in the current parts."""
    keys = []
    for key in records.work:
        if key in download:
            continue
        # A reopened attempt has no files, so the student's absence from the download does not withdraw the work.
        is_left_out = only and not is_reopened(times, key)
        is_former_extra_submission = key.partition(SECOND)[0] in download
        if is_left_out or is_former_extra_submission:
            keys.append(key)
    return keys


def _drop_work(records: SemesterRecords, keys: Sequence[str], parts: Sequence[str]) -> None:
    """Drops the work of `keys` in `parts`. A student who was known only from that work leaves the roster."""
    roster = records.roster
    needed = _needed_without_work(roster)
    for key in keys:
        records.drop(key, parts)
        if key in roster.students and key not in records.work and key not in needed:
            roster.remove(roster.students[key])


def _needed_without_work(roster: Roster) -> set[str]:
    """Returns the keys of the entries that stay in the roster even without work: listed students, teams and members."""
    needed = {key for key, student in roster.students.items() if student.is_listed or student.is_team}
    for part in roster.teams:
        needed.update(roster.teams_in(part))
    return needed


def _drop_superseded_by_teams(records: SemesterRecords, download: Mapping[str, HandIn], part: str) -> None:
    """Drops the stored work in `part` that would count instead of, or beside, a team's submission in `download`."""
    superseded: set[str] = set()
    files = set()
    for team in records.roster.teams.get(part, ()):
        if team.author in download:
            files.add(download[team.author].handed_in)
            if team.is_shared:  # a member's own work would take precedence over the team's
                superseded.update(team.members)
    # A grading of format 2 has a copy of the team's file for each member.
    superseded |= {key for key, works in records.work.items() if part in works and works[part].handed_in in files}
    for key in superseded - download.keys():
        records.drop(key, [part])


def _timed(
    work: Work, time: HandInTime | None, stored: Work | None, due: float | None, former: Sequence[float]
) -> Work:
    """Returns `work` with its hand-in time set from `time`, or from the `stored` work if `time` is None.

    If the same files are already stored with the same time, their stored arrival is reused. It remembers the due date
    that applied when the time was first recorded.

    Args:
        stored: the student's stored work for the part, or None if there is none.
        due: the part's current due date, in seconds since 1970.
        former: all due dates that the part has been graded with.
    """
    if time is None:
        if stored is not None:
            return replace(work, arrival=stored.arrival, days_late=stored.days_late)
        time = ON_TIME
    if stored is not None and _has_same_files(stored, work):
        arrival = structs.replace(stored.arrival, is_draft=time.arrival.is_draft)
        as_listed = structs.replace(arrival, due_then=None)  # an arrival gets `due_then` only when it is stored
        if time == HandInTime(as_listed, stored.days_late):
            return replace(work, arrival=arrival, days_late=stored.days_late)
    return replace(work, arrival=time.arrival.stored_under(due, former), days_late=time.days_late)


def _replacements(
    before: Mapping[str, Mapping[str, Work]],
    after: Mapping[str, Mapping[str, Work]],
    titles: Mapping[str, str],
    rules: Rules,
    *,
    is_dry_run: bool,
) -> list[str]:
    """Returns a warning for each submission that counted `before`, and has other files or lateness `after`.

    The parts in which a student has the same change share one warning.
    """
    verb = "would replace" if is_dry_run else "replaces"
    parts_by_change: dict[tuple[str, str], list[str]] = {}
    for key, works in after.items():
        for part in works.keys() & before.get(key, {}).keys() & {*rules.parts}:
            new = _version(works[part], rules)
            old = _version(before[key][part], rules)
            if new != old and isinstance(before[key][part], Submission):
                parts_by_change.setdefault((plain(titles[key]), f"{new} {verb} {old}"), []).append(part)
    return [f"{name}, {', '.join(sorted(parts))}: {change}" for (name, change), parts in parts_by_change.items()]


def _version(work: Work, rules: Rules) -> str:
    if isinstance(work, Refusal):
        return "a refused submission"
    days = work.arrival.days_late(work.days_late, rules.due_at(work.parts[0]), rules.timezone)
    return f"submission {work.digest[:8]} ({shown_days(days)} late)"
