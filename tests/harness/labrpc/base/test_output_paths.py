"""`-` means standard output wherever a command writes one file."""

from __future__ import annotations

import io
import json
import os
import pty
import re
import shlex
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, get_args

import pytest
import typer.utils
from typer.testing import CliRunner

from kvraft.service.client.backup_file import read_backup
from labrpc.base.output_paths import DASH_HELP, STDOUT, output_path, write_output
from tester.cli import app
from tests.harness.commands import all_commands
from tests.harness.conftest import ROOT
from tests.harness.kvraft.conftest import LocalCluster, environment, kvraft
from tests.harness.own_pytest import run_tester
from tests.harness.tester.commands.saved_runs.test_export import SMALL, journal_of, written
from tests.harness.tester.instructor.gradebook.test_gradebook import graded
from tests.harness.tester.instructor.roster.downloads.test_lists import MOODLE

HISTORY = '{:process 0 :type :invoke :f :write :value "Zoë"}\n{:process 0 :type :ok :f :write :value "Zoë"}\n'

CHECK_HISTORY = "tester check-history history.edn --model register"
GRADEBOOK = "tester gradebook sheet.csv --grades grades --parts 2A"
GRADESCOPE = "tester gradescope --course course.toml --hidden-seed-file secret --parts 2A"
CHECK = "tester check work --parts 2A --runs 1 -n 1"
SCENARIO = "kvraft scenario leader-churn --nodes 3 --clients 2 --rate 50 --seconds 8 --election 0.4-0.8"


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    """Runs each test in a folder with what the commands read."""
    monkeypatch.chdir(tmp_path)
    Path("history.edn").write_text(HISTORY, encoding="utf-8")
    Path("run.journal").write_bytes(written(journal_of(SMALL)))
    Path("sheet.csv").write_bytes(MOODLE)
    Path("course.toml").write_text("runs = 1\n")
    Path("secret").write_text("0123456789abcdef")


@pytest.fixture
def grades():
    graded(Path("grades"), {"Zoë Müller": "Zoë Müller_7_assignsubmission_file"})


def run(line: str, stdout: Any = subprocess.PIPE) -> subprocess.CompletedProcess[bytes]:
    """Runs a command in a process whose standard output is not in UTF-8."""
    variables = environment() | {"PYTHONIOENCODING": "ascii"}
    command = [sys.executable, "-m", *shlex.split(line)]
    return subprocess.run(command, stdout=stdout, stderr=subprocess.PIPE, env=variables, check=False)


# ------------------------------------------------------------------ no option is forgotten

READ_ANYWHERE = {
    "--class-list", "--course", "--folder", "--grades", "--hidden-seed-file", "--names", "--root", "--seeds",
    "--shrunk", "--solution", "--submitted", "--teams", "--tls-ca", "--tls-cert", "--tls-key", "--token-file",
}  # fmt: skip
NOT_MADE = {
    "kvraft backup --data", "kvraft bench compare new", "kvraft bench compare old", "kvraft put --file",
    "kvraft restore file", "kvraft scenario --upgrade-from", "tester check folder", "tester check-history file",
    "tester classroom50 tree", "tester github tree", "tester gradebook gradebook",
    "tester replay --results", "tester restore lab", "tester update folder",
}  # fmt: skip
"""These, and the options of `READ_ANYWHERE` in any command, name something that must exist."""

NO_STREAMS = {
    "kvraft bench --data", "kvraft cluster --data", "kvraft scenario --keep", "kvraft serve --data",
    "tester classroom50 --out", "tester grade --out",
    "tester handouts out", "tester new folder", "tester plant folder", "tester release out",
    "tester similar --export",
}  # fmt: skip
"""Folders that are made."""

PARSED_LATER = {"tester export --out"}
"""Options of type `str`, whose commands call `output_path` themselves."""


def path_options() -> dict[str, Any]:
    """Maps the name of each option or argument that may be a path to its `typer.Option` or `typer.Argument`."""
    found = {}
    for name, command in all_commands().items():
        declared = typer.utils.get_params_from_function(command.callback) if command.callback else {}
        for param in command.params:
            kind, info = declared[param.name].annotation, declared[param.name].default
            kinds = {kind, *get_args(kind), *(inner for outer in get_args(kind) for inner in get_args(outer))}
            words = f"{param.name} {param.metavar} {param.help}"
            if Path in kinds or (str in kinds and re.search(r"^out | (FILE|DIR) |\bWrite |[Tt]he file ", words)):
                found[f"{name} {param.opts[0]}"] = info
    return found


@pytest.mark.slow
def test_each_path_is_declared_as_an_output_or_known_to_be_none():
    """Give a new option that writes one file `parser=output_path`. List any other path above."""
    undeclared = {name for name, info in path_options().items() if info.parser is not output_path}
    assert {
        name for name in undeclared if name.split()[-1] not in READ_ANYWHERE
    } == NOT_MADE | NO_STREAMS | PARSED_LATER


@pytest.mark.slow
def test_each_output_says_so_in_its_help_and_has_a_test():
    options = path_options()
    outputs = {name for name, info in options.items() if info.parser is output_path} | PARSED_LATER
    assert {name for name, info in options.items() if DASH_HELP in (info.help or "")} == outputs
    tested_apart = {"kvraft backup file"}  # below
    assert outputs == OUTPUTS.keys() | tested_apart


# ------------------------------------------------------------------ standard output has the file, and nothing else


def is_page(content: bytes) -> bool:
    return bool(re.fullmatch(r"<!doctype html>.*</html>\s*", content.decode(), re.DOTALL | re.IGNORECASE))


def is_json(content: bytes) -> bool:
    return isinstance(json.loads(content), dict)


