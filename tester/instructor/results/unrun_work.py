"""Finds work that gets no points because it never ran: a package is missing, or the code cannot be started.

The student has often just packed the files wrongly, so every command points out such a zero and its cause.
"""

from __future__ import annotations

import ast
import sys
import warnings
from collections.abc import Collection, Iterable, Iterator, Mapping

from labrpc.base.code_rules import IS_IMPLEMENTED, STARTS
from labrpc.base.verdict import Verdict
from labrpc.compiler.outline import outline_of
from labrpc.machine.allowed_modules import OVERLAYS, REFUSED
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.submission.folders_and_archives import Refused
from tester.course.submission.given_files import GIVEN, as_run, given_paths
from tester.course.submission.imported_modules import module_of
from tester.course.submission.limited_process import apart
from tester.instructor.spreadsheets.safe_text import plain
from tester.parts import packages_of

REMEDY = (
    "a submission that cannot run gets 0; to repair one, copy it to a folder named after the student, correct the "
    "copy, and run `tester grade` on that folder alone"
)

_IMPORT_ERRORS = ("ImportError", "ModuleNotFoundError", "SyntaxError", "IndentationError", "TabError")


def unrun_causes(score: SubmissionScore, parts: Collection[str] = ()) -> list[str]:
    """Returns a text such as "2A, 2B: the cause" for each cause that kept parts from running.

    If `parts` is not empty, only those parts are checked.
    """
    return _by_cause((part.part, _cause(part)) for part in _of_tests(score, parts))


def foreseen_causes(score: SubmissionScore, parts: Collection[str]) -> list[str]:
    """Like `unrun_causes`, but predicts the causes from the source code, without running it.

    The prediction misses errors that appear only at run time, such as a misspelt name.
    """
    return _by_cause((part.part, _absent(part) or _foreseen(part)) for part in _of_tests(score, parts))


def unrun_lines(causes: Iterable[tuple[SubmissionScore, list[str]]]) -> list[str]:
    """Returns the lines to print about work that never ran, or [] if there is no such work.

    `causes` pairs each student's score with the result of `unrun_causes`. There is a line for each student and cause. A
    last line tells the instructor how to repair such work.
    """
    lines = [plain(f"never ran: {score.original}, {cause}") for score, texts in causes for cause in texts]
    return [*lines, REMEDY] if lines else []


def _of_tests(score: SubmissionScore, parts: Collection[str]) -> Iterator[PartScore]:
    """Yields the score of each of `parts`, or of all parts if `parts` is empty.

    Skips a part if it has no submission or no tests, or if the instructor has set its points by hand.
    """
    chosen = (part for part in score.parts if not parts or part.part in parts)
    return (part for part in chosen if part.submission.digest and part.allowed.points is None and part.tests)


def _by_cause(causes: Iterable[tuple[str, str]]) -> list[str]:
    parts: dict[str, list[str]] = {}
    for part, cause in causes:
        parts.setdefault(cause, []).append(part)
    return [f"{', '.join(names)}: {cause}" for cause, names in parts.items() if cause]


def _absent(part: PartScore) -> str:
    return part.tests[0].absent


def _cause(part: PartScore) -> str:
    verdicts = [run.verdict for test in part.tests for run in test.failed if run.verdict]
    if any(test.passed for test in part.tests):
        return ""
    at_start = (verdict.text for verdict in verdicts if _did_not_start(verdict, part))
    return _absent(part) or next(at_start, "").partition("\n")[0]


def _did_not_start(verdict: Verdict, part: PartScore) -> bool:
    if verdict.breaks(IS_IMPLEMENTED):
        # Starter code that the student submitted is an ordinary 0. If we had to add it, a file may be missing.
        files = part.submission.files
        added = (path for path in given_paths(files) if path.partition("/")[0] in packages_of(part.part))
        return any(b"raise NotImplementedError" in files[GIVEN + path] for path in added)
    return verdict.breaks(STARTS) or verdict.facts.get("type") in _IMPORT_ERRORS


# ------------------------------------------------------------------ without running it


def _foreseen(part: PartScore) -> str:
    try:
        return str(apart(lambda: next(_import_faults(as_run(part.submission.files), packages_of(part.part)), "")))
    except Refused as error:
        return str(error)


def _import_faults(files: Mapping[str, bytes], packages: Iterable[str]) -> Iterator[str]:
    """Yields the errors that importing `packages` would raise. Imports in functions or under `try` are not checked."""
    paths = {module_of(path): path for path in files}
    known = _with_their_packages(paths)
    waiting = list(packages)
    seen = set()
    while waiting:
        name = waiting.pop()
        if name in seen or name not in known:
            continue
        seen.add(name)
        waiting.append(name.rpartition(".")[0])  # importing a module also imports its package
        if (path := paths.get(name)) is None:  # a folder without __init__.py
            continue
        yield from _syntax_errors(path, files[path])
        for imported in outline_of(files[path]).imports:
            if imported.is_nested:
                continue
            module = imported._replace(name="").full_name(name, path.endswith("/__init__.py"))
            waiting += (module, f"{module}.{imported.name}")  # the imported name may be a module too
            if why := _why_not_importable(module, path, known, is_used=imported.is_used):
                yield f"{path}:{imported.line} cannot import {module}: {why}"


def _with_their_packages(modules: Iterable[str]) -> set[str]:
    return {name.rsplit(".", up)[0] for name in modules for up in range(name.count(".") + 1)}


def _why_not_importable(module: str, path: str, known: Collection[str], *, is_used: bool) -> str:
    """Returns why the file at `path` cannot import `module`, or "" if that import does not stop the file from running.

    `known` names the submission's modules and packages. `is_used` says whether the file uses what it imports.
    """
    if module in known:
        return ""
    is_own = module.partition(".")[0] in known
    if not is_own and (not is_used or _is_provided(module)):
        return ""
    beside = module_of(f"{path.rpartition('/')[0]}/{module}")
    if beside in known:  # such as `import log` for raft/log.py
        return f"the full name of that module is {beside}"
    if reason := REFUSED.get(module):
        return reason
    return "it is not in the submission" if is_own else "it is not in the submission or the standard library"


def _is_provided(module: str) -> bool:
    top = module.partition(".")[0]
    return module not in REFUSED and (top == "labrpc" or top in OVERLAYS or top in sys.stdlib_module_names)


def _syntax_errors(path: str, source: bytes) -> Iterator[str]:
    try:
        with warnings.catch_warnings(action="ignore"):
            compile(ast.parse(source), path, "exec", dont_inherit=True)
    except SyntaxError as error:
        yield f"{path}:{error.lineno} has a syntax error: {error.msg}"
    except ValueError, RecursionError:  # the run reports that
        return
