"""How tests check verdicts: by rule and fields. The words are compared with golden files only.

After a rewording, `RAFTLAB_REWRITE_GOLDEN=1 pytest FILE` (without -n) rewrites `golden/NAME.txt` beside the test file.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections import Counter
from pathlib import Path

import pytest

from labrpc.base.verdict import Verdict

_ROOT = Path(__file__).parents[2]
_calls: Counter[str] = Counter()


def golden(text: str) -> None:
    """Asserts that `text` is what the running test's golden file has for this call."""
    test = os.environ["PYTEST_CURRENT_TEST"].removesuffix(" (call)")
    _calls[test] += 1
    module, _, name = test.partition("::")
    key = name.partition("@")[0] + (f" {_calls[test]}" if _calls[test] > 1 else "")
    file = _ROOT / Path(module).parent / "golden" / f"{Path(module).stem}.txt"
    _, *pieces = re.split(r"^## (.*)\n", file.read_text(encoding="utf-8") if file.exists() else "", flags=re.MULTILINE)
    texts = dict(zip(pieces[::2], pieces[1::2], strict=True))
    if os.environ.get("RAFTLAB_REWRITE_GOLDEN"):
        texts[key] = f"{text}\n"
        file.parent.mkdir(exist_ok=True)
        file.write_text("".join(f"## {each}\n{texts[each]}" for each in sorted(texts)), encoding="utf-8")
    assert f"{text}\n" == texts.get(key), f"if the new words are right, set RAFTLAB_REWRITE_GOLDEN=1 to rewrite {file}"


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
