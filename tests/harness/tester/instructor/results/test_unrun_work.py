"""A zero for work that never ran is listed with its cause: before the grading, after it, and before an upload."""

from __future__ import annotations

import re

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tester.course.submission.skeleton import skeleton
from tests.harness.conftest import ROOT
from tests.harness.tester.course import short_parts
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

CORRECT = {f"raft/{file.name}": file.read_bytes() for file in (ROOT / "raft").glob("*.py")}
WORK = {
    "correct": CORRECT | {"raft/unused.py": b"def (", "raft/log.py": CORRECT["raft/log.py"] + b"\nimport numpy\n"},
    "wrong": CORRECT | {"raft/raft.py": CORRECT["raft/raft.py"] + b"\nRaft.get_state = lambda self: (0, False)\n"},
    "syntax": CORRECT | {"raft/log.py": b"def (\n"},
    "forgot": {path: text for path, text in CORRECT.items() if path != "raft/log.py"},
    "library": {"raft/raft.py": b"import numpy\nnumpy.zeros(3)\n"},
    "short": {"raft/raft.py": b"from log import Log\nLog()\n", "raft/log.py": b"class Log: ..."},
    "misspelt": {"raft/raft.py": b"Raft = Rfat\n"},
    "unwritten": {"raft/messages.py": skeleton()["raft/messages.py"]},
    "untouched": {path: text for path, text in skeleton().items() if path.startswith("raft/")},
    "elsewhere": {"kvraft/server.py": b""},
}
FORESEEN = {
    "syntax": "raft/log.py:1",
    "forgot": "raft.log",
    "library": "numpy",
    "short": "raft.log",
    "elsewhere": "raft/ is not in",
}
CAUSES = FORESEEN | {"syntax": "SyntaxError", "misspelt": "Rfat", "unwritten": "2A: "}


def listed(output: str) -> dict[str, str]:
    return dict(re.findall(r"^never ran: (\w+), (.*)", output, re.MULTILINE))


def assert_causes(found: dict[str, str], expected: dict[str, str]) -> None:
    assert found.keys() == expected.keys()
    assert all(expected[name] in cause for name, cause in found.items()), found


@pytest.fixture
def command(tmp_path, monkeypatch):
    short_parts.choose(monkeypatch, short_parts.ONE)
    monkeypatch.chdir(tmp_path)
    for name, files in WORK.items():
        make_folder(tmp_path / "class" / name, files)
    make_folder(tmp_path, {"seeds": b"1", "book.csv": "\n".join(["name,2A", *WORK]).encode()})
    return lambda line: CliRunner().invoke(app, line.split()).output


def test_a_dry_run_names_what_the_source_shows_and_runs_nothing(command, tmp_path):
    make_folder(tmp_path / "class" / "writes", {"raft/__init__.py": f"open({str(tmp_path / 'ran')!r}, 'w')".encode()})
    said = command("grade class --parts 2A --out grades --dry-run")
    assert_causes(dict(re.findall(r"^will not run +(\w+) +(.*)", said, re.MULTILINE)), FORESEEN)
    assert not (tmp_path / "ran").exists()


def test_the_grading_the_class_page_and_the_upload_list_it(command, tmp_path):
    said = command("grade class --parts 2A --out grades --seeds seeds --allow-unsandboxed")
    assert_causes(listed(said), CAUSES)
    section = (tmp_path / "grades/index.html").read_text().partition('id="unrun"')[2].partition("</section>")[0]
    assert {name for name in WORK if f">{name}<" in section} == CAUSES.keys()
    upload = "gradebook book.csv --grades grades --parts 2A --out upload.csv"
    assert_causes(listed(command(upload)), CAUSES)
