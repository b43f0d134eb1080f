"""How tests check verdicts: by rule and fields. The words are compared with golden files only.

After a rewording, `RAFTLAB_REWRITE_GOLDEN=1 pytest FILE` (without -n) rewrites `golden/NAME.txt` beside the test file.
"""

from __future__ import annotations

import contextlib
import difflib
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from labrpc import UsageError
from labrpc.base.verdict import Verdict


@dataclass
class _Running:
    test: pytest.Item
    calls: int = 0


_running: list[_Running] = []


@contextlib.contextmanager
def golden_file_of(test: pytest.Item) -> Iterator[None]:
    """Makes `golden` use the texts of `test`, from its first one on."""
    _running.append(_Running(test))
    try:
        yield
    finally:
        _running.pop()


def golden(text: str) -> None:
    """Asserts that `text` is what the running test's golden file has for this call."""
    running = _running[-1]
    running.calls += 1
    key = running.test.name + (f" {running.calls}" if running.calls > 1 else "")
    file = running.test.path.parent / "golden" / f"{running.test.path.stem}.txt"
    _, *pieces = re.split(r"^## (.*)\n", file.read_text(encoding="utf-8") if file.exists() else "", flags=re.MULTILINE)
    texts = dict(zip(pieces[::2], pieces[1::2], strict=True))
    if os.environ.get("RAFTLAB_REWRITE_GOLDEN"):
        texts[key] = f"{text}\n"
        file.parent.mkdir(exist_ok=True)
        file.write_text("".join(f"## {each}\n{texts[each]}" for each in sorted(texts)), encoding="utf-8")
    assert f"{text}\n" == texts.get(key), _mismatch(file, texts.get(key, ""), text)


def golden_whole_file(file: Path, text: str) -> None:
    """Asserts that `text` is all that `file` contains. Use it for a text that is too long to share a file."""
    if os.environ.get("RAFTLAB_REWRITE_GOLDEN"):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
    expected = file.read_text(encoding="utf-8") if file.exists() else None
    assert text == expected, _mismatch(file, expected or "", text)


def _mismatch(file: Path, expected: str, text: str) -> str:
    changes = difflib.unified_diff(expected.splitlines(), text.splitlines(), "golden", "now", lineterm="")
    return "\n".join([f"if the new words are right, set RAFTLAB_REWRITE_GOLDEN=1 to rewrite {file}", *changes])


def assert_breaks(verdict, rule, *hosts, **fields) -> None:
    """Asserts that `verdict` is about `rule`, begins with these hosts, and has these fields or facts."""
    found = {name: getattr(verdict, name) if hasattr(verdict, name) else verdict.facts.get(name) for name in fields}
    assert (verdict.rule, verdict.hosts[: len(hosts)], found) == (rule.name, tuple(map(str, hosts)), fields), verdict


@contextlib.contextmanager
def breaks(rule, *hosts, **fields):
    """Asserts that the block raises such a verdict, with the golden words."""
    with pytest.raises(AssertionError) as caught:
        yield
    assert_breaks(Verdict.of(caught.value), rule, *hosts, **fields)
    golden(str(caught.value))


@contextlib.contextmanager
def golden_error(kind=UsageError):
    """Asserts that the block raises `kind`, with the golden words. The test's temporary folder appears as TMP."""
    with pytest.raises(kind) as caught:
        yield
    folder = _running[-1].test.funcargs.get("tmp_path")
    golden(str(caught.value).replace(str(folder), "TMP") if folder else str(caught.value))
