"""`tester logs`: what servers printed and annotated, filtered, side by side, in colour, and as a stream."""

from __future__ import annotations

import io
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import msgspec
import pytest
from rich.cells import cell_len
from rich.console import Console
from typer.testing import CliRunner

from labrpc.errors import UsageError
from labrpc.wire.journal import Annotated, AnnotationEnded, Booted, Delivered, Printed, Reported, Stopped
from tester.cli import app
from tester.commands.saved_runs import logs
from tester.report.saved.find_run import KeptRun
from tester.report.saved.folder import FOLDER, Failure
from tests.harness.journals import MS, journal_of, written
from tests.harness.verdicts import golden

EVENTS = [
    *(Booted(0, host, 1, 0, 0) for host in ("0", "1", "2", "c0", "c1")),
    Printed(100 * MS, "2", "main", "standing for election"),
    Annotated(100 * MS, "2", "election", "term 3", 1, True),
    Delivered(101 * MS, 1),
    Annotated(110 * MS, "0", "vote", "for 2 in term 3", 1),
    Printed(111 * MS, "0", "Raft.request_vote", "my log is not longer than that of the candidate"),
    AnnotationEnded(112_300_000, "2", 1),
    Annotated(120 * MS, "1", "commit", "index 7", 1, True),
    Annotated(121 * MS, "c0", "put", "k"),
    Stopped(140 * MS, "1", 1, "crash"),
    Reported(150 * MS, "0", "died", "thread main died: KeyError: 7", "raft/raft.py:12", "Traceback"),
    Reported(160 * MS, "", "stuck", "nothing happens any more", "", ""),
]


@pytest.fixture
def show(tmp_path: Path) -> Any:
    """Runs `tester logs` on a journal of these events; returns its stdout and stderr."""

    def run(events: list[Any], *, width: int = 80, terminal: bool = True, colour: bool = False, **options: Any) -> Any:
        path = tmp_path / "x.journal"
        path.write_bytes(written(journal_of(events)))
        out, err = (
            Console(
                file=io.StringIO(),
                width=width,
                force_terminal=on,
                color_system="standard" if colour else None,
                no_color=not colour,
                _environ={},
            )
            for on in (terminal, False)
        )
        logs.show_logs(out, err, KeptRun(path), **options)
        return out.file.getvalue(), err.file.getvalue()

    return run


def test_lines_are_in_order_with_their_server_topic_and_duration(show):
    out, err = show(EVENTS)
    golden(out)
    assert err == ""


def test_a_long_topic_is_set_apart_from_its_text_in_a_pipe(show):
    out, _ = show([Printed(0, "0", "ThreadPoolExecutor-0_0", "votes")], terminal=False)
    assert out.split()[-1] == "votes"


def test_a_narrow_terminal_shows_the_topic_before_the_text(show):
    out, _ = show(EVENTS, width=40)
    golden(out)


def test_each_server_has_a_column(show):
    out, err = show(EVENTS, columns=True)
    golden(out)
    assert err == ""
    assert "server 1" not in show(EVENTS, columns=True, servers=["2", "0"])[0]


@pytest.mark.parametrize(("width", "servers"), [(40, 3), (79, 3), (80, 9)])
def test_columns_without_room_become_a_list(show, width, servers):
    events = [*(Booted(0, str(n), 1, 0, 0) for n in range(servers)), *EVENTS[5:8]]
    out, err = show(events, columns=True, width=width)
    assert out == show(events, width=width)[0]
    assert f"{width} columns are too few for {servers} hosts side by side" in err


@pytest.mark.parametrize("width", [40, 60, 80, 120])
@pytest.mark.parametrize("columns", [False, True])
def test_text_is_wrapped_to_the_terminal_and_never_cut(show, width, columns):
    text = "名前" * 40 + " " + "x" * 150 + " " + "words and more words " * 9
    out, _ = show([*EVENTS[:5], Printed(1, "0", "a thread with a very long name", text)], width=width, columns=columns)
    assert max(map(cell_len, out.splitlines())) <= width
    said = re.sub(r"[│\s]", "", out)
    assert text.replace(" ", "") in said


CHOICES = [
    pytest.param({"servers": ["1"]}, ["index 7"], id="a server"),
    pytest.param({"servers": ["1", "c0"]}, ["index 7", "k"], id="two hosts"),
    pytest.param({"topics": ["election"]}, ["term 3"], id="a topic"),
    pytest.param({"topics": ["vote", "died"]}, ["for 2", "thread"], id="an annotation and a diagnosis"),
    pytest.param({"topics": ["print"]}, ["standing", "my log"], id="printed lines"),
    pytest.param({"grep": r"term \d"}, ["term 3", "for 2"], id="a pattern"),
    pytest.param(
        {"start": 0.1105, "end": 0.1205}, ["term 3", "my log", "index 7"], id="a time, and what lasts into it"
    ),
    pytest.param({"servers": ["0"], "grep": "log", "end": 1}, ["my log"], id="all together"),
]


