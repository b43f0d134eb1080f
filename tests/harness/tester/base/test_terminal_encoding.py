"""Text without UTF-8: each character is shown, or a similar one, and columns stay aligned."""

from __future__ import annotations

import functools
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant

TEST = str(ROOT / "tests" / "labs" / "test_2a_election.py") + "::test_many_elections"
SHAPES = "─│┃╏◄►✕○╭╮╰╯"
PYTEST = ("pytest", TEST, "--seed=2", "--solution=double-vote", "--rootdir=.", "-p", "no:cacheprovider", "-n0", "-v")


@functools.cache
def run(folder: Path, encoding: str, *command: str) -> tuple[int, list[str]]:
    """The exit code of `python -m command`, and the lines that it printed."""
    environment = {**os.environ, "PYTHONIOENCODING": encoding, "PYTHONPATH": str(ROOT), "COLUMNS": "130"}
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "PYTEST_CURRENT_TEST"):
        environment.pop(name, None)
    done = subprocess.run(
        [sys.executable, "-m", *command], cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    return done.returncode, done.stdout.decode(encoding).splitlines()


@pytest.fixture(scope="module")
def folder(tmp_path_factory) -> Path:
    """Where a test has failed, and its run is kept."""
    folder = tmp_path_factory.mktemp("lab")
    plant_mutant("double-vote", folder / "double-vote")
    assert run(folder, "utf-8", *PYTEST)[0] == 1
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(
    ("encoding", "command"),
    [
        ("ascii", PYTEST),
        ("ascii", ("tester", "--help")),
        ("ascii", ("tester", "timeline")),
        ("latin-1", ("tester", "timeline")),
        ("cp1252", ("tester", "timeline")),
    ],
    ids=["pytest", "help", "timeline", "latin-1", "cp1252"],
)
def test_every_line_is_there_and_its_columns_are_where_they_were(folder, encoding, command):
    code, lines = run(folder, "utf-8", *command)
    same_code, shown = run(folder, encoding, *command)
    assert same_code == code
    drawn = [(line, other) for line, other in zip(lines, shown, strict=True) if {"─", "│", "►", "✕"} & set(line)]
    assert len(drawn) >= 4, "a story has two requests and two votes"
    for line, other in drawn:
        shapes = (after for before, after in zip(line, other, strict=True) if before in SHAPES)
        assert all(after in "|-+<>#!xo" for after in shapes), other


@pytest.mark.slow
def test_a_verdict_names_its_section(folder):
    code, lines = run(folder, "ascii", "tester", "failures")
    assert code == 1
    assert "at most one vote per term" in "\n".join(lines)
    assert "(section 5.2: " in "\n".join(lines)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("F1◄──C1  L1x✕┄F1", b"F1<--C1  L1xx.F1"),
        ("│── yes (sent) ──○╏", b"|-- yes (sent) --o!"),
        ("┏━┓│┃└┘", b"+-+|#++"),
        ("(§5.2: “one vote”) – 3×, 5 µs …", b'(section 5.2: "one vote") - 3x, 5 us ...'),
        ("⋮ ► 205 return", b": > 205 return"),
        ("3…   leads", b"3... leads"),
        ("election-tim…  term 2", b"election-tim.. term 2"),
        ("election-ti… │ term 2", b"election-ti. | term 2"),
        ("(1, …)]       │", b"(1, ...)]     |"),
        ("│ one vote (§5.2)         │", b"| one vote (section 5.2)  |"),
        ("│ one vote (§5.2)  │", b"| one vote (S5.2)  |"),
        ("┃── put('1…9') ──►│", b"#-- put('1.9') -->|"),
        ("│ '1…9' – '2…8' │", b"| '1.9' - '2.8' |"),
        ("for 2 …\n   next", b"for 2 ...\n   next"),
        ("Zoë, 値 and a\N{COMBINING ACUTE ACCENT}", b"Zo?, ?? and a"),
        ("a file \udcff", b"a file ?"),
    ],
)
def test_a_replacement_moves_no_column(text, shown):
    assert text.encode("ascii", "raftlab.similar") == shown


def test_what_the_encoding_has_is_shown():
    assert "§ é … ─".encode("cp1252", "raftlab.similar").decode("cp1252") == "§ é … -"


@pytest.mark.slow
def test_json_keeps_every_character(tmp_path):
    history = ROOT / "tests" / "harness" / "tester" / "histories" / "data" / "kv.jsonl"
    _, lines = run(tmp_path, "ascii", "tester", "check-history", str(history), "--json", "--html", "é.html")
    assert json.loads(lines[0])["html"] == "é.html"
