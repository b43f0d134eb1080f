"""Adds the submissions of a download to the records, each with the evidence of how it came.

Nothing is overwritten: `newest_work` decides which of an author's submissions counts. Only `discard_others` deletes.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from msgspec import structs

from tester.course.settings.arrival import Arrival
from tester.course.settings.course_rules import Rules
from tester.course.submission.given_files import own_files
from tester.course.submission.read_submission import digest_of
from tester.course.submission.receipt import Receipt
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.identity import owner_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.roster import Roster
from tester.instructor.roster.semester_records import SECOND, SemesterRecords

_BEFORE_ALL_GRADINGS = -1


@dataclass(frozen=True)
class Delivery:
    """Records what one run of `tester grade` was given for the parts of `rules`.

    Attributes:
        earns_nothing: takes a stored submission and a part, and returns whether it has 0 points there.
        is_single: whether the command line gives only one path to grade.
        late_list: the name of the list of late work, or "".
        is_timed_by_commit: whether a repository was submitted at the time of its commit.
    """

    records: SemesterRecords
    rules: Rules
    earns_nothing: Callable[[Submission, str], bool]
    is_single: bool
    late_list: str
    is_timed_by_commit: bool

    def record(self, download: Mapping[str, HandIn]) -> None:
        """Records the submissions in `download`, whose keys are the authors' roster keys."""
        records = self.records
        extras = [key for key in records.work if SECOND in key and key.partition(SECOND)[0] in download]
        _drop_authors(records, extras, self.rules.parts)
        for part in self.rules.parts:
            _drop_copies_of_teams_work(records, download, part)
            due_dates = records.dates.setdefault(part, [])
            if (due := self.rules.due_at(part)) is not None and due not in due_dates:
                due_dates.append(due)
            for key, hand_in in download.items():
                records.put_all(key, part, self._with(hand_in, key, part))

    def _with(self, hand_in: HandIn, key: str, part: str) -> list[Work]:
        """Returns the author's submissions, including `hand_in`."""
        hand_ins = self.records.hand_ins_of(key, part)
        counted = self.records.work.get(key, {}).get(part)
        known = stored_as(hand_in, hand_ins)
        if known is None or counted is None:
            return [*hand_ins, self._with_source(self._first_seen(hand_in, key, part, counted), hand_in)]
        is_chosen = self.is_single and not hand_in.among
        if not is_chosen and self._is_corrected(known, counted, part):
            return hand_ins
        work = self._with_source(self._seen_again(hand_in, known, is_chosen=is_chosen), hand_in)
        # A repair has the name of its upload, which changes if the course system reveals an anonymous author.
        others = [
            replace(other, handed_in=work.handed_in) if other.handed_in == known.handed_in else other
            for other in hand_ins
            if other is not known
        ]
        return [*others, work]

    def _is_corrected(self, known: Work, counted: Work, part: str) -> bool:
        """Whether `known` is worthless and has been replaced, so that an old download must not bring it back."""
        is_replaced = counted.receipt.first_grading > known.receipt.first_grading
        return is_replaced and (isinstance(known, Refusal) or self.earns_nothing(known, part))

    def _first_seen(self, hand_in: HandIn, key: str, part: str, counted: Work | None) -> Work:
        grading, saved, owner = self.records.gradings, hand_in.saved.at, _owner(hand_in)
        receipt = Receipt(grading, grading, 0, saved, saved, owner.upload, owner.is_late, is_untimed=True)
        receipt = structs.replace(receipt, submitted_by=_submitted_by(hand_in))
        if counted is None:
            return replace(hand_in.result, receipt=receipt)
        is_given_alone = self.is_single and not hand_in.among
        if not is_given_alone and not _lacks_system_name(hand_in, counted):
            if was_repaired(hand_in, self.records, key, part):
                receipt = structs.replace(receipt, first_grading=_BEFORE_ALL_GRADINGS)
            return replace(hand_in.result, receipt=receipt)
        is_upload_again = owner.upload is not None and owner.upload == counted.receipt.upload
        if hand_in.owners and not is_upload_again:  # an upload has a time of its own
            return replace(hand_in.result, receipt=structs.replace(receipt, chosen_in=grading))
        return self._as_repair(hand_in, counted)

    def _as_repair(self, hand_in: HandIn, upload: Work) -> Work:
        """Returns the instructor's copy with the time of the `upload`, and with the name that its report needs."""
        grading = self.records.gradings
        receipt = structs.replace(
            upload.receipt, first_grading=grading, last_grading=grading, chosen_in=grading, last_saved=hand_in.saved.at
        )
        # It may also be a new submission that the student has sent by mail.
        receipt = structs.replace(receipt, submitted_by=_submitted_by(hand_in), cut_off=0.0)
        if isinstance(upload, Submission):
            receipt = structs.replace(receipt, repairs=upload.origin)
        return _in_place_of(upload, hand_in, receipt)

    def _seen_again(self, hand_in: HandIn, known: Work, *, is_chosen: bool) -> Work:
        grading = self.records.gradings
        receipt = structs.replace(known.receipt, last_grading=grading)
        receipt = structs.replace(receipt, submitted_by=max(receipt.submitted_by, _submitted_by(hand_in)))
        if is_chosen:
            receipt = structs.replace(receipt, chosen_in=grading)
        elif receipt.repairs and hand_in.among:  # the download shows that the student has handed in these files
            receipt = structs.replace(receipt, repairs="", is_untimed=True)
        if hand_in.saved.at >= receipt.last_saved:  # an older copy of the download says nothing new
            receipt = structs.replace(receipt, last_saved=hand_in.saved.at)
            if _owner(hand_in).is_late is not None:
                receipt = structs.replace(receipt, is_marked_late=_owner(hand_in).is_late)
        return _in_place_of(known, hand_in, receipt)

    def _with_source(self, work: Work, hand_in: HandIn) -> Work:
        """Returns `work` with the time of its commit, or with the name of the list that is to give its time."""
        is_repair = work.receipt.chosen_in == self.records.gradings and not hand_in.owners
        has_time_to_keep = is_repair and not work.receipt.is_untimed
        if self.is_timed_by_commit and hand_in.committed_at is not None:
            if has_time_to_keep and hand_in.place != work.receipt.place:  # the commit may be the instructor's
                return _with_receipt(work, unused_commit_at=hand_in.committed_at)
            return _timed_by_commit(work, hand_in)
        work = _with_receipt(work, place=hand_in.place)
        if is_repair and hand_in.committed_at is None:
            work = _with_receipt(work, unused_commit_at=None)
        if not self.late_list or (has_time_to_keep and not work.receipt.is_timed_by_commit):
            return work
        if work.receipt.is_timed_by_commit:
            work = _with_receipt(work, is_timed_by_commit=False, is_untimed=True, cut_off=0.0)
            work = replace(_with_receipt(work, unused_commit_at=work.arrival.at), arrival=Arrival())
        return _with_receipt(work, late_list=self.late_list)