@pytest.mark.parametrize(("options", "expected"), CHOICES)
def test_options_filter_the_lines(show, options, expected):
    lines = show(EVENTS, terminal=False, **options)[0].splitlines()
    assert len(lines) == len(expected)
    assert all(text in line for text, line in zip(expected, lines, strict=True))


def test_topics_are_listed_with_their_counts(show):
    out, _ = show(EVENTS, list_topics=True)
    assert out.splitlines()[0].split() == ["2", "print", "printed", "and", "logged", "lines"]
    assert [line.split()[:2] for line in out.splitlines()[1:]] == [
        ["1", "commit"],
        ["1", "died"],
        ["1", "election"],
        ["1", "put"],
        ["1", "stuck"],
        ["1", "vote"],
    ]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"servers": ["9"]}, "the run has no server '9'; it has 0, 1, 2, c0, c1"),
        (
            {"topics": ["elections"]},
            "no line has topic 'elections'; the run's topics are commit, died, election, print, put, stuck",
        ),
        ({"grep": "("}, r"--grep '\(' is not a regular expression"),
        ({"start": 2, "end": 1}, "--from 2 is after --to 1"),
    ],
    ids=["server", "topic", "pattern", "time"],
)
def test_mistakes_are_named(show, options, text):
    with pytest.raises(UsageError, match=text):
        show(EVENTS, **options)


def test_a_run_without_lines_says_how_to_get_them(show):
    out, err = show(EVENTS[:5])
    assert out == ""
    for how in ("printed nothing", "print(...)", "logging", "annotate("):
        assert how in err
    golden(show(EVENTS, grep="no such text")[1])


def test_colours_are_stable_and_can_be_turned_off(show):
    plain, _ = show(EVENTS)
    coloured, _ = show(EVENTS, colour=True)
    assert "\x1b" not in plain
    assert re.sub(r"\x1b\[[0-9;]*m", "", coloured) == plain
    again, _ = show(EVENTS[:10], colour=True)
    assert coloured.splitlines()[1:2] == again.splitlines()[1:2]
    assert "\x1b" not in show(EVENTS, colour=True, terminal=False)[0]
    side_by_side = show(EVENTS, colour=True, columns=True)[0]
    assert re.sub(r"\x1b\[[0-9;]*m", "", side_by_side) == show(EVENTS, columns=True)[0]


@pytest.mark.smoke("tester logs")
def test_the_run_that_is_shown_is_named(tmp_path):
    folder = tmp_path / FOLDER / "test_x-seed-7"
    folder.mkdir(parents=True)
    (folder / "run.journal").write_bytes(written(journal_of(EVENTS)))
    os.utime(folder / "run.journal", (1e9, 1e9))
    failure = Failure(test="test_x", seed=7, text="it\nbroke", virtual_seconds=1, journal_hash="", replay="")
    (folder / "failure.json").write_bytes(msgspec.json.encode(failure))
    done = CliRunner().invoke(app, ["logs", "--root", str(tmp_path)], catch_exceptions=False)
    assert re.fullmatch(r"test_x, seed 7, 2001-09-0\d \d\d:\d\d: it broke\n", done.stderr)
    assert "standing for election" in done.stdout


@pytest.mark.slow
def test_a_terminal_gets_a_bounded_part_of_very_much(show):
    printed = [Printed(n, "0", "main", f"line {n}") for n in range(50_000)]
    much = [*EVENTS[:5], Printed(0, "0", "main", "x" * 1_000_000), *printed]
    out, _ = show(much)
    assert len(out) < 100_000
    assert "line 49999" in out
    assert "more characters" in out
    assert "rows are left out: use --from, --to or --grep, or pipe into less" in out
    assert len(show(much, terminal=False)[0]) > 2_000_000, "a program gets all of it"


def test_control_characters_are_not_sent_to_the_terminal(show):
    out, _ = show([*EVENTS[:5], Printed(1, "0", "main", "\x1b[31mred\x1b[0m\a\tnext\r end\x9b2J\nmore")])
    unseen = "\N{REPLACEMENT CHARACTER}"
    assert out.splitlines()[1].endswith(f"red{unseen}    next{unseen} end{unseen}2J ⏎ more")


@pytest.mark.weekly
def test_the_command_streams_and_ends_when_its_reader_does(tmp_path):
    lines = (Printed(n, "0", "main", f"line {n} {'x' * 80}") for n in range(30_000))
    path = tmp_path / "long.journal"
    path.write_bytes(written(journal_of([Booted(0, "0", 1, 0, 0), *lines])))
    command = [sys.executable, "-m", "tester.cli", "logs", str(path)]
    environment = {**os.environ, "NO_COLOR": "1"}
    child = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment)
    assert child.stdout is not None
    assert "line 0 " in child.stdout.readline()
    child.stdout.close()
    assert child.stderr is not None
    assert child.stderr.read() == ""
    child.stderr.close()
    assert child.wait(timeout=60) == 0
    wrong = subprocess.run([*command, "--server", "7"], capture_output=True, text=True, timeout=60, check=False)
    assert (wrong.returncode, wrong.stdout) == (2, "")
    golden(wrong.stderr)
