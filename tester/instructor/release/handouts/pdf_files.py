"""Converts the handouts to PDF files, and spaces each handout's lines so that none of its pages is half empty."""

from __future__ import annotations

import functools
import itertools
import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from labrpc.compiler.disk_cache import cached
from labrpc.errors import UsageError
from tester.instructor.release.handouts.pages import Pages, name_of

_LINE_HEIGHTS = (1.4, 1.34, 1.28, 1.48, 1.22, 1.56)
"""The line heights that are tried, in this order. The tighter ones save a page, and the wider ones fill it."""

_FULL_ENOUGH = 0.6

_BLOCK = re.compile(r'<(?:p|li|tr|pre|pre class="wide")(?=>)')


class Printout(NamedTuple):
    """A document that is laid out in pages.

    Attributes:
        pdf: returns the PDF file. That takes time, which a rejected layout does not need.
        end: where the text ends on the emptiest page, as a share of its height. That is often not the last page,
            because a report that does not fit moves to the next page as a whole.
    """

    pdf: Callable[[], bytes]
    end: float


Printer = Callable[[str], Printout]
"""Lays out a page of HTML."""


def pdf_files(pages: Pages, files: Sequence[str], printer: Printer) -> dict[str, bytes]:
    """Returns the PDF files by name: one for each of `files`, and all.pdf."""
    made: dict[str, bytes] = {}
    line_heights: dict[str, float] = {}
    for file in files:
        line_heights[file], made[f"{name_of(file)}.pdf"] = _fitted(pages, file, printer)
    made["all.pdf"] = printer(pages.booklet(line_heights)).pdf()
    return made


def _fitted(pages: Pages, file: str, printer: Printer) -> tuple[float, bytes]:
    """Returns the first line height that fills enough of every page, or else the best one, and its PDF file."""

    @functools.cache
    def printout(line_height: float) -> Printout:
        return printer(pages.on_paper(file, line_height))

    def search() -> bytes:
        full_enough = (height for height in _LINE_HEIGHTS if printout(height).end >= _FULL_ENOUGH)
        best = next(full_enough, None) or max(_LINE_HEIGHTS, key=lambda height: printout(height).end)
        return str(best).encode()

    # Each layout takes about half a second, so the search's result is cached. The end of the usual layout stands for
    # the machine's fonts and its WeasyPrint. Only the spacing comes from the cache, and never a PDF file.
    usual = _LINE_HEIGHTS[0]
    inputs = pages.on_paper(file, usual), repr((printout(usual).end, _LINE_HEIGHTS, _FULL_ENOUGH))
    line_height = float(cached(search, *map(str.encode, inputs)))
    return line_height, printout(line_height).pdf()


def weasy_printer() -> Printer:
    """Returns a printer that uses WeasyPrint. Raises `UsageError` if WeasyPrint does not work here."""
    try:
        from weasyprint import HTML
    except ImportError:
        raise UsageError(
            "PDF files need raftlab's extra `docs`; install raftlab again with that extra, as in `pip install "
            '"PATH[docs]"`, or write only the website with --no-pdf'
        ) from None
    except OSError as error:
        raise UsageError(
            f"PDF files need the library Pango ({error}); install it, as with `apt-get install libpangoft2-1.0-0` or "
            "`brew install pango`, or write only the website with --no-pdf"
        ) from None

    def printer(html: str) -> Printout:
        document = HTML(string=_with_block_ids(html)).render()
        # An anchor's last coordinate is its lower edge. A page of a course's own HTML may have no anchors.
        ends = [
            max(edges[-1] for edges in page.anchors.values()) / page.height for page in document.pages if page.anchors
        ]
        return Printout(document.write_pdf, min(ends, default=1.0))

    return printer


def _with_block_ids(html: str) -> str:
    """Gives each block of text an id, because WeasyPrint tells the position only of elements that have one."""
    numbers = itertools.count()
    return _BLOCK.sub(lambda tag: f'{tag[0]} id="block.{next(numbers)}"', html)
