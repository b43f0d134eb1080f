"""Searches the documentation site and the printed handouts for leaked lines of the solutions."""

from __future__ import annotations

import base64
import html
import re
import zlib
from collections.abc import Collection, Mapping
from pathlib import Path

from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.solution_lines import leaks_by_file, secret_lines

MOST_QUOTED = 20
"""The most lines of the solutions that one page for instructors may quote."""

_PACKED = re.compile(r'<script id="data" type="text/plain">([^<]*)</script>')
"""Matches the compressed data that a timeline page embeds; see `tester.base.pages.document.chart_page`."""


def leaks_in_pages(root: Path, files: Mapping[str, bytes], quoting: Collection[str] = ()) -> dict[str, str]:
    """Finds the `files` that contain solution lines, and so must not be published.

    Args:
        root: the checkout with the solutions.
        quoting: the names of the files that may quote up to `MOST_QUOTED` solution lines.

    Returns:
        For each such file, by name, an error message about its first leaked line.
    """
    secret = secret_lines(load_manifest(root))
    found = leaks_by_file(secret, {name: _text(name, content) for name, content in files.items()})
    return {name: lines[0] for name, lines in found.items() if len(lines) > (MOST_QUOTED if name in quoting else 0)}


def _text(name: str, content: bytes) -> bytes:
    """Returns the text in which to search for leaks.

    In HTML and SVG files, embedded data is decompressed, and tags are removed because they can split a line of code.
    """
    if not name.endswith((".html", ".svg")):
        return content
    page = content.decode("utf-8", "replace")
    data = (zlib.decompress(base64.b64decode(packed)).replace(b'\\"', b'"') for packed in _PACKED.findall(page))
    return b"\n".join([html.unescape(re.sub(r"<[^>]*>", "", page)).encode(), *data])
