"""Finds the modules of a submission that a part uses: its packages, and all that their import statements name."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Mapping

from labrpc.hosts.code.outline import outline_of

__all__ = ["imported_modules", "module_of"]


def module_of(path: str) -> str:
    """The name under which a file or folder is imported: `raft.rpc` for raft/rpc.py and raft/rpc/__init__.py."""
    return unicodedata.normalize("NFKC", path).removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def imported_modules(packages: Iterable[str], files: Mapping[str, bytes]) -> set[str]:
    """The names that importing `packages` may import, directly or indirectly, even if `files` lacks them."""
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
                    each.full_name(name, path.endswith("/__init__.py")) for each in outline_of(files[path]).imports
                )
    return found
