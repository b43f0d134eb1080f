"""Checks and normalises the names of submissions and of the files in them."""

from __future__ import annotations

import functools
import hashlib
import re
import unicodedata
from collections.abc import Collection, Mapping
from pathlib import Path

from labrpc.compiler.outline import may_be_a_helper
from labrpc.errors import HarnessError
from tester.parts import PACKAGES

_MOST_DEPTH = 8
_MOST_NAME = 100
_WORD = r"[A-Za-z_][A-Za-z0-9_]{0,99}"
_NAME = re.compile(rf"(?:{_WORD}/){{0,{_MOST_DEPTH + 1}}}{_WORD}\.py")
_UNSAFE = re.compile(r"[^A-Za-z0-9._@+-]")


def folder_list(packages: Collection[str]) -> str:
    """Formats packages as alternatives for a message, in the order of `PACKAGES`: "raft/, kvraft/ or shardkv/"."""
    *others, last = (f"{package}/" for package in PACKAGES if package in packages)
    return f"{', '.join(others)} or {last}" if others else last


def is_name(name: str) -> bool:
    """Whether a file with this path can be graded: it ends in .py, and each component is an ASCII identifier."""
    folders = name.split("/")
    return (
        may_be_a_helper(folders[0].removesuffix(".py"))
        and _NAME.fullmatch(name) is not None
        and "__pycache__" not in folders
    )


def readable(name: str) -> str:
    """Converts a file name to text that can be stored and compared. A byte that is invalid UTF-8 becomes `\\xfc`.

    The text is in normal form C: macOS writes an accented letter as two characters, other systems as one.
    """
    text = name.encode("utf-8", "surrogateescape").decode("utf-8", "backslashreplace")
    return unicodedata.normalize("NFC", text)


@functools.cache
def alike(name: str) -> str:
    """Normalises `name` for comparison, by removing case, accents and extra white space."""
    text = unicodedata.normalize("NFKD", readable(name).casefold())
    return " ".join("".join(c for c in text if not unicodedata.combining(c)).split())


def safe_name(name: str) -> str:
    """Returns `name` if it is a valid folder name on every system, or else a similar valid name that ends in a hash."""
    name = readable(name)
    plain = "".join(c for c in unicodedata.normalize("NFKD", name) if not unicodedata.combining(c))
    safe = _UNSAFE.sub("_", plain).lstrip(".-")[:_MOST_NAME].rstrip(".")
    if safe and safe == name:
        return safe
    mark = hashlib.sha256(name.encode()).hexdigest()[:6]
    return f"{safe or 'submission'}-{mark}"


def write_files(folder: Path, files: Mapping[str, bytes]) -> None:
    """Creates `folder` with the `files` of a submission. Raises `HarnessError` if one of their names is invalid."""
    folder.mkdir(parents=True)
    for name, content in files.items():
        if not is_name(name):
            raise HarnessError(f"{name!r} is not a valid name for a submitted file")
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
