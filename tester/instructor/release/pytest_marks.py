"""Checks the pytest marks of the tests that students get.

A mark that nobody has registered stops the release, because it may be a misspelling of `secret`, and a released test
cannot be taken back. A mark that the course has registered is also registered in the students' lab, whose pytest would
otherwise refuse the whole file.
"""

from __future__ import annotations

import ast
import configparser
import difflib
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.course_parts import course_files
from tester.base.material import LABS
from tester.base.shell_words import relative
from tester.base.stored_files import decoded, parse_toml
from tester.engine.graded import tests_in
from tester.parts import PARTS

KNOWN = frozenset((
    "about", "partial_credit", "points", "secret",
    "filterwarnings", "parametrize", "skip", "skipif", "timeout", "usefixtures", "xdist_group", "xfail",
))  # fmt: skip
"""The marks that every lab has besides the parts' names: those of raftlab, of pytest, and of the lab's plugins."""

_SETTINGS = ("pytest.toml", ".pytest.toml", "pytest.ini", ".pytest.ini", "pyproject.toml", "tox.ini", "setup.cfg")
"""The files in which pytest looks for its settings, in pytest's order."""


def course_marks(released: Mapping[str, bytes], sources: Mapping[str, Path]) -> list[str]:
    """Returns the lines for pytest's setting `markers` that the students' test files need.

    Args:
        released: maps a path in the students' lab to the file's content, from which the secret tests have been removed.
        sources: maps the path of each test file in the students' lab to the instructor's file.

    Raises:
        UsageError: a test that students get has a mark that is not registered.
    """
    lines, own = {}, course_files(LABS)
    for path, file in sorted(item for item in sources.items() if item[0].endswith(".py")):
        used = {name: f"{relative(file)}:{line}" for name, line in _marks_in(released[path])}
        # Only an import reveals a mark that has another name in the file, as after `marks = pytest.mark`.
        for test in tests_in(file) if path in own else ():
            used |= dict.fromkeys(() if test.is_secret else test.marks, f"{relative(file)}: {test.name}")
        for name in sorted(used.keys() - KNOWN - PARTS.keys()):
            registered = {name_of(line): line for line in _registered_for(file)}
            if name not in registered:
                raise UsageError(f"nothing was released: {used[name]} has {_unknown(name, registered)}")
            lines[name] = registered[name]
    return sorted(lines.values())


def name_of(line: str) -> str:
    """Returns the mark's name in a line of pytest's setting `markers`, such as `slow(seconds): takes long`."""
    return re.split("[:(]", line)[0].strip()


def _unknown(name: str, registered: Mapping[str, str]) -> str:
    names = {other.lower(): other for other in (*KNOWN, *PARTS, *registered)}
    near = [names[found] for found in difflib.get_close_matches(name.lower(), names, 1, cutoff=0.75)]
    guess = f" (did you mean {near[0]}?)" if near else ""
    return (
        f"the unknown mark {name}{guess}; to keep a test from students, mark it with @pytest.mark.secret; to release "
        "the test with a mark of your own, add that mark to the setting `markers` in a pytest.ini beside course.toml"
    )


def _marks_in(source: bytes) -> Iterator[tuple[str, int]]:
    """Yields (name, line number) for each `pytest.mark.NAME` in a module."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Attribute(value=ast.Attribute(value=ast.Name(id="pytest"), attr="mark")):
                yield node.attr, node.lineno


def _registered_for(test_file: Path) -> Iterator[str]:
    """Yields the `markers` lines that pytest has for `test_file`, from its settings and from conftest.py files."""
    for folder in test_file.resolve().parents:
        yield from _in_conftest(folder / "conftest.py")
        for file in (folder / name for name in _SETTINGS):
            if file.is_file() and (lines := _in_settings(file)) is not None:
                yield from filter(None, map(str.strip, lines))
                return


def _in_settings(file: Path) -> list[str] | None:
    """Returns the lines of the setting `markers` in `file`, or None if the file has no settings for pytest."""
    try:
        text = decoded(file.read_bytes())
        if file.suffix == ".toml":
            data = parse_toml(text)
            table = data.get("tool", {}).get("pytest") if file.name == "pyproject.toml" else data.get("pytest")
            settings = table and table.get("ini_options", table)
        else:
            parser = configparser.ConfigParser(interpolation=None)
            parser.read_string(text, file.name)
            settings = dict(parser).get("tool:pytest" if file.suffix == ".cfg" else "pytest")
    except (OSError, ValueError, configparser.Error) as error:
        raise UsageError(
            f"{relative(file)} cannot be read: {error}; correct the pytest settings in that file"
        ) from None
    if settings is None:
        return [] if "pytest" in file.name else None
    markers = settings.get("markers", "")
    return markers.splitlines() if isinstance(markers, str) else [*map(str, markers)]


def _in_conftest(file: Path) -> Iterator[str]:
    """Yields the text of each call such as `config.addinivalue_line("markers", "slow: takes long")` in `file`."""
    try:
        nodes = ast.walk(ast.parse(file.read_bytes() if file.is_file() else b""))
    except (OSError, SyntaxError, ValueError) as error:
        raise UsageError(f"{relative(file)} cannot be read: {error}; correct that file") from None
    for node in nodes:
        match node:
            case ast.Call(
                func=ast.Attribute(attr="addinivalue_line"),
                args=[ast.Constant(value="markers"), ast.Constant(value=str(line))],
            ):
                yield line
