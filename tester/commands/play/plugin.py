"""The pytest plugin of `tester play FAILURE`. It serves an interactive session inside the test's run."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc.errors import UsageError
from labrpc.virtual.scheduler import BUSY_NS
from tester.base.shell_words import relative
from tester.clusters.run import Options, Run
from tester.commands.play.command import serve
from tester.commands.play.session import Opening, Session
from tester.engine.graded import graded_test
from tester.engine.plays.opening import inside_a_test
from tester.plugin.collected_test import PytestTest
from tester.plugin.fixtures import new_run
from tester.plugin.options import SETTINGS


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--play",
        help="The settings that tester play passes to pytest: the time at which to open the run, the number of "
        "the cluster, the port, and whether to open a browser.",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> None:
    if not session.items:
        return
    config, test = session.config, PytestTest.of(session.items[0])
    test.item.add_marker(pytest.mark.timeout(0), append=False)  # the run waits for its user
    at, cluster, port, browser = map(float, config.option.play.split(","))
    run, name = new_run(config, config.stash[SETTINGS].seed), test.name
    arguments = _arguments(name, run, int(cluster), config)
    title = f"{name}, seed {run.seed}"
    opening = Opening(
        title,
        lambda opened: inside_a_test(opened, lambda: test.attempt(opened), int(cluster)),
        arguments,
        int(cluster),
        busy_limit_ns=BUSY_NS,  # a test gives the servers far more work than a user does
    )
    try:
        played = Session(run, opening)
        played.skip_to(at)
        serve(played, port=int(port), browser=bool(browser))
    except (AssertionError, UsageError) as error:
        pytest.exit(str(error), returncode=2)
    pytest.exit("", returncode=0)


def _arguments(name: str, run: Run, cluster: int, config: pytest.Config) -> dict[str, Any] | None:
    """Returns the arguments with which `saved_story` reopens this run, or None if the test is not a graded one."""
    try:
        graded_test(name)
    except UsageError:
        return None
    shrunk = config.option.shrunk and relative(config.invocation_params.dir / config.option.shrunk)
    schedule = run.options.schedule != Options.schedule and run.options.schedule
    given = {"cluster": cluster, "schedule": schedule, "shrunk": shrunk}
    return {"during": name, "seed": run.seed, **{key: value for key, value in given.items() if value}}
