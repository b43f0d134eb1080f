"""Chooses a student's submission among several files or folders, or refuses them all."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import replace

from tester.course.submission.graded_files import one_line
from tester.course.submission.submission import Refusal, Submission

__all__ = ["choose"]


def choose(works: Mapping[str, Submission | Refusal]) -> tuple[str, Submission | Refusal]:
    """Returns the name of the chosen file, and the result. `works` maps each file's name to the result of reading it.

    Tidy work comes before untidy work. The result is a refusal if no file can be graded, or if two can be graded but
    contain different code. Untidy work is also refused if the real work may be in a file that cannot be read.
    """
    if len(works) == 1:
        return next(iter(works.items()))
    valid = {file: work for file, work in works.items() if isinstance(work, Submission)}
    refused = {file: work for file, work in works.items() if isinstance(work, Refusal)}
    tidy = {file: work for file, work in valid.items() if not work.found_in}
    best = tidy or valid
    name = next(iter(best or works))
    hashes = sorted(
        work.content if isinstance(work, Refusal) else work.content or work.digest for work in works.values()
    )
    content = hashlib.sha256(" ".join(hashes).encode()).hexdigest()
    reasons = {file: work.reason if file in work.reason else f"{file}: {work.reason}" for file, work in refused.items()}
    if not best:
        reason = "; ".join(reasons.values())
    elif len({work.digest for work in best.values()}) > 1:
        reason = f"{' and '.join(sorted(best))} differ, and each could be the submission: submit only one"
    elif not tidy and (rivals := [file for file, work in refused.items() if not work.is_empty]):
        reason = f"{name} and {rivals[0]} could each be the submission: submit only one; {reasons[rivals[0]]}"
    else:
        notes = [f"{file} was not graded: {work.reason.removeprefix(f'{file}: ')}" for file, work in refused.items()]
        notes += [
            f"{file} was not graded: {name} was graded instead, because it has the expected package folders"
            for file in valid
            if file not in best
        ]
        chosen = best[name]
        return name, replace(chosen, notes=(*chosen.notes, *map(one_line, notes)), content="" if tidy else content)
    first, is_empty = works[name], not valid and all(work.is_empty for work in refused.values())
    return name, Refusal(first.name, one_line(reason), first.original, (), first.handed_in, content, is_empty=is_empty)
