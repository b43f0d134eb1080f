"""Finds code in a submission that needs a newer Python than the course's, without running that code.

    syntax, builtins, annotations    ruff rejects them for the course's Python, but accepts them for the newest one
    names of the standard library    they are in `NEW_NAMES`

Ruff reads all versions' syntax on every Python, so the grader can tell new code from broken code. A file that is
invalid in every version is left to the tests. New methods and new arguments are not found.
"""

from __future__ import annotations

import ast
import json
import subprocess
from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from ruff import find_ruff_bin

from labrpc.compiler.outline import syntax_tree
from tester.course.submission.folders_and_archives import Refused
from tester.course.submission.given_files import as_run, own_files
from tester.course.submission.graded_files import one_line
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.limited_process import apart
from tester.course.submission.submission import Submission
from tester.parts import packages_of

_SYNTAX_ERROR = "invalid-syntax"
_RULES = "F821,TC004,TC010"
"""Ruff's rules about a name that is undefined, a name that only type checkers import, and `"Name" | None`."""

_TESTS_THE_VERSION = {"version_info", "hasattr", "TYPE_CHECKING"}
_CATCHES_A_MISSING_NAME = {"ImportError", "ModuleNotFoundError", "AttributeError"}


class _Finding(NamedTuple):
    line: int
    text: str
    is_syntax_error: bool = False


def why_too_new(submission: Submission, parts: Collection[str], python: str) -> str:
    """Returns the cause and the remedy if the code of `parts` needs a newer version than `python`, or else "".

    `python` is the course's version, such as "3.12", or "" if that is unknown.
    """
    if not python or _minor(python) >= _minor(NEWEST):
        return ""
    try:
        cause = apart(lambda: next(_causes(submission.files, parts, python), ""))
    except Refused:  # the files are too large to analyse, so the tests decide
        return ""
    if not cause:
        return ""
    return f"the course grades with Python {python}, but {one_line(cause)}; rewrite that line for Python {python}"


def _minor(version: str) -> int:
    return int(version.partition(".")[2])


def _causes(files: Mapping[str, bytes], parts: Collection[str], python: str) -> Iterator[str]:
    used = imported_modules({package for part in parts for package in packages_of(part)}, as_run(files))
    for path, source in sorted(own_files(files).items()):
        if module_of(path) in used:
            for finding in (*_new_language(source, python), *_new_names(source, python)):
                yield f"{path}:{finding.line} needs a newer version: {finding.text}"


# ------------------------------------------------------------------ the language


def _new_language(source: bytes, python: str) -> list[_Finding]:
    findings = _ask_ruff(source, python)
    if not findings:
        return []
    in_every_version = _ask_ruff(source, NEWEST)
    if any(finding.is_syntax_error for finding in in_every_version):
        return []
    lines = {finding.line for finding in in_every_version}
    return [finding for finding in findings if finding.is_syntax_error or finding.line not in lines]


def _ask_ruff(source: bytes, python: str) -> list[_Finding]:
    """Returns what ruff expects to fail in `source` under the version `python`."""
    options = ["--isolated", "--no-cache", "--ignore-noqa", "--output-format=json", f"--select={_RULES}"]
    command = [find_ruff_bin(), "check", *options, f"--target-version=py3{_minor(python)}", "-"]
    done = subprocess.run(command, input=source, capture_output=True, check=False)
    if not done.stdout:  # ruff reads only UTF-8, and Wine 8 cannot start it
        return []
    findings = []
    for found in json.loads(done.stdout):
        is_syntax_error = found["code"] == _SYNTAX_ERROR
        text = found["message"].removesuffix(".")
        if not is_syntax_error:
            text += " (if this is an annotation, put all of it in quotes)"
        findings.append(_Finding(found["location"]["row"], text, is_syntax_error))
    return findings


# ------------------------------------------------------------------ the standard library


def _new_names(source: bytes, python: str) -> Iterator[_Finding]:
    for line, name in _names_in(syntax_tree(source)):
        since = NEW_NAMES.get(name)
        if since is not None and _minor(since) > _minor(python):
            yield _Finding(line, f"{name} was added in Python {since}")


