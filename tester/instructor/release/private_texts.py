"""Searches a file for everything that the commands keep from students.

The search is by content, so neither a new name nor an archive hides anything. It cannot recognise a reworded answer,
or notes of which the course's folder has no copy.
"""

from __future__ import annotations

import ast
import contextlib
import html
import re
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from importlib.util import decode_source
from typing import NamedTuple

from tester.base.course_parts import files_of_tests
from tester.base.course_table import INSTRUCTOR
from tester.base.material import LABS, is_test_data
from tester.course.settings.course_file import Course
from tester.engine.graded import secret_tests_in
from tester.instructor.course_folder.course_secret import secret_text
from tester.instructor.course_folder.course_stamp import without_table
from tester.instructor.release.course_pages import withheld_files
from tester.instructor.release.file_texts import FileTexts
from tester.instructor.release.own_parts import own_secret_lines
from tester.instructor.release.page_checks import MOST_QUOTED
from tester.instructor.release.publication import parts_named_in
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.secret_tests import secret_code, without_secret_tests
from tester.instructor.release.solution_lines import SUBSTANTIAL, Search, leaks, secret_lines
from tester.instructor.release.students_data import students_data
from tester.parts import LAB_PARTS, TABLE, part_of

ANSWERS = "docs/teaching/answers"

_PHRASE_WORDS = 12
"""A text quotes an answer if it has this many of the answer's words in a row."""

_TABLES_OF_RESULTS = ("class.csv", "class.json", "class.xlsx", "students.csv", "index.html")


class Private(Enum):
    """The kinds of private text. A value completes the sentence "the file contains …"."""

    SECRET = "your secret"
    SOLUTION = "solution code"
    ANSWER = "raftlab's answers"
    SECRET_TEST = "a secret test"
    TEST_LINE = "a line of a secret test"
    WITHHELD = "a copy of a private file"


class Passage(NamedTuple):
    """Private text in a file. `parts` are the parts that it gives away, as far as these are known."""

    kind: Private
    message: str
    parts: frozenset[str] = frozenset()


class PrivateTexts:
    """The private texts of raftlab and of the active `course`, whose lab has the paths `tree`."""

    def __init__(self, manifest: Manifest, course: Course, tree: Collection[str]) -> None:
        self._secret = secret_text(course)
        self._raftlabs_lines = secret_lines(manifest)
        self._courses_lines = own_secret_lines()
        self._page_by_phrase = _answer_phrases(manifest)
        self._file_by_test = {name: file.name for file in files_of_tests() for name in secret_tests_in(file)}
        self._test_by_heading = {f"def {name}(": name for name in self._file_by_test}
        self._file_by_test_line = _lines_of_secret_tests()
        self._texts_by_withheld = _withheld_texts(manifest, course, tree) if course.path else {}

    def passages_in(self, path: str, texts: Mapping[str, str]) -> list[Passage]:
        """Searches the file `path`, whose `texts` are those of `FileTexts`."""
        return [
            *(Passage(Private.SECRET, message) for message in self._quoted_secret(texts)),
            *self._quoted_answers(texts),
            *self._quoted_code(path, texts),
            *self._quoted_tests(texts),
            *self._quoted_test_lines(texts),
            *(Passage(Private.WITHHELD, message) for message in self._copies(path, texts)),
        ]

    def _quoted_secret(self, texts: Mapping[str, str]) -> list[str]:
        return [f"{name} contains your secret" for name, text in texts.items() if self._secret and self._secret in text]

    def _quoted_answers(self, texts: Mapping[str, str]) -> Iterator[Passage]:
        for name, text in texts.items():
            phrase_by_page: dict[str, str] = {}
            for phrase in filter(self._page_by_phrase.__contains__, _phrases(text)):
                phrase_by_page.setdefault(self._page_by_phrase[phrase], phrase)
            for page, phrase in phrase_by_page.items():
                message = f"{name} contains an answer (from raftlab's {page}): … {phrase} …"
                yield Passage(Private.ANSWER, message, frozenset(parts_named_in(page) or TABLE))

    def _quoted_code(self, path: str, texts: Mapping[str, str]) -> Iterator[Passage]:
        contents = {name: text.encode() for name, text in texts.items()}
        # The code of a course's own part may share a few lines with raftlab's solutions by chance.
        if _is_code_of_own_part(path) and len(leaks(self._raftlabs_lines, contents)) <= MOST_QUOTED:
            file_by_line = self._courses_lines
        else:
            file_by_line = self._raftlabs_lines | self._courses_lines
            if not leaks(file_by_line, contents):
                contents = {name: _without_markup(text).encode() for name, text in texts.items()}
        if messages := leaks(file_by_line, contents):
            lines = Search(file_by_line, whole_words=False).within(b"\n".join(contents.values()).decode())
            parts = frozenset(part for line in lines for part in parts_solved_in(file_by_line[line]))
            yield from (Passage(Private.SOLUTION, message, parts) for message in messages)

    def _quoted_tests(self, texts: Mapping[str, str]) -> Iterator[Passage]:
        for name, text in texts.items():
            for heading in _quoted(self._test_by_heading, text):
                test = self._test_by_heading[heading]
                message = f"{name} contains the secret test {test}"
                yield Passage(Private.SECRET_TEST, message, _parts_tested_in(self._file_by_test[test]))

    def _quoted_test_lines(self, texts: Mapping[str, str]) -> Iterator[Passage]:
        for name, text in texts.items():
            if line := next(_quoted(self._file_by_test_line, text), None):
                file = self._file_by_test_line[line]
                message = f"{name} contains a line of a secret test (from {file}): {line}"
                yield Passage(Private.TEST_LINE, message, _parts_tested_in(file))

    def _copies(self, path: str, texts: Mapping[str, str]) -> Iterator[str]:
        content = _spaced(" ".join(texts.values()))
        for file, withheld_texts in self._texts_by_withheld.items():
            if all(text in content for text in withheld_texts):
                yield f"{path} contains a copy of your private file {file}"


