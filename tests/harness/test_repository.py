"""What the repository must be like, so that every way of getting it gives the same files."""

import subprocess

import pytest

from tests.harness.conftest import ROOT


@pytest.mark.skipif(not (ROOT / ".git").exists(), reason="this is not a git repository")
def test_there_are_no_symbolic_links():
    """Git for Windows would turn each into a text file that holds the target's path."""
    entries = subprocess.check_output(["git", "ls-files", "--stage"], cwd=ROOT, text=True).splitlines()
    assert entries
    assert [entry for entry in entries if entry.startswith("120000 ")] == []
