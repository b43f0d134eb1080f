"""Chooses a student's submission among several files or folders, or refuses them all."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import replace

from tester.course.submission.graded_files import one_line
from tester.course.submission.submission import Refusal, Submission


def choose(works: Mapping[str, Submission | Refusal]) -> tuple[str, Submission | Refusal]:
    """Returns the name of the chosen file, and the result. `works` maps each file's name to the result of reading it.

    Tidy work comes before untidy work. The result is a refusal if no file can be graded, or if two can be graded but
    contain different code. Untidy work is also refused if the real work may be in a file that cannot be read.
    """
    if len(works) == 1:
        return next(iter(works.items()))
    rivals = _Rivals(works)
    reason = rivals.why_none_is_graded()
    if reason is None:
        return rivals.first, rivals.submission()
    return rivals.first, rivals.refusal(reason)


class _Rivals:
    """Several files that one student has handed in, of which at most one is graded."""

    def __init__(self, works: Mapping[str, Submission | Refusal]) -> None:
        self._works = works
        self._valid = {file: work for file, work in works.items() if isinstance(work, Submission)}
        self._refused = {file: work for file, work in works.items() if isinstance(work, Refusal)}
        self._tidy = {file: work for file, work in self._valid.items() if not work.found_in}
        self._best = self._tidy or self._valid
        self.first = next(iter(self._best or works))
        """The file that is graded, or after which the refusal is named."""

    def why_none_is_graded(self) -> str | None:
        """Returns the reason to refuse all the files, or None if `first` can be graded."""
        if not self._best:
            return "; ".join(self._why_refused(file) for file in self._refused)
        digests = {work.digest for work in self._best.values()}
        if len(digests) > 1:
            return f"{' and '.join(sorted(self._best))} differ, and each could be the submission: submit only one"
        if self._tidy:
            return None
        for file, work in self._refused.items():
            if not work.is_empty:  # the real work may be in this file, which cannot be read
                return (
                    f"{self.first} and {file} could each be the submission: submit only one; {self._why_refused(file)}"
                )
        return None

    def submission(self) -> Submission:
        """Returns the work in the file `first`, with a note on each file that is refused or less tidy."""
        notes = []
        for file, work in self._refused.items():
            reason = work.reason.removeprefix(f"{file}: ")
            notes.append(f"{file} was not graded: {reason}")
        for file in self._valid:
            if file not in self._best:
                notes.append(
                    f"{file} was not graded: {self.first} was graded instead, because it has the expected package "
                    "folders"
                )
        chosen = self._best[self.first]
        content = "" if self._tidy else self._hash_of_all()
        return replace(chosen, notes=(*chosen.notes, *map(one_line, notes)), content=content)

    def refusal(self, reason: str) -> Refusal:
        work = self._works[self.first]
        return Refusal(
            work.name,
            one_line(reason),
            original=work.original,
            handed_in=work.handed_in,
            content=self._hash_of_all(),
            is_empty=not self._valid and all(refused.is_empty for refused in self._refused.values()),
        )

    def _why_refused(self, file: str) -> str:
        """Returns the reason why `file` is refused, in words that name the file."""
        reason = self._refused[file].reason
        return reason if file in reason else f"{file}: {reason}"

    def _hash_of_all(self) -> str:
        """Hashes all the files together, so that the same upload can be recognised later."""
        hashes = [work.content for work in self._refused.values()]
        hashes += [work.content or work.digest for work in self._valid.values()]
        return hashlib.sha256(" ".join(sorted(hashes)).encode()).hexdigest()