def _with_receipt(work: Work, **changes: object) -> Work:
    return replace(work, receipt=structs.replace(work.receipt, **changes))


def _timed_by_commit(work: Work, hand_in: HandIn) -> Work:
    work = _with_receipt(work, is_untimed=False, is_timed_by_commit=True, late_list="", unused_commit_at=None)
    work = _with_receipt(work, cut_off=hand_in.cut_off, place=hand_in.place)
    return replace(work, arrival=Arrival(hand_in.committed_at), days_late=0.0)


def _in_place_of(stored: Work, hand_in: HandIn, receipt: Receipt) -> Work:
    """Returns the files of `hand_in` with the time of the `stored` work."""
    name = stored.handed_in if _lacks_system_name(hand_in, stored) else hand_in.result.handed_in
    return replace(hand_in.result, handed_in=name, arrival=stored.arrival, days_late=stored.days_late, receipt=receipt)


def _submitted_by(hand_in: HandIn) -> float:
    return hand_in.saved.by if hand_in.committed_at is None else 0.0  # fetching a repository may change no file


def _owner(hand_in: HandIn) -> Owner:
    return hand_in.owners[0] if hand_in.owners else Owner("", "")


def _lacks_system_name(hand_in: HandIn, stored: Work) -> bool:
    """Whether a course system has named the file of `stored`, but not that of `hand_in`."""
    return not hand_in.owners and bool(owner_of(stored.handed_in).system)


