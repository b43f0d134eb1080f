"""Keeps text readable on terminals, pipes and files whose encoding lacks some of its characters.

    UTF-8     2.0193  C1◄──F1    1 votes for 0, term 1 (§5.2)
    ASCII     2.0193  C1<--F1    1 votes for 0, term 1 (section 5.2)

Columns stay aligned: a replacement is as wide as the character, or takes its room from the gap before the next column.
Letters become question marks, because a similar letter would make another name.
"""

from __future__ import annotations

import codecs
import re
import sys
import unicodedata

from rich.cells import cell_len

__all__ = ["replace_what_cannot_be_shown"]

_HANDLER = "raftlab.similar"

_SIMILAR = {
    "§": "section ", "…": "...",
    "◄": "<", "►": ">", "←": "<", "→": ">", "«": "<", "»": ">", "✕": "#", "┄": ".", "⏎": "/",
    "×": "x", "µ": "u", "·": ".", "•": "*", "–": "-", "—": "-", "−": "-", "“": '"', "”": '"', "‘": "'", "’": "'",
    "\N{NO-BREAK SPACE}": " ",
}  # fmt: skip

_GAP = re.compile(r"([ -~\x1b]*?)( {2,}(?=[^ \n])| (?=(?:\x1b\[[\d;]*m)*[│┃]))")
"""The rest of a column's text, and the blanks before the next column."""


def replace_what_cannot_be_shown() -> None:
    """From now on, stdout and stderr show something similar for each character that their encodings lack."""
    codecs.register_error(_HANDLER, _replace)
    for stream in (sys.stdout, sys.stderr):
        reconfigure = getattr(stream, "reconfigure", None)  # what others have put there may lack it
        if reconfigure is not None:
            reconfigure(errors=_HANDLER)


def _replace(error: UnicodeError) -> tuple[str, int]:
    """The handler for `codecs.register_error`: a replacement, and where encoding goes on."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    text, after = error.object, error.start + 1
    character = text[error.start]
    similar = _similar(character)
    excess = len(similar) - cell_len(character)
    gap = _GAP.match(text, after) if excess > 0 else None
    if gap is None:
        return similar, after
    taken = min(excess, len(gap[2]) - 1)
    if character == "…":
        similar = similar[: 1 + taken]
    return similar + gap[1] + gap[2][taken:], gap.end()


def _similar(character: str) -> str:
    """What looks like `character` in ASCII; a question mark for each column that it takes if nothing does."""
    if character in _SIMILAR:
        return _SIMILAR[character]
    name = unicodedata.name(character, "")
    if name.startswith("BOX DRAWINGS"):
        return "+" if " AND " in name else "|" if name.endswith("VERTICAL") else "-"
    return "?" * cell_len(character)
