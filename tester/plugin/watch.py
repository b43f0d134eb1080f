"""`pytest --watch`: runs the tests again whenever a file of the code under test is saved, in the same process.

    a file is saved --> the run that failed last --> the other tests --> all again, under new seeds --> …
                                  '--- the first failure is reported, and nothing runs until the next save

The tests are collected only once, so restart pytest after changing them.
"""

from __future__ import annotations

import itertools
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.clusters.options import forget_compiled_code
from tester.engine import interrupts
from tester.engine.attempt import attempt
from tester.plugin import next_steps
from tester.plugin.collected_test import PytestTest, is_lab_test
from tester.plugin.conclusion import conclude
from tester.plugin.fixtures import new_run
from tester.plugin.last_screen import LastScreen
from tester.plugin.likeliest_first import seed_of, test_of
from tester.plugin.options import SETTINGS
from tester.plugin.report import PrintedReport, terminal_columns

WAITING = "waiting for a file to be saved; press Ctrl-C to stop"
"""The line that follows each failure."""

_POLL_INTERVAL_S = 0.03


class _Saved(Exception):
    """Raised to end the current run, because the user has saved a newer version of the code."""


class Watch:
    """The plugin for --watch. It runs until Ctrl-C."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._seen: dict[Path, object] = {}
        self._is_saved, self._is_over = threading.Event(), threading.Event()
        self._failed: tuple[pytest.Item, int] | None = None
        self._seeds = itertools.count(config.stash[SETTINGS].seed)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool | None:
        items = [item for item in session.items if is_lab_test(item)]
        if session.testsfailed or not items or self._config.option.collectonly:
            return None
        self._failed = next(((item, seed) for item in items if (seed := seed_of(item)) is not None), None)
        self._watch_folders(self._config.stash[SETTINGS].options)
        threading.Thread(target=self._poll, name="watch", daemon=True).start()
        try:
            while True:
                self._is_saved.clear()
                forget_compiled_code()
                self._run_until_saved(items)
                while not self._is_saved.wait(0.5):  # on Windows only a wait with a timeout sees Ctrl-C
                    pass
                self._reporter.write_sep("=", f"saved at {time.strftime('%H:%M:%S')}")
        except KeyboardInterrupt:
            pytest.exit("stopped watching for changes", returncode=int(self._failed is not None))
        finally:
            self._is_over.set()

    def _run_until_saved(self, items: Sequence[pytest.Item]) -> None:
        for rounds, item, seed in self._runs(items):
            test = PytestTest.of(item)
            with attempt(test, new_run(self._config, seed)) as made:
                self._watch_folders(made.run.options)
                if self._is_saved.is_set():
                    return
                if made.error is not None:  # at once, before the run is repeated for its report
                    self._say(
                        f"{test_of(item.nodeid)} fails with seed {seed}: {Verdict.of(made.error)}", red=True, bold=True
                    )
                if failure := conclude(test, made):
                    self._failed = item, seed
                    self._report(f"{test_of(item.nodeid)}, seed {seed}", failure)
                    return
            if self._failed is not None:
                self._failed = None
                self._say(f"{test_of(item.nodeid)} now passes with seed {seed}", green=True)
            if item is items[-1] and rounds.bit_count() == 1:  # after 1, 2, 4, … rounds
                seeds = "seeds" if rounds > 1 else "seed"
                self._say(f"all {len(items)} tests pass with {rounds} {seeds}", green=True)
            if item is items[-1] and rounds == 1:
                self._advise(items)

    def _report(self, name: str, failure: PrintedReport) -> None:
        self._say(failure.text)
        columns = terminal_columns(self._config)
        if columns is not None:
            last_screen = LastScreen(name, failure.verdict.text, failure.replay, failure.opening, columns)
            last_screen.write(self._reporter, rows_below=2)  # for `WAITING` and the cursor
        self._say(WAITING)

    def _advise(self, passed: Sequence[pytest.Item]) -> None:
        tests = (test_of(item.nodeid) for item in passed)
        for line in next_steps.advice(self._config, tests, terminal_columns(self._config)):
            self._say(line)

    def _runs(self, items: Sequence[pytest.Item]) -> Iterator[tuple[int, pytest.Item, int]]:
        """Yields (round, test, seed) without end. Round 0 is the run that failed last, if there is one."""
        if self._failed is not None:
            yield 0, *self._failed
        for rounds, seed in enumerate(self._seeds, 1):
            yield from ((rounds, item, seed) for item in items)

    def _watch_folders(self, options: Any) -> None:
        """Starts watching the folders of the code under test. With `own_cluster`, they are known only after a run."""
        try:
            folders = {Path(file).parent for file in options.bundle().files}
        except UsageError, OSError:  # a file is being saved
            return
        for folder in folders - self._seen.keys():  # now, because a file may be saved before the next poll
            self._seen[folder] = _state_of(folder)

    def _poll(self) -> None:
        while not self._is_over.wait(_POLL_INTERVAL_S):
            now = {folder: _state_of(folder) for folder in list(self._seen)}
            if any(self._seen[folder] != state for folder, state in now.items()):
                self._is_saved.set()
                interrupts.interrupt(_Saved())
            self._seen.update(now)

    @property
    def _reporter(self) -> Any:
        return self._config.pluginmanager.getplugin("terminalreporter")

    def _say(self, text: str, **style: bool) -> None:
        self._reporter.write_line(text, **style)
        self._reporter.flush()


def _state_of(folder: Path) -> object:
    """Returns a value that changes when a Python file in `folder` is saved, created or removed. Ignores dot files."""
    try:
        stats = ((file.name, file.stat()) for file in folder.glob("[!.]*.py"))  # editors keep their own dot files
        return {name: (stat.st_mtime_ns, stat.st_size) for name, stat in stats}
    except OSError:
        return None