# ------------------------------------------------------------------ recognising an upload


def stored_as(hand_in: HandIn, hand_ins: Collection[Work]) -> Work | None:
    """Returns the one of `hand_ins` that is the same upload as `hand_in`, if there is one."""
    if not hand_ins:
        return None
    fingerprints, upload = _fingerprints(hand_in.result), _owner(hand_in).upload
    with_upload = (work for work in hand_ins if upload in (None, work.receipt.upload))
    return next((work for work in with_upload if _fingerprints(work)[0] in fingerprints), None)


def was_repaired(hand_in: HandIn, records: SemesterRecords, key: str, part: str) -> bool:
    """Whether a grading of format 3 has replaced this upload of the author `key` by a repair."""
    repaired = records.replaced.get(key, {}).get(part)
    return bool(repaired and {*repaired}.intersection(_fingerprints(hand_in.result)))


def _fingerprints(work: Work) -> list[str]:
    """Returns the texts by which an upload is recognised. The first is that of `work` as it is stored now.

    Older gradings have no hash for a refusal, and have refused untidy work.
    """
    as_refusal = [text for text in (work.content, f"refused {work.handed_in}") if text]
    if isinstance(work, Refusal):
        return as_refusal
    return [digest_of(own_files(work.files)), *(as_refusal if work.found_in else ())]


# ------------------------------------------------------------------ deleting


def discard_others(records: SemesterRecords, download: Mapping[str, HandIn], part: str) -> None:
    """Deletes the other submissions of the authors in `download`, so that even older files count.

    What the instructor has graded on its own stays. So does all work of an author whose download is only a draft.
    """
    for key, hand_in in download.items():
        hand_ins = records.hand_ins_of(key, part)
        given = stored_as(hand_in, hand_ins)
        if given is not None and given.receipt.last_grading == records.gradings and not given.arrival.is_draft:
            records.put_all(key, part, [work for work in hand_ins if work is given or work.receipt.chosen_in])


def discard_authors(records: SemesterRecords, kept: Collection[str], part: str, given: Collection[Path]) -> None:
    """Deletes the work in `part` of all authors but those with the roster keys `kept`. `given` are the graded paths."""
    keys = [key for key in records.work if key not in kept]
    for key in (key for key in keys if part in records.work[key]):
        place = records.work[key][part].receipt.place
        is_from_elsewhere = not any(Path(place).is_relative_to(path) for path in given)
        records.discarded.setdefault(part, {})[key] = place if is_from_elsewhere else ""
    _drop_authors(records, keys, [part])


def _drop_authors(records: SemesterRecords, keys: Collection[str], parts: Collection[str]) -> None:
    """Drops the work of `keys` in `parts`. A student who was known only from that work leaves the roster."""
    roster = records.roster
    needed = _needed_without_work(roster)
    needed.update(key for places in records.discarded.values() for key, place in places.items() if place)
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


def _drop_copies_of_teams_work(records: SemesterRecords, download: Mapping[str, HandIn], part: str) -> None:
    """Drops the work that is stored for somebody else under the name of a file in `download`.

    A team's file may have been taken for one student's, and a student may have been removed from a group's submission.
    A grading of format 2 has a copy for each member.
    """
    teams = records.roster.teams.get(part, ())
    files = {download[team.author].handed_in for team in teams if team.author in download}
    files.update(hand_in.handed_in for hand_in in download.values() if hand_in.owners)
    holders = [key for key, by_part in records.work.items() if part in by_part and by_part[part].handed_in in files]
    for key in holders:
        if key not in download:
            records.drop(key, [part])
