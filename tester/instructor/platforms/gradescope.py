"""What the lab assumes of Gradescope: its export of a class, and the metadata that it gives an autograder.

    submission_439103359     a folder of the export; the file `METADATA` names its students

`tester.instructor.results.results_json` writes the results in Gradescope's format.
Source: Gradescope's documentation of autograders, "Autograder Specifications" and "Submission Metadata", as of January
2025 (https://github.com/gradescope/autograder_samples).
"""

from __future__ import annotations

import datetime
import json
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import IO, Any

import msgspec

from labrpc.errors import UsageError
from tester.course.settings.days_late import days_between
from tester.course.submission.folders_and_archives import Refused
from tester.course.submission.submission_names import readable
from tester.instructor.platforms.owner import Owner
from tester.instructor.spreadsheets.spreadsheet import SheetRow

NAME = "Gradescope"
METADATA = "submission_metadata.yml"
NUMBER_COLUMNS = ("submission id",)
OTHER_COLUMNS = r"sections?( name)?|total score|max points|submission (time|count)|view count|.* pts"
"""A pattern for exported columns that say nothing about a student's identity or lateness."""
LATENESS = "lateness h m s"
"""The exported column that says how late a submission is. Gradescope has already subtracted any extension."""
MOST_MINUTES, DEFAULT_CPUS = 40, 0.5
"""The longest time limit that Gradescope allows an autograder, and the number of CPUs that it gives one by default."""
DEFAULT_BYTES = 768 << 20
"""The memory that Gradescope gives an autograder by default."""
_MOST_LEVELS = 100
"""How deeply the lists and tables in `METADATA` may be nested. The parser's time grows with the square of the depth."""


def owners_in(names: Iterable[str]) -> dict[str, Owner]:
    """Maps each submission folder in `names` to a placeholder owner that is named after the folder.

    A folder's name, such as `submission_439103359`, does not reveal the students. They are listed in the file
    `METADATA`.
    """
    found = {name: match for name in names if (match := re.fullmatch(r"submission_(\d+)", readable(name)))}
    return {name: Owner(match[0], NAME, match[1]) for name, match in found.items()}


def folder_of(number: str) -> str:
    return f"submission_{number}"


def has_no_submission(row: SheetRow) -> bool:
    return row.cells.get("status", "").startswith("Missing")


def seconds_late(row: SheetRow) -> float:
    """Parses the row's `LATENESS` cell. Raises `UsageError` if it is malformed."""
    text = row.cells[LATENESS]
    if found := re.fullmatch(r"(\d{1,5}):(\d\d):(\d\d)", text):
        return int(found[1]) * 3600 + int(found[2]) * 60 + int(found[3])
    raise UsageError(f"{row.where}: {text[:40]!r} is not a lateness like 13:05:00, in hours, minutes and seconds")


class _Submitter(msgspec.Struct):
    name: str = msgspec.field(name=":name", default="")
    sid: str = msgspec.field(name=":sid", default="")
    email: str = msgspec.field(name=":email", default="")


class _Submission(msgspec.Struct):
    submitters: list[_Submitter] = msgspec.field(name=":submitters", default_factory=list)


def submitters_in(metadata: IO[bytes]) -> dict[str, list[tuple[str, str, str]]]:
    """Parses submission_metadata.yml. Maps each folder to a (name, e-mail address, student ID) for each author.

    Raises:
        Refused: the file is malformed.
    """
    import yaml  # only this needs it

    loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)  # all values are texts, and no tag has a meaning
    try:
        text = yaml.emit(_only_submitters(yaml.parse(metadata, Loader=loader)))
        submissions = msgspec.convert(yaml.load(text, Loader=loader), dict[str, _Submission])
    except (yaml.YAMLError, msgspec.ValidationError) as error:
        raise Refused(f"{METADATA} cannot be read: {' '.join(str(error).split())[:200]}") from None
    return {
        folder: [(user.name or user.email or folder, user.email, user.sid) for user in submission.submitters]
        for folder, submission in submissions.items()
    }


def _only_submitters(events: Iterable[Any]) -> Iterator[Any]:
    """Filters the YAML parser's events for `METADATA`, so that each submission has only its field `:submitters`.

    The other fields hold the autograder's output for every upload, which can be more than fits into memory.
    """
    import yaml

    level = 0  # the folders are at level 1, and the keys and values of their fields take turns at level 2
    is_key, is_wanted = True, False
    for event in events:
        if isinstance(event, yaml.CollectionEndEvent):
            level -= 1
        elif level == 2:
            if is_key:
                is_wanted = isinstance(event, yaml.ScalarEvent) and event.value == ":submitters"
            is_key = not is_key
        if level < 2 or is_wanted:
            yield event
        if isinstance(event, yaml.CollectionStartEvent):
            level += 1
        if level > _MOST_LEVELS:
            raise Refused(f"{METADATA} is nested more than {_MOST_LEVELS} levels deep; export the submissions again")


def days_late(metadata: Path, zone: datetime.tzinfo | None = None) -> float:
    """Returns how many days late a submission is, or 0 if that is unknown.

    `metadata` is the path of Gradescope's submission_metadata.json. That file may have several due dates, because of
    team members or extensions. The latest one counts. Days are counted in the local time of `zone`.
    """
    try:
        data = json.loads(metadata.read_text(encoding="utf-8"))
        created = datetime.datetime.fromisoformat(data["created_at"])
        due = max(_due_dates(data))
        return days_between(due.timestamp(), due.timestamp() + (created - due).total_seconds(), zone)
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        print(f"the submission counts as on time, since its lateness is unknown: {type(error).__name__}: {error}")
        return 0.0


def _due_dates(data: dict[str, Any]) -> Iterator[datetime.datetime]:
    for holder in (data, *data.get("users", ())):
        text = (holder.get("assignment") or {}).get("due_date")
        if text:
            yield datetime.datetime.fromisoformat(text)


def users_in(metadata: Path) -> list[str] | None:
    """Returns the ids of the students in an autograder's submission_metadata.json, or None if they are unknown."""
    try:
        return sorted(str(user.get("id") or user["email"]) for user in json.loads(metadata.read_bytes())["users"])
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        return None
