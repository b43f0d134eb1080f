"""Searches the site and the printed handouts for leaked lines of the solutions, using `tree_checks.leaks`."""

from __future__ import annotations

import base64
import html
import re
import zlib
from collections.abc import Collection, Mapping
from pathlib import Path

from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.tree_checks import leaks, secret_lines

__all__ = ["MOST_QUOTED", "leaks_in_pages"]

MOST_QUOTED = 20
"""The most lines of the solutions that one page for instructors may quote."""

_PACKED = re.compile(r'<script id="data" type="text/plain">([^<]*)</script>')
"""The data of a timeline; see `tester.base.pages.document.chart_page`."""


def leaks_in_pages(root: Path, files: Mapping[str, bytes], quoting: Collection[str] = ()) -> dict[str, str]:
    """Finds the `files` that leak solution lines and must not be published. Returns the first leak of each, by name.

    Args:
        root: the checkout with the solutions.
        quoting: the files that may quote up to `MOST_QUOTED` solution lines.
    """
    secret = secret_lines(load_manifest(root))
    found = {name: leaks(secret, {name: _text(name, content)}) for name, content in files.items()}
    return {name: lines[0] for name, lines in found.items() if len(lines) > (MOST_QUOTED if name in quoting else 0)}


def _text(name: str, content: bytes) -> bytes:
    """Returns a file's readable text. Packed data is unpacked, and HTML and SVG tags are removed: they split lines."""
    if not name.endswith((".html", ".svg")):
        return content
    page = content.decode("utf-8", "replace")
    data = (zlib.decompress(base64.b64decode(packed)).replace(b'\\"', b'"') for packed in _PACKED.findall(page))
    return b"\n".join([html.unescape(re.sub(r"<[^>]*>", "", page)).encode(), *data])
