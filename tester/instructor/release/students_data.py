"""Decides which data files of a course's tests students get. A file that may belong to a secret test is withheld.

Nothing is run, so the decision rests on the strings in the tests:

    a public test spells out the file's path                  given, unless a secret test's strings fit the file too
    a public test has a pattern for it, or lists its folder   given only if no secret test reads any file
    anything else                                             withheld

A call such as `load("small")` spells out the name that the helper builds from its argument with an f-string.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath

from tester.base.course_parts import course_files, files_of_tests
from tester.base.material import LABS, is_test_data, material_root
from tester.base.text import some
from tester.engine.run_inputs import MAY_READ_FILES, data_of_tests
from tester.instructor.release.literal_calls import literal_arguments
from tester.instructor.release.secret_tests import secret_code, without_secret_tests
from tester.parts import is_among

_LISTS_A_FOLDER = re.compile(r"\b(?:iterdir|listdir|scandir|walk)\(|\*['\"]\)")
_PATTERN = re.compile(r"(?:.*[*?].*)?\.\w+")
"""Matches the strings that stand for several file names, such as "case-*.json" and ".json"."""
_MOST_NAMES = 20

_SECRET = (
    "a secret test may read them; if a public test needs such data, put that data in a separate file, and name the "
    "file in that test"
)
_UNNAMED = "no public test names them; if a public test reads such a file, spell out the file's name in that test"
_OUTSIDE = f"they are outside tests/; if a public test reads such a file, move the file into {LABS}/"


@dataclass
class StudentsData:
    """The content of each file that is `given`, by its path, and the paths that are `withheld`, by reason."""

    given: dict[str, bytes] = field(default_factory=dict)
    withheld: dict[str, list[str]] = field(default_factory=dict)

    def warnings(self) -> list[str]:
        return [
            f"students do not get these data files ({some(paths, _MOST_NAMES)}), because {why}"
            for why, paths in self.withheld.items()
        ]


def students_data(parts: Collection[str] = ()) -> StudentsData:
    """Sorts the data files of the active course. For the files of raftlab itself, release.toml decides.

    If `parts` are given, only the tests of these parts count as public.
    """
    found = StudentsData()
    files = {path: file for path, file in data_of_tests() if file != material_root() / path}
    if not files:
        return found
    public = [_public_strings(file) for path, file in course_files(LABS).items() if is_among(path, parts)]
    secret = _secret_strings()
    for path, file in files.items():
        if not path.startswith("tests/"):  # the course's folder also has the solutions, the grades and the secret
            why = _OUTSIDE
        elif is_test_data(path):
            why = _why_withheld(path, public, secret)
        else:
            continue
        if why:
            found.withheld.setdefault(why, []).append(path)
        else:
            found.given[path] = file.read_bytes()
    return found


def _public_strings(file: Path) -> _Strings:
    return _Strings(ast.parse(without_secret_tests(file)).body, keeps_patterns=True)


def _secret_strings() -> _Strings:
    return _Strings(statement for file in files_of_tests() for statement in secret_code(file))


def _why_withheld(path: str, public: Sequence[_Strings], secret: _Strings) -> str:
    """Returns why students do not get the data file `path`, or "" if they get it. See the table at the top."""
    if secret.may_mean(path):
        return _SECRET
    if any(code.spell_out(path) for code in public):
        return ""
    if secret.may_read_files:  # a secret test may compute the file's name
        return _SECRET
    return "" if any(code.may_mean(path) for code in public) else _UNNAMED


class _Strings:
    """The strings in some code, read as names of files and folders.

    Args:
        keeps_patterns: whether a helper's f-string also counts as a pattern if all its arguments are known.
    """

    def __init__(self, code: Iterable[ast.stmt], *, keeps_patterns: bool = False) -> None:
        module = ast.Module([*code], [])
        text = ast.unparse(module)
        self.may_read_files = MAY_READ_FILES.search(text.encode()) is not None
        self._lists_a_folder = _LISTS_A_FOLDER.search(text) is not None
        strings = _strings_in(module, {}) if keeps_patterns else []
        for statement in module.body:
            for arguments in literal_arguments(statement, module):
                strings += _strings_in(statement, arguments)
        self._names = {name for string in strings for name in re.split(r"[/\\]", string)}
        self._patterns = [re.sub(r"^\.", "*.", name) for name in self._names if _PATTERN.fullmatch(name)]

    def spell_out(self, path: str) -> bool:
        return self.may_read_files and self._names.issuperset(_parts(path))

    def may_mean(self, path: str) -> bool:
        *folders, name = _parts(path)
        fits = name in self._names or any(fnmatchcase(name, pattern) for pattern in self._patterns)
        is_listed = bool(folders) and self._lists_a_folder
        return self.may_read_files and self._names.issuperset(folders) and (fits or is_listed)


def _parts(path: str) -> tuple[str, ...]:
    """Returns the names in `path` that a test must write to get there from its own `__file__`."""
    return PurePosixPath(path.removeprefix("tests/").removeprefix("labs/")).parts


def _strings_in(node: ast.AST, arguments: Mapping[str, str]) -> list[str]:
    """Returns the strings below `node`, except docstrings. The `arguments` are filled into f-strings."""
    match node:
        case ast.Expr(value=ast.Constant()):
            return []
        case ast.Constant(value=str(text)):
            return [text]
        case ast.JoinedStr():
            return ["".join(_text_of(part, arguments) for part in node.values)]
    return [string for child in ast.iter_child_nodes(node) for string in _strings_in(child, arguments)]


def _text_of(part: ast.expr, arguments: Mapping[str, str]) -> str:
    """Returns the text of one part of an f-string, or `*` if it is computed."""
    match part:
        case ast.Constant(value=text):
            return str(text)
        case ast.FormattedValue(value=ast.Name(id=name), conversion=-1, format_spec=None):
            return arguments.get(name, "*")
    return "*"
