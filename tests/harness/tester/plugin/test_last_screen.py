"""What is on the screen when pytest ends, and how many reports one bug prints."""

from __future__ import annotations

import contextlib
import os
import pty
import re
import subprocess
import sys
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from tester.parts import PARTS
from tester.plugin.last_screen import LastScreen, Opening
from tester.plugin.watch import WAITING
from tester.report.compose.report_sections import Sections
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process
from tests.harness.report_reading import code_section, flattened
from tests.harness.solutions import changed_reference, plant_mutant

TESTS = """
from tester.parts import part

def commit_in_a_minority(cluster):
    leader = cluster.one_leader()
    for step in range(2, cluster.n):
        cluster.disconnect((leader + step) % cluster.n)
    cluster.server(leader).start(1)
    cluster.sleep(1)

@part("2B", points=5)
def test_first(raft_cluster):
    commit_in_a_minority(raft_cluster(servers=4))

@part("2B", points=5)
def test_second(raft_cluster):
    commit_in_a_minority(raft_cluster(servers=5))
"""
ARGUMENTS = "test_mine.py", "--solution=mine", "--seed=1"


@pytest.fixture(autouse=True)
def _lab(pytester):
    changed_reference(pytester.path / "mine", "committed_index(self.match_index)", "max(self.match_index)")
    pytester.makepyfile(test_mine=TESTS)


