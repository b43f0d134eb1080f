"""Reads the table in tests/requirements, which has a row for each sentence of the handouts' requirements.

`python -m tests.harness.docs.requirement_table 2A` prints rows for the sentences that the table of that part lacks.
"""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Literal

import msgspec

ROOT = Path(__file__).parents[3]
FOLDER = ROOT / "tests" / "requirements"

_END_OF_SENTENCE = re.compile(r"(?<=[.?!])\s+(?=[A-Z`\[*])|(?<=[.?!]\))\s+(?=[A-Z`])")
_NO_TEXT = re.compile(r"<!--.*?-->|^\d+\. +(?:\*\*.+?\*\*)?", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\[([^\]]*)\]\([^)]*\)")


class Sentence(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """One row. It has either a `mutant` and a `test`, or `demands_nothing`.

    Attributes:
        mutant: the name of a mutant that breaks this sentence.
        test: a graded test of the sentence's part that this mutant fails.
        is_harmful: whether the mutant can give a wrong result or hang, so that it must fail with any seed.
        demands_nothing: why no code can break the sentence.
    """

    text: str
    mutant: str = ""
    test: str = ""
    is_harmful: bool = False
    demands_nothing: Literal["", "permission", "definition", "reason", "about the tests", "reference"] = ""


class _Table(msgspec.Struct, forbid_unknown_fields=True):
    sentence: list[Sentence] = []


def table_of(part: str) -> list[Sentence]:
    path = FOLDER / f"{part.lower()}.toml"
    return msgspec.toml.decode(path.read_bytes(), type=_Table).sentence if path.exists() else []


def sentences_of(part: str) -> list[str]:
    return sentences_in((ROOT / "docs/handouts" / f"{part.lower()}.md").read_text(encoding="utf-8"))


def sentences_in(handout: str) -> list[str]:
    """Returns the sentences under "Requirements", without the items' numbers and titles, or the targets of links."""
    section = handout.partition("\n## Requirements\n")[2].partition("\n## ")[0]
    blocks = _NO_TEXT.sub("\n\n", _LINK.sub(r"\1", section)).split("\n\n")
    return [sentence for block in blocks for sentence in _END_OF_SENTENCE.split(" ".join(block.split())) if sentence]


if __name__ == "__main__":
    listed = {row.text for row in table_of(sys.argv[1])}
    for text in sentences_of(sys.argv[1]):
        if text not in listed:
            print(f"[[sentence]]\ntext = {json.dumps(text, ensure_ascii=False)}\n")