def is_zip(content: bytes) -> bool:
    """`zipfile` would overlook text before and after the archive."""
    is_alone = content.startswith(b"PK\3\4") and content[-22:].startswith(b"PK\5\6")
    return is_alone and zipfile.ZipFile(io.BytesIO(content)).testzip() is None


OUTPUTS: dict[str, tuple[str, Callable[[bytes], bool] | None]] = {
    "tester check-history --html": (CHECK_HISTORY, None),
    "tester timeline --html": ("tester timeline run.journal", None),
    "tester export --out": ("tester export run.journal", None),
    "tester gradebook --out": (GRADEBOOK, None),
    "tester gradebook --feedback": (f"{GRADEBOOK} --out upload.csv", is_zip),
    "tester gradescope --out": (GRADESCOPE, is_zip),
    "tester check --hand-in": (CHECK, is_zip),
    "tester scenario --report": ("tester scenario leader-churn --fast --seconds 7 --rate 10", is_page),
    "kvraft bench --json": ("kvraft bench --nodes 1 --clients 2 --seconds 0.5 --warm-up 0", is_json),
    "kvraft scenario --report": (SCENARIO, is_page),
    "kvraft scenario --json": (SCENARIO, is_json),
}
"""For each option a command, and a check of its output. With None, a second run writes the same bytes to a file."""


@pytest.mark.slow
@pytest.mark.parametrize("option", OUTPUTS)
def test_a_dash_gets_the_file_alone(option, grades):
    line, is_right = OUTPUTS[option]
    line += f" {option.split()[-1]}"
    shutil.copytree(ROOT / "raft", "work/raft")
    done = run(f"{line} -")
    assert done.returncode == 0, done.stderr
    assert not Path("-").exists()
    assert done.stderr or option == "tester export --out", "the messages are not lost"
    if is_right is None:
        assert run(f"{line} ./-").returncode == 0
        assert done.stdout == Path("-").read_bytes() != b""
    else:
        assert is_right(done.stdout)


def test_text_is_written_in_utf_8_whatever_standard_output_uses(monkeypatch):
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(io.BytesIO(), encoding="cp1252", newline="\r\n"))
    write_output(STDOUT, "Zoë\n")
    assert sys.stdout.buffer.getvalue() == b"Zo\xc3\xab\n"


@pytest.mark.slow
def test_a_backup_goes_to_a_pipe_from_a_cluster_and_from_a_stopped_node(tmp_path):
    cluster = LocalCluster(tmp_path / "nodes", 1)
    try:
        with cluster.client() as client:
            client.put("name", "Zoë", 0)
        assert kvraft("backup", "./-", "--nodes", cluster.peers[0]).returncode == 0
        running = kvraft("backup", "-", "--nodes", cluster.peers[0])
    finally:
        cluster.close()
    stopped = kvraft("backup", "-", "--data", str(tmp_path / "nodes" / "0"))
    assert list(read_backup(Path("-"))) == [("name", "Zoë", 1)]
    assert running.stdout == stopped.stdout == Path("-").read_text(encoding="utf-8")
    assert "keys saved in standard output: 1" in running.stderr


@pytest.mark.slow
def test_a_file_called_dash_is_neither_changed_nor_backed_up(grades):
    Path("secret").unlink()  # or the command would write the files that protect it
    Path("-").write_text("mine")
    before = {*Path().iterdir()}
    assert CliRunner().invoke(app, [*GRADEBOOK.split()[1:], "--out", "-"]).exit_code == 0
    assert (Path("-").read_text(), {*Path().iterdir()}) == ("mine", before)


@pytest.mark.slow
def test_a_dash_in_course_toml_names_a_file(grades):
    Path("course.toml").write_text('[instructor]\nupload = "-"\n')
    done = CliRunner().invoke(app, GRADEBOOK.split()[1:])
    assert (done.exit_code, done.stdout) == (0, ""), done.output
    assert "Zoë" in Path("-").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(("line", "code"), [(f"{CHECK_HISTORY} --html -", 0), (f"{GRADEBOOK} --out -", 2)])
def test_a_closed_pipe_is_an_error_only_if_a_part_of_the_file_is_useless(line, code, grades):
    reading, writing = os.pipe()
    os.close(reading)
    with open(writing, "wb") as pipe:
        done = run(line, stdout=pipe)
    assert done.returncode == code, done.stderr


# ------------------------------------------------------------------ what is refused


def refusal(line: str) -> str:
    """Runs a command that must end with a usage error before it has made anything. Returns the message."""
    program, *words = line.split()
    before = {*Path().iterdir()}
    if program == "tester":
        code, message = run_tester(*words)
    else:
        code, message = (done := kvraft(*words)).returncode, done.stderr
    assert (code, {*Path().iterdir()}) == (2, before), message
    return message


@pytest.mark.parametrize(
    "line",
    [
        f"{CHECK_HISTORY} --html - --json",
        f"{GRADEBOOK} --out - --feedback -",
        f"{SCENARIO} --report - --json -",
        "kvraft backup - --json --data nowhere",
    ],
)
def test_two_outputs_cannot_share_standard_output(line):
    assert "would both write to standard output" in refusal(line)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [f"{CHECK} --hand-in -", f"{GRADEBOOK} --out upload.csv --feedback -", f"{GRADESCOPE} --out -", "kvraft backup -"],
)
def test_a_zip_or_a_backup_is_refused_on_a_terminal(line):
    screen, terminal = pty.openpty()
    with open(screen, "rb"), open(terminal, "wb") as stdout:
        done = run(line, stdout=stdout)
    assert (done.returncode, b"not written to a terminal" in done.stderr) == (2, True)
