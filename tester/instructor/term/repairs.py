"""Keeps the instructor's repair of a submission until the student hands in something new.

    the download: refused  -->  the repair, graded alone: counts  -->  the same download again: the repair stays

A submission that replaces an upload is a repair if the upload earned nothing, or if the submission did not come from a
download. The replaced upload is remembered, so that it cannot displace the repair later. In all other cases the
download that is graded last counts, so grading the wrong download can be undone.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from tester.course.submission.given_files import own_files
from tester.course.submission.read_submission import digest_of
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.intake.identity import owner_of
from tester.instructor.intake.one_for_each_student import Taken
from tester.instructor.lists.safe_text import plain
from tester.instructor.term.facts import Facts, Work

__all__ = ["Repairs"]


class Repairs:
    """Keeps and records repairs during one command, which grades `parts`.

    Args:
        earns_nothing: returns whether a stored submission has no points in a part.
        is_single: whether the command names just one path.
    """

    def __init__(
        self, facts: Facts, parts: Sequence[str], earns_nothing: Callable[[Submission, str], bool], *, is_single: bool
    ) -> None:
        self._facts, self._parts, self._earns_nothing, self._is_single = facts, parts, earns_nothing, is_single
        self._kept: dict[tuple[str, str], Submission] = {}
        """The repairs that stay in place, by (key, part)."""

    def keep(self, download: dict[str, Taken]) -> list[str]:
        """Replaces each upload in `download` that has a stored repair with that repair. Returns a message for each.

        An upload that is graded on its own is never replaced, which lets the instructor withdraw a repair.
        """
        messages = []
        for key, taken in download.items():
            if self._is_single and not taken.among:
                continue
            for part in self._parts:
                repair = self._facts.work.get(key, {}).get(part)
                if isinstance(repair, Submission) and self._was_replaced(key, part, taken.result):
                    self._kept[key, part] = replace(repair, handed_in=taken.result.handed_in or repair.handed_in)
            if kept := [self._kept[key, part] for part in self._parts if (key, part) in self._kept]:
                download[key] = replace(taken, result=kept[0])
                file = taken.handed_in or taken.original
                text = f"{self._facts.roster.titles()[key]}: {file} was replaced before, so submission "
                messages.append(plain(f"{text}{kept[0].digest[:8]} stays; to go back, grade that file or folder alone"))
        return messages

    def record(self, key: str, part: str, taken: Taken, new: Work, *, is_timed: bool) -> Work:
        """Returns the work to store for `taken`, and remembers what it replaces.

        A repair inherits the upload's file name, since the course system needs that name to deliver the report.

        Args:
            new: the work of `taken`, with its hand-in time.
            is_timed: whether the command gives hand-in times. If not, a repair keeps the time of the upload.
        """
        old = self._facts.work.get(key, {}).get(part)
        if repair := self._kept.get((key, part)):
            return replace(repair, arrival=new.arrival, days_late=new.days_late) if is_timed else repair
        marks = self._facts.replaced.get(key, {}).pop(part, [])
        if old is None or isinstance(new, Refusal):
            return new
        is_by_hand = not taken.owners and bool(owner_of(old.handed_in).system)
        is_by_hand |= not taken.among and (self._is_single or not taken.owners)
        if _fingerprint(old) == _fingerprint(new):
            is_repair = bool(marks)
        else:
            is_repair = is_by_hand or isinstance(old, Refusal) or self._earns_nothing(old, part)
            marks = [mark for mark in (*marks, _fingerprint(old)) if mark != _fingerprint(new)]
        if is_repair:
            self._facts.replaced.setdefault(key, {})[part] = marks
        if is_by_hand and not taken.owners and owner_of(old.handed_in).system:
            new = replace(new, handed_in=old.handed_in)
        if is_repair and is_by_hand and not is_timed:
            new = replace(new, arrival=old.arrival, days_late=old.days_late)
        return new

    def _was_replaced(self, key: str, part: str, work: Work) -> bool:
        marks: Mapping[str, list[str]] = self._facts.replaced.get(key, {})
        unhashed = [_fingerprint(replace(work, content=""))] if isinstance(work, Refusal) else []
        return any(mark in marks.get(part, ()) for mark in (_fingerprint(work), *unhashed))


def _fingerprint(work: Work) -> str:
    """Returns a fingerprint of an upload. Refusals from earlier releases have no hash, so their file name is used."""
    if isinstance(work, Submission):
        return digest_of(own_files(work.files))
    return work.content or f"refused {work.handed_in}"
