"""Finds out from a student's source code which part a scenario can run without calling code that is still missing.

The starter code has no stubs for part 4B, and students delete stubs or replace them with `pass`. So the absence of a
stub does not show that snapshots are written. The methods themselves must exist, and must use their arguments.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping

from labrpc.errors import UsageError

_STUB = re.compile(r"""^ *raise NotImplementedError\(\s*["'](\d[A-Z]):""", re.MULTILINE)
_SERVER_FILE = "kvraft/replicated_server.py"

_Method = ast.FunctionDef | ast.AsyncFunctionDef


def latest_written(text_by_file: Mapping[str, str], *, needs_snapshots: bool) -> str:
    """Returns 2B, 2D, 4A or 4B. With `needs_snapshots`, a Raft that takes them beats a store that does not."""
    file_by_part = _stubs(text_by_file)
    has_2d = "2D" not in file_by_part and _raft_has_snapshots(text_by_file)
    if "4A" in file_by_part or not _has_store(text_by_file):
        return "2D" if has_2d else "2B"
    if has_2d and _store_has_snapshots(text_by_file):
        return "4B"
    return "2D" if has_2d and needs_snapshots else "4A"


def check_written(part: str, text_by_file: Mapping[str, str]) -> None:
    """Raises `UsageError` if the code surely lacks `part`, because it still has a stub of the starter code."""
    # The starter code has no stubs for parts 2C and 4B, which only extend earlier methods.
    needed = {"2C": "2B", "4B": "4A"}.get(part, part)
    if needed == "4A" and _SERVER_FILE not in text_by_file:
        raise UsageError("part 4A is not written yet (there is no store); choose --part 2B, 2C or 2D")
    if file := _stubs(text_by_file).get(needed):
        remedy = "write it, and delete any stub that you do not use"
        raise UsageError(f"part {needed} is not written yet ({file} still raises NotImplementedError); {remedy}")


def _stubs(text_by_file: Mapping[str, str]) -> dict[str, str]:
    """Maps each part that still has a stub to the stub's file."""
    return {part: file for file, text in text_by_file.items() for part in _STUB.findall(text)}


def _has_store(text_by_file: Mapping[str, str]) -> bool:
    """Searches the text, so that a store with a syntax error is run, and its error is reported."""
    # The `do_op` in rsm.py is that of the starter code's protocol.
    files = (file for file in text_by_file if file.startswith("kvraft/") and file != "kvraft/rsm.py")
    return _SERVER_FILE in text_by_file and any("def do_op" in text_by_file[file] for file in files)


def _raft_has_snapshots(text_by_file: Mapping[str, str]) -> bool:
    classes = list(_classes("raft/", text_by_file))
    for name in ("snapshot", "install_snapshot"):
        definitions = [methods[name] for methods in classes if name in methods]
        if not definitions or not all(map(_is_written, definitions)):
            return False
    return True


def _store_has_snapshots(text_by_file: Mapping[str, str]) -> bool:
    """Every state machine needs both methods, because one of them may only wrap the store."""
    machines = [methods for methods in _classes("kvraft/", text_by_file) if _is_written(methods.get("do_op"))]
    needed = [methods.get(name) for methods in machines for name in ("snapshot", "restore")]
    return bool(machines) and all(map(_is_written, needed))


def _classes(folder: str, text_by_file: Mapping[str, str]) -> Iterator[dict[str, _Method]]:
    """Yields the methods of each class in `folder`, by name."""
    for file, text in text_by_file.items():
        if not file.startswith(folder):
            continue
        try:
            tree = ast.parse(text.removeprefix("\N{BYTE ORDER MARK}"), file)
        except SyntaxError, ValueError:  # the run reports the error, if a server imports this file
            continue
        for node in ast.walk(tree):
            if isinstance(node, ast.ClassDef):
                yield {method.name: method for method in node.body if isinstance(method, _Method)}


def _is_written(method: _Method | None) -> bool:
    """Whether `method` reads an argument, or `self` if it has no other. A placeholder such as `return b""` does not."""
    if method is None or _always_raises(method):
        return False
    parameters = [parameter.arg for parameter in (*method.args.posonlyargs, *method.args.args)]
    read_names = {node.id for node in ast.walk(method) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)}
    return not read_names.isdisjoint(parameters[1:] or parameters)


def _always_raises(method: _Method) -> bool:
    may_return = any(isinstance(node, ast.Return) for node in ast.walk(method))
    return isinstance(method.body[-1], ast.Raise) and not may_return
