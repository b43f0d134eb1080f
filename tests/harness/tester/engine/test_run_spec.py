"""A replay command names exactly its run."""

from __future__ import annotations

import pickle
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from tester.clusters.run import Options, Plan
from tester.commands.replay.request import ReplayRequest
from tester.engine.run_spec import RunSpec
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.plugin.options import settings_of
from tests.harness.own_pytest import run_tester

TEST = "my tests/test_it.py::TestIt::test_it[a b]"
SHRUNK = ShrunkRun("test_it-a_b", 7, {("event/crash", 0): 1}, schedule="pct")
SPECS = [
    RunSpec(TEST, 0),
    RunSpec(TEST, 2**70, Options(servers="processes", schedule="none")),
    RunSpec(TEST, 7, Options(schedule="pct"), SHRUNK.plan(), Path("it's shrunk.json")),
    RunSpec(TEST, 1, Options(clock="real", switch_interval=0.0001)),
    RunSpec(TEST, 1, plan=Plan(waives_risks=True)),
]


@pytest.mark.slow
@pytest.mark.parametrize("spec", SPECS, ids=["plain", "options", "shrunk", "real", "past a risk"])
def test_parsing_a_command_gives_its_spec_back(spec, pytester, monkeypatch):
    pytester.makepyfile(**{"my tests/test_it": "", "my code/raft/__init__": ""})
    pytester.makeini("[pytest]")
    SHRUNK.save(Path("it's shrunk.json"))
    spec = replace(spec, options=replace(spec.options, solution=Path("my code"), keeps_last_output=True))

    program, *arguments = shlex.split(spec.command())
    config = pytester.parseconfig("-pno:hypothesispytest", *arguments)
    settings, shrunk = settings_of(config), config.option.shrunk
    plan = settings.plan()

    assert (program, RunSpec(*config.args, settings.seed, settings.options, plan, shrunk and Path(shrunk))) == (
        "pytest",
        spec,
    )
    assert pickle.loads(pickle.dumps(spec)) == spec
    if not spec.options.is_real:
        asked = []
        monkeypatch.setattr(ReplayRequest, "run", lambda it, *_: asked.append(it) or 0)
        assert run_tester(*shlex.split(spec.command(inspects=True))[1:]) == (0, "")
        assert [RunSpec(it.test, it.seed, it.options, plan, it.shrunk) for it in asked] == [spec]
        assert asked[0].ignores_risks == spec.plan.waives_risks
