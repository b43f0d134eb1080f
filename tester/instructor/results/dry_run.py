"""Describes each submission in one line, for `tester grade --dry-run`. Problems come first, in a line and in the list.

will not run  Bo Booth  2A: raft/log.py:1 has a syntax error: invalid syntax; on time; 4 files
ok            Ann Ames  on time; 4 files; submitted as ann.zip
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal
from enum import Enum
from typing import NamedTuple

from rich.console import Console

from tester.course.commands import say
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.settings.rounding import shown
from tester.course.submission.given_files import own_files
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.results.score_sentences import days_sentence
from tester.instructor.results.unrun_work import REMEDY, foreseen_causes
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.standings import Points
from tester.instructor.spreadsheets.safe_text import plain

_WIDEST_NAME = 24
"""A longer name only shifts the rest of its own line."""


class _State(Enum):
    """The word that begins a line, from the worst to the best."""

    REFUSED = "refused"
    UNRUN = "will not run"
    IN_DOUBT = "in doubt"
    LATE = "late"
    OK = "ok"


_COLOURS = {_State.REFUSED: "red", _State.UNRUN: "red", _State.IN_DOUBT: "yellow", _State.LATE: "yellow"}


class _Line(NamedTuple):
    """What is said about the work that is stored under the roster key `author`."""

    author: str
    state: _State
    text: str


def print_submissions(
    out: Console, parts: Sequence[str], records: SemesterRecords, points: Points, download: Mapping[str, HandIn]
) -> None:
    """Prints a line for each submission in `download`, whose keys are the authors' roster keys.

    The members of a team share a line, unless their lateness differs.
    """
    titles = records.roster.titles()
    names_by_line: dict[_Line, list[str]] = {}
    for key, works in records.counted().items():
        work = works.get(parts[0])
        if work is None or work.name not in download:
            continue
        name = titles.get(key, work.original)
        if isinstance(work, Refusal):
            state, text = _State.REFUSED, work.reason
        else:
            state, text = _describe(work, points.scores[key], parts)
        if (file := download[work.name].handed_in) not in ("", name):
            text += f"; submitted as {file}"
        names_by_line.setdefault(_Line(work.name, state, text), []).append(plain(name))

    who = {line: " + ".join(sorted(names)) for line, names in names_by_line.items()}
    state_width = max((len(line.state.value) for line in who), default=0)
    name_width = max((len(name) for name in who.values() if len(name) <= _WIDEST_NAME), default=0)
    for line in sorted(who, key=lambda line: (list(_State).index(line.state), who[line])):
        text = f"{line.state.value:{state_width}}  {who[line]:{name_width}}  {plain(line.text)}"
        say(out, text, _COLOURS.get(line.state, ""))
    if any(line.state is _State.UNRUN for line in who):
        say(out, REMEDY)


def _describe(work: Submission, score: SubmissionScore, parts: Sequence[str]) -> tuple[_State, str]:
    scored_parts = [part for part in score.parts if part.part in parts]
    causes = foreseen_causes(score, parts)
    if causes:
        state = _State.UNRUN
    elif any(part.doubts for part in scored_parts):
        state = _State.IN_DOUBT
    elif any(map(_is_late, scored_parts)):
        state = _State.LATE
    else:
        state = _State.OK
    count = len(own_files(work.files))
    files = "1 file" if count == 1 else f"{count} files"
    return state, "; ".join([*causes, *_lateness(scored_parts), files])


def _is_late(part: PartScore) -> bool:
    return part.allowed.points is None and part.submission.days_late > part.allowed.extension


def _lateness(parts: Sequence[PartScore]) -> list[str]:
    """Returns one text if the lateness is the same in all `parts`, and otherwise a text for each part."""
    texts = [_late(part) for part in parts]
    if len(set(texts)) == 1:
        return texts[:1]
    return [f"{part.part}: {text}" for part, text in zip(parts, texts, strict=True)]


def _late(part: PartScore) -> str:
    allowed, days = part.allowed, part.submission.days_late
    if allowed.points is not None:
        return f"{shown(allowed.points)} points, set by hand"
    if part.doubts:
        return "the grade would be withheld"
    if not days:
        return "on time"
    percent = shown(part.deduction_from(Decimal(100)))
    return f"{days_sentence(days, allowed.extension, allowed.slip_days)}: {percent} % off"
