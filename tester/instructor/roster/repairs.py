"""Keeps the instructor's repair of a submission until the student hands in something new.

For example, a student's upload is refused. The instructor fixes a copy and grades it alone. If the whole download is
then graded again, the fixed copy still counts.

A new submission counts as a repair in two cases: the upload that it replaces earned no points, or the new submission
did not come from a download. The replaced upload is then remembered, so that it cannot displace the repair later. In
all other cases the most recently graded download counts, unless `record_work` refuses it as older.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from tester.course.submission.given_files import own_files
from tester.course.submission.read_submission import digest_of
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.downloads.identity import owner_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.semester_records import SemesterRecords, Work
from tester.instructor.spreadsheets.safe_text import plain


class Repairs:
    """Protects stored repairs, and records new ones, during one command that grades `parts`.

    Args:
        earns_nothing: takes a stored submission and a part, and returns whether the submission has 0 points there.
        is_single: whether the command line gives only one path to grade.
    """

    def __init__(
        self,
        records: SemesterRecords,
        parts: Sequence[str],
        earns_nothing: Callable[[Submission, str], bool],
        *,
        is_single: bool,
    ) -> None:
        self._records, self._parts, self._earns_nothing, self._is_single = records, parts, earns_nothing, is_single
        self._kept: dict[tuple[str, str], Submission] = {}
        """Maps (roster key, part) to the stored repair that `keep` has chosen over the student's upload."""
        self.with_stored_time: set[tuple[str, str]] = set()
        """Each (roster key, part) whose repair has kept the stored time, because the command was given no times."""

    def keep(self, download: dict[str, HandIn]) -> list[str]:
        """Changes `download` in place: where a student's upload was repaired earlier, the repair takes its place.

        Returns a message for each such student. An upload that is graded on its own is never swapped for its repair.
        That lets the instructor withdraw a repair.
        """
        messages = []
        for key, hand_in in download.items():
            if self._is_single and not hand_in.among:
                continue
            for part in self._parts:
                repair = self._records.work.get(key, {}).get(part)
                if isinstance(repair, Submission) and self._was_replaced(key, part, hand_in.result):
                    self._kept[key, part] = replace(repair, handed_in=hand_in.result.handed_in or repair.handed_in)
            if kept := [self._kept[key, part] for part in self._parts if (key, part) in self._kept]:
                download[key] = replace(hand_in, result=kept[0])
                file = hand_in.handed_in or hand_in.original
                text = (
                    f"{self._records.roster.titles()[key]}: {file} has already been replaced by a corrected copy, so "
                    "the copy (submission "
                )
                messages.append(
                    plain(
                        f"{text}{kept[0].digest[:8]}) still counts; to go back to the original, run `tester grade` on "
                        "the original alone"
                    )
                )
        return messages

    def record(self, key: str, part: str, hand_in: HandIn, new: Work, *, is_timed: bool) -> Work:
        """Returns the work to store for the student `key` in `part`. If it is a repair, remembers the replaced upload.

        A repair inherits the upload's file name, since the course system needs that name to deliver the report.

        Args:
            hand_in: the submission as it was read.
            new: the same submission, with its hand-in time filled in.
            is_timed: whether the command was given hand-in times. If not, a repair keeps the time of the upload.
        """
        old = self._records.work.get(key, {}).get(part)
        if repair := self._kept.get((key, part)):
            if is_timed:
                return replace(repair, arrival=new.arrival, days_late=new.days_late)
            self.with_stored_time.add((key, part))
            return repair
        marks = self._records.replaced.get(key, {}).pop(part, [])
        if old is None or isinstance(new, Refusal):
            return new
        is_by_hand = self.is_by_hand(hand_in, old)
        marks = self._replaced_uploads(old, new, part, marks, is_by_hand=is_by_hand)
        if _lacks_system_name(hand_in, old):
            new = replace(new, handed_in=old.handed_in)
        if marks:  # it is a repair
            self._records.replaced.setdefault(key, {})[part] = marks
            if is_by_hand and not is_timed:
                self.with_stored_time.add((key, part))
                new = replace(new, arrival=old.arrival, days_late=old.days_late)
        return new

    def is_by_hand(self, hand_in: HandIn, old: Work) -> bool:
        """Whether the instructor has supplied `hand_in` in place of `old`, as opposed to downloading it."""
        if _lacks_system_name(hand_in, old):
            return True
        return not hand_in.among and (self._is_single or not hand_in.owners)

    def _replaced_uploads(self, old: Work, new: Work, part: str, marks: list[str], *, is_by_hand: bool) -> list[str]:
        """Returns the fingerprints of the uploads that `new` repairs, or [] if `new` is no repair.

        `marks` are the fingerprints of the uploads that `old` has repaired.
        """
        if _fingerprint(old) == _fingerprint(new):
            return marks
        if is_by_hand or isinstance(old, Refusal) or self._earns_nothing(old, part):
            return [mark for mark in (*marks, _fingerprint(old)) if mark != _fingerprint(new)]
        return []

    def _was_replaced(self, key: str, part: str, work: Work) -> bool:
        marks: Mapping[str, list[str]] = self._records.replaced.get(key, {})
        unhashed = [_fingerprint(replace(work, content=""))] if isinstance(work, Refusal) else []
        if isinstance(work, Submission) and work.found_in:  # older gradings store untidy work as refused
            unhashed = [work.content, f"refused {work.handed_in}"]
        return any(mark in marks.get(part, ()) for mark in (_fingerprint(work), *unhashed))


def _lacks_system_name(hand_in: HandIn, old: Work) -> bool:
    """Whether a course system has named the file of `old`, but not that of its replacement `hand_in`."""
    return not hand_in.owners and bool(owner_of(old.handed_in).system)


def _fingerprint(work: Work) -> str:
    """Returns a text by which the same upload can be recognised later, normally a hash of its files.

    Older gradings have no hash for a refusal. The file name is used in that case.
    """
    if isinstance(work, Submission):
        return digest_of(own_files(work.files))
    return work.content or f"refused {work.handed_in}"
