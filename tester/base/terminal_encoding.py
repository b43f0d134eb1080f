"""Keeps text readable on terminals, pipes and files whose encoding lacks some of its characters.

    UTF-8     2.019  ╏◄── yes, term 1 ───│   (§5.2)
    ASCII     2.019  !<-- yes, term 1 ---|   (section 5.2)

Columns stay aligned: if a replacement is wider than the character, the gap before the next column is narrowed. In a
box or a diagram that has no such gap, the replacement is abbreviated.
Letters become question marks, because a similar letter would spell a different name.
"""

from __future__ import annotations

import codecs
import re
import sys
import unicodedata

from rich.cells import cell_len

_HANDLER = "raftlab.similar"

_SIMILAR = {
    "§": "section ", "…": "...", "⋮": ":",
    "◄": "<", "►": ">", "←": "<", "→": ">", "«": "<", "»": ">", "↻": "*", "⏎": "/",
    "✕": "x", "✗": "X", "○": "o",
    "▁": "_", "▂": "_", "▃": "o", "▄": "o", "▅": "o", "▆": "#", "▇": "#",
    "█": "#", "┃": "#", "╏": "!", "┊": ":", "┋": "=", "╎": ";", "╌": ".", "┄": ".",
    "×": "x", "µ": "u", "·": ".", "•": "*", "–": "-", "—": "-", "−": "-", "“": '"', "”": '"', "‘": "'", "’": "'",
    "\N{NO-BREAK SPACE}": " ",
}  # fmt: skip

_GAP = re.compile(r"([ -~\x1b]*?)( {2,}(?=[^ \n])| (?=(?:\x1b\[[\d;]*m)*[│┃╏┊┋╎]))")
"""Matches the rest of a column's text, and the spaces before the next column."""

_DRAWING = re.compile(r"[^\n]*?[│┃╏┊┋╎◄►✕○╮]")
"""Matches the rest of a line that has a lane, an arrow or the edge of a box."""


def replace_what_cannot_be_shown() -> None:
    """Makes stdout and stderr replace each character that they cannot encode with ASCII that looks similar."""
    codecs.register_error(_HANDLER, _replace)
    for stream in (sys.stdout, sys.stderr):
        reconfigure = getattr(stream, "reconfigure", None)  # a replaced stream may lack this method
        if reconfigure is not None:
            reconfigure(errors=_HANDLER)


def _replace(error: UnicodeError) -> tuple[str, int]:
    """Handles an encoding error for `codecs.register_error`. Returns the replacement and the position to resume at."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    text, after = error.object, error.start + 1
    character = text[error.start]
    similar = _similar(character)
    excess = len(similar) - cell_len(character)
    if excess <= 0:
        return similar, after
    gap, is_in_drawing = _GAP.match(text, after), _DRAWING.match(text, after) is not None
    spare = len(gap[2]) - 1 if gap else 0
    if character == "…" and (gap or is_in_drawing):
        similar = similar[: 1 + spare]
    elif character == "§" and is_in_drawing and spare < excess:
        similar = "S"
    if gap is None:
        return similar, after
    taken = min(len(similar) - 1, spare)
    return similar + gap[1] + gap[2][taken:], gap.end()


def _similar(character: str) -> str:
    """Returns ASCII text that looks like `character`, or else one question mark for each column of its width."""
    if character in _SIMILAR:
        return _SIMILAR[character]
    name = unicodedata.name(character, "")
    if name.startswith("BOX DRAWINGS"):
        return "+" if " AND " in name else "|" if name.endswith("VERTICAL") else "-"
    return "?" * cell_len(character)
