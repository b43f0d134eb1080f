"""The fixtures: a test's run, and a builder for each kind of cluster in `tester.clusters.cluster_table`."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from labrpc.errors import UsageError
from tester.clusters.cluster_table import CLUSTERS, ClusterKind
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Run
from tester.engine import interrupts
from tester.engine.attempt import Attempt
from tester.engine.debugged_run import DebuggedRun
from tester.plugin.collected_test import PytestTest
from tester.plugin.likeliest_first import seed_of
from tester.plugin.options import SETTINGS
from tester.plugin.prompt import in_lab_tests, on_terminal
from tester.plugin.report import ATTEMPT
from tester.plugin.watch import NEXT_SEED
from tester.tools.play.opening import saved_story
from tester.tools.play.story import Story

__all__ = ["MAKE_RUN", "run_of"]

MAKE_RUN = pytest.StashKey[Callable[..., Run]]()
"""In a config's stash: what makes its runs, if it is not `DebuggedRun`."""


def run_of(item: pytest.Item) -> Run | None:
    """The run of a test that is on; None of one that has none."""
    attempt = item.stash.get(ATTEMPT, None)
    return None if attempt is None else attempt.run


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    runs = metafunc.config.stash[SETTINGS].runs
    if "run_number" in metafunc.fixturenames and runs > 1:
        metafunc.parametrize("run_number", range(runs), ids=[f"run{number}" for number in range(runs)])


@pytest.fixture
def run_number() -> int:
    """Which run of its test this is, from 0; --runs makes more than one."""
    return 0


@pytest.fixture
def lab_run(request: pytest.FixtureRequest, run_number: int) -> Iterator[Run]:
    """This test's run: its seed, its options, its clusters."""
    config = request.config
    settings, test = config.stash[SETTINGS], PytestTest(request.node)
    replayed = settings.replayed
    if replayed is not None and replayed.test not in (test.name, test.name.partition("-")[0]):
        raise UsageError(f"--shrunk {config.option.shrunk} is a run of {replayed.test}, not of {test.name}")
    make_run = config.stash.get(MAKE_RUN, None) or functools.partial(
        DebuggedRun, terminal=functools.partial(on_terminal, config)
    )
    earlier = request.node.stash.get(NEXT_SEED, seed_of(request.node))
    seed = settings.seed + run_number if earlier is None else earlier
    run = make_run(seed, settings.options, plan=None if replayed is None else replayed.plan())
    request.node.stash[ATTEMPT] = Attempt(test, run)
    with interrupts.deferred(run), in_lab_tests(config):
        yield run
        run.close()


@pytest.fixture
def own_cluster(lab_run: Run, request: pytest.FixtureRequest) -> Any:
    """Starts servers of a class of one's own: `own_cluster(Replica, 3)`; see `OwnCluster`."""
    config = request.config
    packages, imports = (
        tuple(" ".join(config.getini(name)).replace(",", " ").split())
        for name in ("raftlab_packages", "raftlab_imports")
    )
    settings = ProjectSettings(config.rootpath, packages, imports, request.module.__name__)
    return functools.partial(OwnCluster, lab_run, settings=settings)


@pytest.fixture
def play_cluster(lab_run: Run) -> Iterator[Callable[..., Story]]:
    """Begins a story that `tester play` has saved: `play_cluster(servers=3, seed=1)`; see `tester.tools.play.story`."""
    if lab_run.options.is_real:
        pytest.skip("a story needs the virtual clock")
    with contextlib.ExitStack() as stack:
        yield lambda **opening: stack.enter_context(saved_story(lab_run, **opening))


def _fixture(name: str, kind: ClusterKind) -> Any:
    def builder(lab_run: Run) -> Any:
        if kind.elective and not any(
            file.startswith(f"{kind.elective}/") for file in lab_run.options.bundle().files.values()
        ):
            pytest.skip(f"the code under test has no {kind.elective}/")
        return functools.partial(kind.cls, lab_run)

    builder.__doc__ = f"Builds {kind.builds}: `{name}({kind.example})`."
    return pytest.fixture(builder, name=name)


globals().update({name: _fixture(name, kind) for name, kind in CLUSTERS.items()})  # pytest looks among these
