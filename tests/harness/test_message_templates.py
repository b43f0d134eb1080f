"""No message shows its reader a piece of Python because a line has lost its `f`. The linter does not notice that."""

import ast
import re

import pytest

from tests.harness.conftest import ROOT

CALL_IN_BRACES = re.compile(r"\{[\w.]+\([^{}]*\)\}")


def unformatted_calls(source: bytes) -> list[str]:
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    constants = (node.value for node in nodes if isinstance(node, ast.Constant) and node not in docstrings)
    texts = (text for text in constants if isinstance(text, str) and "\nfrom " not in text)  # not generated programs
    return [call for text in texts for call in CALL_IN_BRACES.findall(text)]


def test_a_lost_prefix_is_noticed():
    assert unformatted_calls(b'say(f"{len(files)} files, such as " "{min(files)}")') == ["{min(files)}"]


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["kvraft", "labrpc", "raftlab", "tester", "tests/labs"])
def test_every_call_in_a_message_is_formatted(folder):
    files = (ROOT / folder).rglob("*.py")
    assert {file: calls for file in files if (calls := unformatted_calls(file.read_bytes()))} == {}
