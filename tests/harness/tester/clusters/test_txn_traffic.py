"""The transactions of the graded tests expose a shard that checks only some of its keys."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.judge.linearizability import SERIALIZABLE
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(1, 6))
def test_a_shard_must_refuse_a_single_stale_key(tmp_path, seed):
    error = attempt("test_stale_versions", seed, solution=plant_mutant("stale-only-if-all-keys-are", tmp_path))
    assert_breaks(Verdict.of(error), SERIALIZABLE)


@pytest.mark.parametrize(
    "checked",
    [
        pytest.param("pairs[:1]", id="first"),
        pytest.param("pairs[-1:]", id="last"),
        pytest.param("[pairs[0], pairs[-1]]", id="first and last"),
        pytest.param("[pair for pair in pairs if pair[0] in req.writes] or pairs", id="written"),
        pytest.param("[pair for pair in pairs if pair[0] not in req.writes] or pairs", id="only read"),
    ],
)
def test_a_shard_must_check_each_of_its_keys(tmp_path, checked):
    file = plant_mutant("stale-only-if-all-keys-are", tmp_path) / "txnkv/records.py"
    before = 'if all(entries.get(key, ("", 0))[1] != version for key, version in req.expected.items()):'
    after = (
        "pairs = sorted(req.expected.items())\n"
        f'        if any(entries.get(key, ("", 0))[1] != version for key, version in {checked}):'
    )
    assert before in file.read_text(encoding="utf-8")
    file.write_text(file.read_text(encoding="utf-8").replace(before, after), encoding="utf-8")
    assert_breaks(Verdict.of(attempt("test_stale_versions", 1, solution=tmp_path)), SERIALIZABLE)
