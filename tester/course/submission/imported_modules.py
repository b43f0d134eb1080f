"""Finds the modules of a submission that a part uses, by following the imports of the part's packages."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Mapping

from labrpc.compiler.outline import outline_of


def module_of(path: str) -> str:
    """Returns the module name for a path: `raft.rpc` for both raft/rpc.py and raft/rpc/__init__.py."""
    return unicodedata.normalize("NFKC", path).removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def imported_modules(packages: Iterable[str], files: Mapping[str, bytes]) -> set[str]:
    """Returns `packages` and all modules that they may import, directly or not. A module need not be in `files`."""
    paths: dict[str, list[str]] = {}
    for path in files:
        paths.setdefault(module_of(path), []).append(path)
    found: set[str] = set()
    waiting = list(packages)
    while waiting:
        name = waiting.pop()
        if name and name not in found:
            found.add(name)
            waiting.append(name.rpartition(".")[0])
            for path in paths.get(name, ()):
                waiting += (
                    node.full_name(name, path.endswith("/__init__.py")) for node in outline_of(files[path]).imports
                )
    return found
