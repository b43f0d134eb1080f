"""Every command of the manual can be pasted into bash and zsh, and a student's set-up has a form for PowerShell."""

from __future__ import annotations

import subprocess

import pytest

from tests.harness.docs.documents import DOCS, PAGES, ROOT, blocks_of, commands_of
from tests.harness.docs.pasting import AT_THE_PROMPT, commands_in, misread

ALL_PAGES = {*PAGES, *(DOCS / "examples").rglob("*.md"), *(ROOT / "deploy").rglob("*.md")} | {
    ROOT / "tester/instructor/release/student/README.md"
}


@pytest.mark.slow
@pytest.mark.parametrize("shell", AT_THE_PROMPT)
def test_every_command_means_the_same_at_the_prompt(shell, tmp_path):
    commands = sorted({command for page in ALL_PAGES for command in commands_in(page)})
    assert len(commands) > 200
    assert misread(shell, commands, tmp_path) == []
    parsed = subprocess.run([shell, "-n"], input="\n".join(commands), capture_output=True, text=True, check=False)
    assert (parsed.returncode, parsed.stderr) == (0, "")


@pytest.mark.parametrize(
    ("shell", "command"),
    [
        ("zsh", "make demo  # a remark"),
        ("zsh", "pip install -e .[dev]"),
        ("zsh", "curl localhost/metrics?name=x"),
        ("zsh", "kvraft put key =value"),
        ("zsh", 'kvraft put key "hello!there"'),
        ("bash", 'kvraft put key "hello!there"'),
    ],
)
def test_a_command_that_a_prompt_reads_otherwise_is_found(shell, command, tmp_path):
    assert misread(shell, ["pip install -e '.[dev]' && echo '#'", command], tmp_path) == [command]


def test_commands_are_found_in_blocks_of_each_kind_and_in_sentences(tmp_path):
    page = tmp_path / "page.md"
    page.write_text("```console\n$ a\nprinted\n```\n```bash\nb\n```\n\n    make c\n\nRun `pip d`, not `e`.\n")
    assert commands_in(page) == ["a", "b", "make c", "pip d"]
    page.write_text("```text\nmake f\n```\n```text\nprinted\n```\n")
    assert commands_in(page) == ["make f"]


@pytest.mark.parametrize("page", ["guides/student.md", "teaching/lab-from-a-clone.md"])
def test_the_set_up_in_powershell_has_the_same_steps(page):
    posix, powershell = blocks_of(DOCS / page)[:2]
    steps = [command.text for command in commands_of(posix)]
    # Windows PowerShell 5.1 has no &&.
    for old, new in ("python3", "py"), (" &&", ";"), (". .venv/bin/", ".venv/Scripts/"), ("/", "\\"):
        steps = [step.replace(old, new) for step in steps]
    assert powershell.kind == "powershell"
    assert powershell.text.splitlines() == ["Set-ExecutionPolicy -Scope CurrentUser RemoteSigned", *steps]
