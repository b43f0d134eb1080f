"""Decides what counts as handed in. Such code runs only in the sandbox, and nothing else in its folder is loaded.

This is decided before any copy of the lab is imported, so this module reads the few keys of course.toml that it needs
by itself. A student's own files can only make more places count, and an error in them is ignored.
"""

from __future__ import annotations

import contextlib
import glob
import json
import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

ARCHIVES = (".zip", ".tar", ".tar.gz", ".tgz", ".tar.xz", ".txz", ".tar.bz2", ".tbz2", ".tbz")

COURSE_FILE = "course.toml"
SUBMISSIONS, RESULTS = "{part}/submissions", "grades"
"""The default paths of a course."""

DATABASE, REPLAYED, SOURCES = "grades.sqlite", "replayed", "graded-folders.json"
"""Names in a results folder: its database, the folder of unpacked work, and the list that `note_sources` writes."""

SAVED_RUNS = Path(".raftlab")
"""Besides saved runs, this folder lists the graded folders whose results are not in the default place."""

_MOST_BYTES = 1 << 20
_HAS_GRADER = (Path(__file__).parents[1] / "tester" / "instructor").is_dir()


def is_handed_in(path: Path) -> bool:
    """Whether `path` is an archive, or lies in a course's submissions or results, or in a folder that was graded.

    The courses and results that count are those in or above `path` or the current folder. In a student's installation,
    which has no grader, an archive is the student's own.
    """
    if _HAS_GRADER and path.name.lower().endswith(ARCHIVES) and os.path.isfile(path):
        return True
    forms = Path(os.path.abspath(path)), Path(os.path.realpath(path))  # a submission may be a link to elsewhere
    # A course never counts as handed in by its own file, so the files in `path` need not be read.
    folders = (folder for folder in _folders_around(*forms, Path.cwd()) if not folder.is_relative_to(forms[1]))
    return any(form.is_relative_to(place) for folder in folders for place in places_named_in(folder) for form in forms)


def places_around(*paths: Path) -> Iterator[Path]:
    """Yields `places_named_in` each of these absolute paths and each folder above them, the outermost first."""
    for folder in _folders_around(*paths):
        yield from places_named_in(folder)


def _folders_around(*paths: Path) -> Iterable[Path]:
    return dict.fromkeys(folder for path in paths for folder in (*reversed(path.parents), path))


def places_named_in(folder: Path) -> Iterator[Path]:
    """Yields the folders of handed-in work that a course or a grading in `folder` knows."""
    places, results = _sources_of(folder / SAVED_RUNS), [folder, folder / RESULTS]
    if os.path.isfile(folder / COURSE_FILE):
        tables = _instructors_tables(folder / COURSE_FILE)
        own_results = _paths(folder, [RESULTS, *(table.get("results") for table in tables)])
        places += [*own_results, *_paths(folder, [SUBMISSIONS, *(table.get("submissions") for table in tables)])]
        results += own_results
    for place in dict.fromkeys(results):
        if os.path.isfile(place / DATABASE):
            places += [place / REPLAYED, *_sources_of(place)]
    for place in places:
        real_place = Path(os.path.realpath(place))
        if not Path(os.path.realpath(folder)).is_relative_to(real_place):  # the course itself is the instructor's
            yield from (Path(os.path.abspath(place)), real_place)


def note_sources(results: Path, sources: Iterable[Path]) -> None:
    """Makes the graded folders `sources` count as handed in, by a list in `results`, which may also be `SAVED_RUNS`."""
    real_results = results.resolve()
    folders = {*_sources_of(real_results), *(source.resolve() for source in sources)}
    paths = sorted(os.path.relpath(folder, real_results) for folder in folders)
    (results / SOURCES).write_text(json.dumps(paths, indent=2) + "\n", encoding="ascii")


def as_toml(text: str) -> str:
    """Replaces the line ends and the no-break spaces that editors and the web put into a course file."""
    return re.sub("\r\n?", "\n", text).replace("\N{NO-BREAK SPACE}", " ")


def _sources_of(results: Path) -> list[Path]:
    with contextlib.suppress(OSError, ValueError, TypeError, RecursionError):
        return [Path(os.path.realpath(results / path)) for path in json.loads(_content(results / SOURCES))]
    return []


def _instructors_tables(course_file: Path) -> list[dict[str, Any]]:
    """Returns the table [instructor] and its tables for single parts."""
    import tomllib  # imported late, because `raftlab.install` also runs on Python 3.9

    with contextlib.suppress(OSError, ValueError, KeyError, AttributeError, RecursionError):
        content = _content(course_file)
        table = tomllib.loads(as_toml(content.decode(json.detect_encoding(content))))["instructor"]
        return [table, *(value for value in table.values() if isinstance(value, dict))]
    return []


def _content(file: Path) -> bytes:
    with file.open("rb") as opened:
        return opened.read(_MOST_BYTES)


def _paths(folder: Path, values: Iterable[object]) -> list[Path]:
    """Returns the existing paths that these values of a course file in `folder` name for any part."""
    texts = {text for value in values if isinstance(value, str) for text in (value, value.rpartition("@")[0])}
    paths = (folder / os.path.expanduser(text) for text in sorted(texts) if text and "\0" not in text)
    return [
        Path(found) for path in paths for found in glob.glob(glob.escape(str(path)).replace("{part}", "[0-9][A-Z]"))
    ]
