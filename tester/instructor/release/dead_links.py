"""Replaces links in the students' pages by plain text if they lead to files that students do not have."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection

__all__ = ["without_dead_links"]

_LINK = re.compile(r"!?\[(?P<text>[^\]]*)\]\((?P<target>[^)\s]+)\)")
_FENCED = re.compile(r"^```.*?^```$", re.DOTALL | re.MULTILINE)


def without_dead_links(file: str, text: str, files: Collection[str]) -> str:
    """Returns `text`, the Markdown of `file`, with each link to a path outside `files` replaced by the link's text."""
    code = [range(*block.span()) for block in _FENCED.finditer(text)]

    def replacement(link: re.Match[str]) -> str:
        target = link["target"].partition("#")[0]
        if not target or ":" in target or any(link.start() in block for block in code):
            return link[0]
        path = posixpath.normpath(posixpath.join(posixpath.dirname(file), target))
        return link[0] if path in files or any(name.startswith(f"{path}/") for name in files) else link["text"]

    return _LINK.sub(replacement, text)
