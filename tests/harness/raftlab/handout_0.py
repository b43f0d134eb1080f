"""Edits a lab's Raft as handout 0 says: `python -m tests.harness.raftlab.handout_0 LAB`."""

from __future__ import annotations

import re
import sys
import textwrap
from pathlib import Path

from tests.harness.docs.documents import blocks_of


def follow_handout_0(lab: Path) -> None:
    page, file = lab / "docs/handouts/0.md", lab / "raft/raft.py"
    state, method = (block.text for block in blocks_of(page) if block.kind == "python")
    added = textwrap.indent(state, " " * 8) + textwrap.indent(method, " " * 4)
    code = file.read_text(encoding="utf-8")
    code = code.replace("    def start(", f"{added}    def start(")
    for name, value in re.findall(r"^\| `(\w+)` \| `(.*)` \|$", page.read_text(encoding="utf-8"), re.MULTILINE):
        code = re.sub(rf"(?s)(def {name}\(.*?)raise ", rf"\1with self.lock: return {value}\n        raise ", code)
    file.write_text(code, encoding="utf-8")


if __name__ == "__main__":
    follow_handout_0(Path(sys.argv[1]))
