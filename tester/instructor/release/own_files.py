"""Searches the files that a course adds to a lab for solutions, answers and the secret, and lists these files.

The search is by content, so neither a new name nor an archive hides anything. It cannot recognise a reworded answer,
or the instructor's own notes.
"""

from __future__ import annotations

import html
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from tester.base.course_parts import FILE as COURSE
from tester.base.material import SKELETON, is_test_data
from tester.course.update.marker import MARKER, read_marker
from tester.instructor.course_secret import secret_text
from tester.instructor.instructor_table import published_files
from tester.instructor.release.file_texts import FileTexts
from tester.instructor.release.own_parts import own_secret_lines
from tester.instructor.release.page_checks import MOST_QUOTED
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.tree_checks import leaks, secret_lines, stop_if_wrong
from tester.parts import LAB_PACKAGES, LAB_PARTS, part_of

__all__ = ["ANSWERS", "about_own_files", "check_own_files", "own_files", "without_published"]

ANSWERS = "docs/teaching/answers"

_PHRASE_WORDS = 12
"""A text quotes an answer if it has this many of the answer's words in a row."""


def own_files(manifest: Manifest, tree: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns the files of `tree` that the course has written: its rules, pages, tests, data and starter code."""
    marker = read_marker(tree[MARKER])
    assert marker is not None
    places = {COURSE, "docs", "tests", *marker.student} - {*LAB_PACKAGES}
    raftlabs_paths = {*manifest.released()} - {*marker.course_pages}
    return {path: tree[path] for path in sorted(tree.keys() - raftlabs_paths) if path.partition("/")[0] in places}


def without_published(course: Path | None, tree: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns `tree` without the files under `publish`, and without their copies in the file of all starter code."""
    published = published_files(course)
    files = {path: tree[path] for path in tree.keys() - published}
    if published and SKELETON in files:
        sources = {path: source for path, source in json.loads(files[SKELETON]).items() if path not in published}
        files[SKELETON] = json.dumps(sources, indent=1).encode()
    return files


def check_own_files(manifest: Manifest, course: Path | None, files: Mapping[str, bytes]) -> None:
    """Raises `UsageError` if one of `files` has the secret, or has a solution or an answer and is not published."""
    if not files:
        return
    texts_by_path = {path: FileTexts(path, content).text_by_name for path, content in files.items()}
    if course is not None:
        _check_for_secret(secret_text(course), texts_by_path.values())

    raftlabs_lines = secret_lines(manifest)
    courses_lines = own_secret_lines()
    page_by_phrase = _answer_phrases(manifest)
    published = published_files(course)
    errors_by_path = {}
    for path in sorted(files.keys() - published):
        texts = texts_by_path[path]
        code_errors = _quoted_code(path, texts, raftlabs_lines, courses_lines)
        if code_errors:
            code_errors = leaks(raftlabs_lines | courses_lines, _page_as_written(course, path)) or code_errors
        if errors := [*_quoted_answers(texts, page_by_phrase), *code_errors]:
            errors_by_path[path] = errors
    paths = ", ".join(f'"{path}"' for path in sorted({*published, *errors_by_path}))
    stop_if_wrong(
        [error for errors in errors_by_path.values() for error in errors],
        "nothing was handed out, because your files would reveal solution code or answers; remove the passages below, "
        f"or, if students should have them, write `publish = [{paths}]` under [instructor] in "
        f"{course or 'the --course file'}",
    )


def about_own_files(course: Path | None, files: Mapping[str, bytes]) -> Iterator[str]:
    """Yields lines that list `files`, which have passed `check_own_files`, and say how far that check goes."""
    if not files:
        return
    published = published_files(course)
    yield "students get these files of yours; raftlab cannot recognise private notes, so read the list:"
    for path, content in files.items():
        if path in published:
            yield f"  {path} (not checked, because it is listed under `publish`)"
        elif not FileTexts(path, content).is_complete:
            yield f"  {path} (not checked, because raftlab cannot read all of it as text)"
        else:
            yield f"  {path} (no copy of a solution or of raftlab's answers found)"


def _check_for_secret(secret: str, texts_of_files: Iterable[Mapping[str, str]]) -> None:
    names = [name for texts in texts_of_files for name, text in texts.items() if secret and secret in text]
    stop_if_wrong(names, "nothing was handed out, because these files contain your secret; remove it from them")


def _page_as_written(course: Path | None, path: str) -> dict[str, bytes]:
    """Returns {path: the instructor's page}, whose line numbers differ from those in the lab, or {} if it has none."""
    if course is None or not path.endswith(".md") or not (course.parent / path).is_file():
        return {}
    return {path: (course.parent / path).read_bytes()}


def _quoted_code(
    path: str, texts: Mapping[str, str], raftlabs_lines: dict[str, str], courses_lines: dict[str, str]
) -> list[str]:
    contents = {name: text.encode() for name, text in texts.items()}
    if _is_code_of_own_part(path):  # it may share a few lines with raftlab's solutions by chance
        errors = leaks(raftlabs_lines, contents)
        return errors if len(errors) > MOST_QUOTED else []
    solution_lines = raftlabs_lines | courses_lines
    plain_contents = {name: _without_markup(text).encode() for name, text in texts.items()}
    return leaks(solution_lines, contents) or leaks(solution_lines, plain_contents)


def _is_code_of_own_part(path: str) -> bool:
    if not path.endswith(".py") or path.startswith("docs/") or is_test_data(path):
        return False
    return all(part_of(path) != part.name for part in LAB_PARTS)


def _quoted_answers(texts: Mapping[str, str], page_by_phrase: Mapping[str, str]) -> Iterator[str]:
    for name, text in texts.items():
        if phrase := next((phrase for phrase in _phrases(text) if phrase in page_by_phrase), None):
            yield f"{name} contains an answer (from raftlab's {page_by_phrase[phrase]}): … {phrase} …"


def _answer_phrases(manifest: Manifest) -> dict[str, str]:
    """Maps each phrase of the answers to its page. The questions, and all else that students read, are left out."""
    page_by_phrase: dict[str, str] = {}
    for page in manifest.places:
        if page.startswith(f"{ANSWERS}/") and page != f"{ANSWERS}/index.md":
            for answer in re.split(r"(?ms)^\*\*.*?\*\*$", manifest.text(page)):
                page_by_phrase |= dict.fromkeys(_phrases(answer), page)
    for page in manifest.of_kind("given"):
        if page.endswith(".md"):
            for phrase in _phrases(manifest.text(page)):
                page_by_phrase.pop(phrase, None)
    return page_by_phrase


def _phrases(text: str) -> Iterator[str]:
    words = re.findall(r"[a-z0-9]+", _without_markup(text).lower())
    for end in range(_PHRASE_WORDS, len(words) + 1):
        yield " ".join(words[end - _PHRASE_WORDS : end])


def _without_markup(text: str) -> str:
    """Removes the tags of a web page or a Word document, and the escapes in the strings of a notebook."""
    untagged = html.unescape(re.sub(r"</?[a-zA-Z][^<>]*>", "", text))
    return untagged.replace("\\n", " ").replace('\\"', '"')
