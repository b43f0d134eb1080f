"""Keeps the pytests that tests start apart from the one that runs the tests."""

import contextlib
import io
import os
import signal
import sys
from collections.abc import Iterator, Sequence
from unittest import mock

import pytest

from labrpc.hosts.host_base import HostBase
from tester import cli
from tester.clusters import options

TEMPORARY_ROOT = "PYTEST_DEBUG_TEMPROOT"
"""Names the folder in which a pytest makes its temporary folders, and at its end deletes those of earlier ones."""


def outside_of_pytest(*left_out: str) -> dict[str, str]:
    """The environment without the settings of this pytest, and without the variables in `left_out`."""
    return {
        name: value
        for name, value in os.environ.items()
        if name == TEMPORARY_ROOT or not (name.startswith(("PYTEST", "COV_")) or name in left_out)
    }


@contextlib.contextmanager
def _as_in_a_new_process() -> Iterator[None]:
    """Lets a pytest run in this process, and restores what it changes here."""
    options.forget_compiled_code()  # the test may have edited a solution since it last ran
    on_timeout, timer = signal.getsignal(signal.SIGALRM), signal.setitimer(signal.ITIMER_REAL, 0)
    try:
        with (
            mock.patch.object(HostBase, "has_terminal"),
            mock.patch.dict(os.environ, outside_of_pytest(), clear=True),
            mock.patch("tester.plugin.progress.SLOW_REPORT_S", 3600),  # or a busy machine would print more
        ):
            yield
    finally:
        signal.signal(signal.SIGALRM, on_timeout)
        signal.setitimer(signal.ITIMER_REAL, *timer)


_NO_HYPOTHESIS = "-pno:hypothesispytest"
"""After a usage error, this plugin would make Hypothesis warn in all later tests of the process."""


def run_in_process(pytester: pytest.Pytester, *arguments: str | os.PathLike[str]) -> pytest.RunResult:
    """Runs pytest in this process, which saves the second that a new one takes to start."""
    with _as_in_a_new_process():
        return pytester.runpytest_inprocess(_NO_HYPOTHESIS, *arguments)


def run_tester(*arguments: str, typed: str = "") -> tuple[int, str]:
    """Runs `tester`, and the pytest that it starts, in this process. Returns its exit code and what it printed."""

    def run_pytest(given: Sequence[str]) -> int:
        with mock.patch.dict(sys.modules), mock.patch.object(sys, "path", [*sys.path]):
            for plugin in (argument for argument in given if argument.startswith("tester.plugin.")):
                sys.modules.pop(plugin, None)  # pytest prints a warning if an earlier test has imported it
            return pytest.main(["-p", "no:cacheprovider", "-p", "no:faulthandler", _NO_HYPOTHESIS, *given])

    printed = io.StringIO()
    with (
        _as_in_a_new_process(),
        mock.patch.multiple(sys, argv=["tester", *arguments], stdin=io.StringIO(typed), stdout=printed, stderr=printed),
        mock.patch("tester.commands.hunt.command.run_pytest", run_pytest),
        mock.patch("tester.commands.replay.request.run_pytest", run_pytest),
        mock.patch("tester.commands.scenario.command.run_pytest", run_pytest),
        mock.patch("tester.commands.shrink.run_pytest", run_pytest),
        pytest.raises(SystemExit) as ended,
    ):
        cli.main()
    return int(ended.value.code or 0), printed.getvalue()
