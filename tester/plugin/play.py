"""The pytest plugin of `tester play FAILURE`: in place of running the test, it serves a session inside it."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc.errors import UsageError
from tester.base.shell_words import relative
from tester.clusters.run import Options, Run
from tester.engine.graded import graded_test
from tester.plugin.output import SILENT
from tester.plugin.report import ATTEMPT
from tester.tools.play.command import serve
from tester.tools.play.opening import inside_a_test
from tester.tools.play.session import Opening, Session

__all__: list[str] = []


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--play", help="seconds, number of the cluster, port, and whether to open a browser")


def pytest_configure(config: pytest.Config) -> None:
    config.stash[SILENT] = True


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> None:
    option = pyfuncitem.config.option
    if option.play is None:  # the session is running the test
        return
    (at, cluster, port, browser), option.play = map(float, option.play.split(",")), None
    attempt = pyfuncitem.stash[ATTEMPT]
    run, name = attempt.run, attempt.test.name
    arguments = _arguments(name, run, int(cluster), pyfuncitem.config)
    title = f"{name}, seed {run.seed}"
    opening = Opening(title, lambda _: inside_a_test(run, attempt.again, int(cluster)), arguments, int(cluster))
    try:
        session = Session(run, opening)
        session.skip_to(at)
        serve(session, port=int(port), browser=bool(browser))
    except (AssertionError, UsageError) as error:
        pytest.exit(str(error), returncode=2)
    pytest.exit("", returncode=0)


def _arguments(name: str, run: Run, cluster: int, config: pytest.Config) -> dict[str, Any] | None:
    """Those of `saved_story`; None if the test is not a graded one."""
    try:
        graded_test(name)
    except UsageError:
        return None
    shrunk = config.option.shrunk and relative(config.invocation_params.dir / config.option.shrunk)
    schedule = run.options.schedule != Options.schedule and run.options.schedule
    given = {"cluster": cluster, "schedule": schedule, "shrunk": shrunk}
    return {"during": name, "seed": run.seed, **{key: value for key, value in given.items() if value}}
