"""The gallery: its pages are what the code makes of its kept runs, and its mistakes are caught."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from labrpc.errors import UsageError
from tester.instructor.samples import mutants
from tests.harness.conftest import ROOT
from tests.harness.solutions import attempt, plant_mutant
from tests.tools.gallery import make_gallery
from tests.tools.gallery.entries import load_entries

GALLERY = ROOT / "docs" / "gallery"
MUTANTS = ROOT / "tests" / "mutants"
FEW = ("double-vote", "never-maybe", "vote-not-saved")


def command_line(*arguments: str) -> Result:
    return CliRunner().invoke(make_gallery.app, arguments)


@pytest.fixture
def folder(tmp_path, monkeypatch) -> Path:
    """A gallery of three of the mistakes."""
    few = [entry for entry in load_entries(GALLERY / "entries.toml") if entry.mutant in FEW]
    monkeypatch.setattr(make_gallery, "load_entries", lambda _: few)
    folder = Path(shutil.copytree(GALLERY, tmp_path / "gallery"))
    assert command_line("--out", str(folder)).exit_code == 0
    return folder


# ------------------------------------------------------------------ pages


@pytest.mark.weekly
def test_the_pages_are_what_the_kept_runs_show():
    result = command_line("--check")
    assert result.exit_code == 0, result.output
    assert "27 files are up to date" in result.output


@pytest.mark.smoke
def test_a_missing_page_is_written_from_its_saved_run(tmp_path, monkeypatch):
    first_entries = load_entries(GALLERY / "entries.toml")[:1]
    monkeypatch.setattr(make_gallery, "load_entries", lambda _: first_entries)
    folder = shutil.copytree(GALLERY, tmp_path / "gallery")
    (folder / "double-vote.md").unlink()

    assert command_line("double-vote", "--out", str(folder)).exit_code == 0

    assert (folder / "double-vote.md").read_text() == (GALLERY / "double-vote.md").read_text()


@pytest.mark.weekly
def test_a_changed_page_is_named_and_can_be_renewed(folder):
    page = folder / "double-vote.md"
    made = page.read_text()
    page.write_text(made.replace("voted for", "noted for"))
    (folder / "never-maybe.svg").unlink()
    result = command_line("--check", "--out", str(folder))
    assert result.exit_code == 1
    assert "double-vote.md is out of date; update it with: python -m tests.tools.gallery" in result.output
    assert "never-maybe.svg is missing" in result.output
    assert len(result.output.splitlines()) == 2
    assert command_line("double-vote", "--out", str(folder)).exit_code == 0
    assert page.read_text() == made
    assert command_line("double-vote", "--check", "--out", str(folder)).exit_code == 0


@pytest.mark.weekly
def test_a_run_that_fails_no_more_is_named_and_found_again(folder):
    kept = folder / "vote-not-saved.json"
    found = kept.read_text()
    kept.write_text(found.replace("test_persist_basic", "test_re_election"))
    result = command_line("--check", "vote-not-saved", "--out", str(folder))
    assert result.exit_code == 1
    assert "vote-not-saved.json holds no failing run; update it with: " in result.output
    assert "python -m tests.tools.gallery vote-not-saved --search" in result.output
    assert command_line("vote-not-saved", "--out", str(folder)).exit_code == 0
    assert kept.read_text() == found, "the same seed shrinks to the same run"
    assert command_line("--check", "--out", str(folder)).exit_code == 0


def test_nothing_of_this_machine_is_on_a_page():
    for file in GALLERY.iterdir():
        text = file.read_text()
        assert str(ROOT) not in text
        assert "/tmp" not in text
        addresses = set(re.findall(r"https?://[^\s\"'<>)]+", text))
        assert addresses <= {"http://www.w3.org/2000/svg"}, f"{file.name} would load something"


# ------------------------------------------------------------------ mistakes of the user, and of ours


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["no-such"], "no mistake no-such in the gallery; there are double-vote, "),
        (["--search", "--check"], "use only one of the two"),
    ],
)
def test_a_mistake_of_the_user_is_told(arguments, expected):
    result = command_line(*arguments)
    assert isinstance(result.exception, UsageError)
    assert expected in str(result.exception)


@pytest.mark.slow
def test_a_mutant_that_no_longer_fits_is_an_error(monkeypatch, tmp_path, folder):
    changed = shutil.copytree(MUTANTS, tmp_path / "mutants")
    text = (changed / "double-vote.toml").read_text()
    (changed / "double-vote.toml").write_text(text.replace("before = '''", "before = '''no such line"))
    monkeypatch.setattr(mutants, "FOLDER", changed)
    result = command_line("--check", "--out", str(folder))
    assert isinstance(result.exception, UsageError)
    assert "mutant double-vote to raft/raft.py" in str(result.exception)


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ('mutant = "m"', r"missing .*`name`.*mistake\[0\]"),
        ('mutant = "m"\nname = ""\ntest = ""\nlook = ""\nmend = 3', r"`str`.*mistake\[0\]\.mend"),
        ("no toml", "entries.toml is not TOML"),
    ],
)
def test_a_malformed_entry_is_an_error(tmp_path, entry, expected):
    file = tmp_path / "entries.toml"
    file.write_text(f"[[mistake]]\n{entry}\n")
    with pytest.raises(UsageError, match=expected):
        load_entries(file)


# ------------------------------------------------------------------ the mistakes are caught


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test", "seed", "verdict"),
    [
        ("old-votes-counted", "test_many_elections", 10, "needs the votes of a majority"),
        ("applies-on-many-threads", "test_rpc_count", 6, "entries are applied in log order, each once"),
        ("heartbeats-do-not-count", "test_idle", 8, "though nothing failed"),
        ("heartbeats-do-not-count", "test_busy_servers", 5, "after it heard server"),
        ("lock-held-across-a-call", "test_re_election", 2, "where it waits for the reply of"),
        ("lock-held-while-applying", "test_snapshot_basic", 1, "where it waits for a free place in a Queue"),
        ("lock-held-while-applying", "test_snapshot_install", 1, "where it waits for a free place in a Queue"),
        ("cut-by-every-append", "test_reliable_churn", 2, "dropped that entry or never stored it"),
        ("match-is-the-log-of-now", "test_concurrent_starts", 1, "committed once a majority has it"),
    ],
)
def test_the_graded_tests_catch_it(tmp_path, mutant, test, seed, verdict):
    solution = plant_mutant(mutant, tmp_path)
    assert verdict in str(attempt(test, seed, solution=solution, schedule="uniform"))
