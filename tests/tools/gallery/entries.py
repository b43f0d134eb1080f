"""Reads entries.toml: the gallery's mistakes, the test that catches each, and our explanations."""

from __future__ import annotations

from pathlib import Path

from msgspec import Struct

from labrpc.errors import UsageError
from tester.base.stored_files import load


class GalleryEntry(Struct, frozen=True, forbid_unknown_fields=True):
    """The description of one mistake in entries.toml.

    Attributes:
        mutant: the name of the file in tests/mutants that makes the mistake.
        name: the mistake in a few words, used as the page's title.
        test: the graded test that catches the mistake.
        seed: where the search for a failing seed starts. Choose a seed whose run is easy to read.
        look: what to look for in the timeline.
        mend: how to correct the mistake.
    """

    mutant: str
    name: str
    test: str
    look: str
    mend: str
    seed: int = 1


class _File(Struct, forbid_unknown_fields=True):
    mistake: list[GalleryEntry] = []


def load_entries(path: Path) -> list[GalleryEntry]:
    """Reads the [[mistake]] tables of a TOML file, in the file's order.

    Raises:
        UsageError: the file cannot be read, a field is missing or unknown, or two entries have the same mutant.
    """
    entries = load(path, _File).mistake
    twice = sorted({entry.mutant for entry in entries if [other.mutant for other in entries].count(entry.mutant) > 1})
    if twice:
        raise UsageError(f"{path}: there are two mistakes with the mutant {twice[0]}")
    return entries


def chosen(entries: list[GalleryEntry], names: list[str]) -> list[GalleryEntry]:
    """Returns the entries for the mutants in `names`, or all entries if `names` is empty.

    Raises:
        UsageError: there is no entry for a name.
    """
    known = {entry.mutant: entry for entry in entries}
    for name in names:
        if name not in known:
            raise UsageError(f"there is no mistake {name} in the gallery; there are {', '.join(known)}")
    return [entry for entry in entries if entry.mutant in names] if names else entries
