"""Converts the handouts to PDF files, and spaces each handout's lines so that its last page is not almost empty."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from labrpc.errors import UsageError
from tester.instructor.printing.pages import END, Pages, name_of

__all__ = ["Printer", "Printout", "pdf_files", "weasy_printer"]

_LINE_HEIGHTS = (1.4, 1.34, 1.28, 1.48)
"""The line heights that are tried, in this order. The tighter ones save the last page, and the wider one fills it."""

_FULL_ENOUGH = 0.3


class Printout(NamedTuple):
    """A document that is laid out in pages.

    Attributes:
        pdf: returns the PDF file. That takes time, which a rejected layout does not need.
        end: where the text ends, as a share of the last page's height.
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
    """Returns the first line height that fills enough of the last page, or else the best one, and its PDF file."""
    tried: dict[float, Printout] = {}
    for line_height in _LINE_HEIGHTS:
        tried[line_height] = printer(pages.on_paper(file, line_height))
        if tried[line_height].end >= _FULL_ENOUGH:
            break
    best = max(tried, key=lambda line_height: tried[line_height].end)
    return best, tried[best].pdf()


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
        document = HTML(string=html).render()
        last = document.pages[-1]
        # A course's own HTML may hide the mark, for example with a tag that it does not close.
        end = last.anchors[END][1] / last.height if END in last.anchors else 1.0
        return Printout(document.write_pdf, end)

    return printer
