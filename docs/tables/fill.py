"""Fills in the manual's generated tables: `make tables`, or `python docs/tables/fill.py PAGE…` for some pages only.

A page marks the place with `<!-- table: NAME WORD… -->` and `<!-- end -->`, each on a line of its own. The text between
them is what `table(WORD…)` returns in this folder's module `NAME_table`.
"""

from __future__ import annotations

import re
import runpy
import sys
from pathlib import Path

__all__ = ["filled"]

HERE = Path(__file__).parent

_PLACE = re.compile(r"(<!-- table: (\w+)([^\n]*?) -->\n).*?(<!-- end -->)", re.DOTALL)


def filled(text: str) -> str:
    """Returns a page's text with today's tables."""

    def fill(place: re.Match[str]) -> str:
        table = runpy.run_path(str(HERE / f"{place[2]}_table.py"))["table"](*place[3].split())
        return f"{place[1]}\n{table.strip()}\n\n{place[4]}"

    return _PLACE.sub(fill, text)


def main(names: list[str]) -> None:
    for page in map(Path, names) if names else HERE.parent.rglob("*.md"):
        old = page.read_text(encoding="utf-8")
        if (new := filled(old)) != old:
            page.write_text(new, encoding="utf-8")
            print(f"updated {page}")


if __name__ == "__main__":
    main(sys.argv[1:])