def parts_solved_in(path: str) -> set[str]:
    """Returns the parts in which students write the package that the module `path` lies in."""
    folders = path.split("/")[:-1]
    about_package = {name for name, part in TABLE.items() if part.packages[-1] in folders}
    return about_package or {name for name, part in TABLE.items() if {*part.packages} & {*folders}}


def _parts_tested_in(file_name: str) -> frozenset[str]:
    return frozenset({part_of(f"{LABS}/{file_name}")} - {""})


def _lines_of_secret_tests() -> dict[str, str]:
    """Maps each line that only secret tests have, apart from imports, to the name of its file."""
    file_by_line: dict[str, str] = {}
    for file in files_of_tests():
        for statement in secret_code(file):
            if not isinstance(statement, ast.Import | ast.ImportFrom):
                lines = decode_source(file.read_bytes()).splitlines()[statement.lineno - 1 : statement.end_lineno]
                file_by_line |= dict.fromkeys(map(str.strip, lines), file.name)
    public_code = "".join(decode_source(without_secret_tests(file)) for file in files_of_tests())
    return {line: file for line, file in file_by_line.items() if len(line) >= SUBSTANTIAL and line not in public_code}


def _withheld_texts(manifest: Manifest, course: Course, tree: Collection[str]) -> dict[str, list[str]]:
    """Maps each file of the course that students do not get to its texts. A short file says too little to count."""
    data_paths = [path for paths in students_data().withheld.values() for path in paths]
    paths = [*withheld_files(manifest, course, tree), *data_paths, "exceptions.csv"]
    files = [course.folder / path for path in paths]
    if results := course.instructor.place("results"):
        files += [results / name for name in _TABLES_OF_RESULTS]
    texts_by_file = {}
    for file in files:
        with contextlib.suppress(OSError):  # a course need not have results or exceptions
            texts_by_file[str(file)] = _texts_of(file.read_bytes())
    has_comments = course.content.count(b"#") > without_table(course.data).count(b"#")
    if has_comments or INSTRUCTOR in course.data:
        name = f"{course.path}, including the comments and settings that students do not get"
        texts_by_file[name] = _texts_of(course.content)
    return {file: texts for file, texts in texts_by_file.items() if sum(map(len, texts)) >= SUBSTANTIAL}


def _texts_of(content: bytes) -> list[str]:
    return [_spaced(text) for text in FileTexts("", content).text_by_name.values()]


def _spaced(text: str) -> str:
    """Returns `text` with single spaces between its words, so that line ends and indentation do not count."""
    return " ".join(text.split())


def _quoted(lines: Collection[str], text: str) -> Iterator[str]:
    plain_text = _without_markup(text)
    return (line for line in lines if line in text or line in plain_text)


def _is_code_of_own_part(path: str) -> bool:
    if not path.endswith(".py") or path.startswith("docs/") or is_test_data(path):
        return False
    return all(part_of(path) != part.name for part in LAB_PARTS)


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