def _names_in(tree: ast.Module) -> Iterator[tuple[int, str]]:
    """Yields the line and the full name of all that `tree` imports, or reads from an imported module."""
    nodes = list(_unguarded_nodes(tree))
    modules = {}
    for node in nodes:
        if isinstance(node, ast.Import):
            for alias in node.names:
                modules[alias.asname or alias.name] = alias.name
                yield node.lineno, alias.name
        elif isinstance(node, ast.ImportFrom) and not node.level:
            yield node.lineno, node.module or ""
            for alias in node.names:
                yield node.lineno, f"{node.module}.{alias.name}"
    for node in nodes:
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id in modules:
            yield node.lineno, f"{modules[node.value.id]}.{node.attr}"


def _unguarded_nodes(tree: ast.Module) -> Iterator[ast.AST]:
    """Yields the nodes of `tree`, except in code that provides for an older Python, and in postponed annotations."""
    futures = [node for node in tree.body if isinstance(node, ast.ImportFrom) and node.module == "__future__"]
    postpones = any(alias.name == "annotations" for node in futures for alias in node.names)
    waiting: list[ast.AST] = [tree]
    while waiting:
        node = waiting.pop()
        if _is_guard(node):
            continue
        yield node
        skipped = [getattr(node, "annotation", None), getattr(node, "returns", None)] if postpones else []
        waiting += (child for child in ast.iter_child_nodes(node) if child not in skipped)


def _is_guard(node: ast.AST) -> bool:
    if isinstance(node, ast.If | ast.IfExp):
        return not _TESTS_THE_VERSION.isdisjoint(_words_in(node.test))
    if isinstance(node, ast.Try):
        return any(not _CATCHES_A_MISSING_NAME.isdisjoint(_words_in(handler)) for handler in node.handlers)
    return False


def _words_in(tree: ast.AST) -> set[str]:
    """Returns the names of the variables and the attributes in `tree`."""
    variables = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
    return variables | {node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute)}


# ------------------------------------------------------------------
# Lists the names that versions after Python 3.11 have added to modules that servers get from the standard library.
#
# It leaves out the modules that the simulator implements itself, and names for compilers, debuggers and other systems.


_ADDED = {
    "3.12": """
        asyncio.create_eager_task_factory asyncio.eager_task_factory calendar.Day calendar.Month collections.abc.Buffer
        csv.QUOTE_NOTNULL csv.QUOTE_STRINGS inspect.markcoroutinefunction itertools.batched logging.getHandlerByName
        logging.getHandlerNames math.sumprod types.get_original_bases typing.TypeAliasType typing.override
    """,
    "3.13": """
        asyncio.EventLoop asyncio.QueueShutDown base64.z85decode base64.z85encode copy.replace enum.EnumDict math.fma
        re.PatternError statistics.kde statistics.kde_random typing.NoDefault typing.ReadOnly typing.TypeIs
        typing.get_protocol_members typing.is_protocol warnings.deprecated
    """,
    "3.14": """
        annotationlib asyncio.capture_call_graph asyncio.format_call_graph asyncio.print_call_graph decimal.IEEEContext
        fnmatch.filterfalse functools.Placeholder heapq.heapify_max heapq.heappop_max heapq.heappush_max
        heapq.heappushpop_max heapq.heapreplace_max operator.is_none operator.is_not_none typing.evaluate_forward_ref
    """,
    "3.15": """
        math.fmax math.fmin math.integer math.isnormal math.issubnormal math.signbit re.prefixmatch typing.NoExtraItems
        typing.TypeForm typing.disjoint_base zlib.adler32_combine zlib.crc32_combine
    """,
}

NEWEST = "3.15"
"""The newest version that this list covers. The oldest ruff that raftlab allows must know that version."""

NEW_NAMES = {name: version for version, names in _ADDED.items() for name in names.split()}
"""The version of Python that has added each name."""