def last_screen(columns, rows, *options):
    """Returns the rows above the shell's next prompt, or above the cursor while --watch waits."""
    ours, theirs = pty.openpty()
    command, shown = [sys.executable, "-m", "pytest", *ARGUMENTS, "--color=yes", *options], b""
    env = os.environ | {"COLUMNS": str(columns), "LINES": str(rows), "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, env=env, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        with contextlib.suppress(OSError):  # Linux: the other end is closed
            while data := os.read(ours, 1 << 16):
                shown += data
                if WAITING.encode() in shown:
                    process.kill()
        os.close(ours)
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", shown.decode()).splitlines()[1 - rows :]


@pytest.mark.slow
@pytest.mark.parametrize(("columns", "rows", "workers"), [(80, 24, 0), (120, 40, 2)])
def test_the_last_screen_has_the_verdict_its_best_clue_the_diagram_and_the_points(pytester, columns, rows, workers):
    screen = last_screen(columns, rows, f"-n{workers}")
    block = "\n".join(screen).partition("start here: ")[2]
    saved = [file.read_text(encoding="utf-8") for file in pytester.path.rglob("report.txt")]
    words = flattened(block.replace("\\\n", ""))

    assert max(map(len, block.splitlines())) <= columns
    assert re.search(r"server \d applied index 1.* at \d\.\d+ s .*pytest test_mine.py::test_\w+ --seed 1", words)
    assert re.search(r"╮.* (clue|found|warning): .*╯ What happened .*server \d .*✗ applies 1", words), block
    assert "0 of 10 points" in words
    assert ["\x1b" in text for text in saved] == [False, False]


@pytest.mark.slow
def test_the_last_screen_has_the_short_names_of_the_report_above_it(pytester):
    pytester.makepyfile(
        test_mine="""
        def test_ids(kv_cluster):
            clerk = kv_cluster().clerk()
            clerk.put("k", "111111111111", 0)
            clerk.put("k", "222222222222", 1)
            assert False, "wrong: 111111111111"
        """
    )

    screen = "\n".join(last_screen(100, 200, "-n0"))

    report, _, block = screen.partition("start here: ")
    names = [re.findall(r"put\('k', '(<\w>)'", text) for text in (report, block)]
    assert [found[0] for found in names] == ["<B>", "<B>"], screen


@pytest.mark.slow
def test_watch_waits_below_the_last_screen():
    *rows, last_row = last_screen(80, 24, "--watch")
    screen = "\n".join(rows)
    assert re.search(r"start here: .*applied index 1.* (clue|found|warning): .*✗ applies 1.*replay ", screen, re.S), (
        screen
    )
    assert last_row == WAITING


@pytest.mark.slow
@pytest.mark.parametrize("option", ["-n0", "--watch", "--no-recording"])
def test_the_last_screen_has_the_line_that_raised_and_its_recorded_values(pytester, option):
    changed_reference(pytester.path / "raises", "committed_index(self.match_index)", "self.match_index[self.me + 9]")

    block = "\n".join(last_screen(80, 24, "--solution=raises", option)).partition("start here: ")[2]

    assert re.search(r"IndexError.*Where it happened.*self\.match_index\[self\.me \+ 9\]", block, re.S), block
    assert bool(re.search(r"└ .*me=\d", block)) == (option != "--no-recording"), block


@pytest.mark.slow
def test_the_points_of_many_parts_do_not_push_the_failure_off_the_screen(pytester):
    passing = (f'@part("{name}", points=1)\ndef test_{name}(lab_run): pass\n' for name in PARTS)
    pytester.makepyfile(test_mine=TESTS + "".join(passing))
    assert re.search(r"start here: .*✗ applies 1", flattened("\n".join(last_screen(80, 24, "-n0"))))


@pytest.mark.slow
@pytest.mark.parametrize(("options", "reports"), [([], 1), (["-v"], 2)])
def test_one_bug_prints_one_report_but_junit_has_all(pytester, options, reports):
    text = run_in_process(pytester, *ARGUMENTS, "-n0", "--junitxml=all.xml", *options).stdout.str()
    assert len(re.findall(r"(?m)^_+ test_\w+ _+$", text)) == reports
    assert ("also broken in test_" in flattened(text)) == (reports == 1)
    assert [bool(code_section(each.text)) for each in ElementTree.parse("all.xml").iter("failure")] == [True, True]


@pytest.mark.slow
def test_another_verdict_on_the_same_rule_is_not_hidden(pytester):
    pytester.makepyfile(
        test_two="""
        from tester.testing import part

        def demand(value):
            assert value == 0, f"the value is {value}"

        @part("2A", points=1)
        def test_first(lab_run): demand(1)

        @part("2A", points=1)
        def test_second(lab_run): demand(2)

        @part("2A", points=1)
        def test_third(lab_run): demand(1)
        """
    )
    lines = run_in_process(pytester, "test_two.py", "--seed=1", "-n0").stdout.lines
    assert [line for line in lines if line.startswith("  test_")] == ["  test_second: the value is 2"]


def written_block(opening, rows, monkeypatch):
    """Returns the lines of the block about a failure, in a terminal of that height."""
    monkeypatch.setenv("LINES", str(rows))
    lines = []
    reporter = SimpleNamespace(write_line=lines.append, write_sep=lambda *args, **looks: None)
    LastScreen("test_x", "wrong", "pytest", opening, 80).write(reporter, 4)
    return lines


def block_of(story, rows, monkeypatch, boxes=("the box",), **parts):
    """Returns the lines of the block about a failure with this diagram."""
    opening = Opening(boxes, "\n".join(story), story_without_roles="\n".join(story))._replace(**parts)
    return written_block(opening, rows, monkeypatch)


EVENTS = [line for number in range(9) for line in (f"\x1b[2m  0.00{number}\x1b[0m   a label", "          goes on")]


@pytest.mark.parametrize("count", [2, 3, 4], ids=["without roles", "with roles", "with a long scenario"])
def test_a_low_terminal_keeps_the_headings_and_the_last_whole_events(monkeypatch, count):
    headings = ["What happened", *[" " * 12 + "server 0"] * (count - 1)]

    box, *story, replay = block_of([*headings, *EVENTS], 13 + count, monkeypatch)

    assert (box, replay.split()) == ("the box", ["replay", "pytest"])
    assert story == [*headings, "      … (the report above has the earlier events)", *EVENTS[-4:]]


@pytest.mark.slow
def test_a_diagram_that_is_cut_does_not_keep_the_roles_from_before_its_first_event(tmp_path, monkeypatch):
    # This diagram is long, so a few events more or fewer do not decide whether it is cut.
    mutant = "no-consistency-check"
    with failure_of(plant_mutant(mutant, tmp_path / "planted"), *CATCHES[mutant]) as failure:
        opening = Opening.of(Sections(failure.report, colour=False, columns=80), None)

    whole, cut = ("\n".join(written_block(opening, rows, monkeypatch)) for rows in (200, 20))

    roles = re.compile(r"(?m)^ {8,}(follower|candidate|leader), term")
    assert ("earlier events" in whole, bool(roles.search(whole))) == (False, True), whole
    assert ("earlier events" in cut, bool(roles.search(cut))) == (True, False), cut


@pytest.mark.parametrize(("rows", "is_shown"), [(10, False), (26, True)])
def test_a_diagram_is_whole_if_it_fits_and_is_left_out_if_hardly_any_of_it_does(monkeypatch, rows, is_shown):
    story = ["What happened", *EVENTS]
    assert block_of(story, rows, monkeypatch)[1:-1] == (story if is_shown else [])


@pytest.mark.parametrize("part", ["raised", "statement"])
def test_the_evidence_and_the_diagram_give_way_to_a_line_of_code(monkeypatch, part):
    boxes = ["verdict\nevidence\nclue", "verdict\nclue"]
    assert block_of(EVENTS, 9, monkeypatch, boxes, **{part: "code"})[:-1] == ["verdict", "clue", "code"]
