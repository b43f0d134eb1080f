"""The pytest plugin of `tester hunt`. It makes the runs that a hunt chooses, instead of running each test once.

Each run has its own fixtures. The runs of the search are not reported. A failing run is repeated as an ordinary pytest
run, so it is shrunk, explained and saved in the usual way. With -n, each worker runs the same pytest command.
"""

from __future__ import annotations

import functools
import math
import sys
import textwrap
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from rich.console import Console

from labrpc.base.random_streams import Overrides
from labrpc.errors import HarnessError, UsageError
from raftlab.variables import for_child
from tester.base.text import listed
from tester.clusters.run import Options, Run
from tester.commands.dialogues.command import RAFT_PARTS
from tester.commands.dialogues.report import report
from tester.commands.dialogues.search import Search
from tester.commands.hunt.command import HuntRequest
from tester.commands.hunt.never_ran import never_ran, never_ran_lines
from tester.commands.hunt.placements import Placements, faults_of
from tester.commands.hunt.search import Hunt
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.suspects import Suspects
from tester.commands.hunt.trials import Target, Trial, TrialResult
from tester.engine.attempt import execute
from tester.engine.graded import part_and_points
from tester.engine.pool import Limits, WorkerProcess, is_worker, serve
from tester.engine.progress_line import ProgressLine
from tester.engine.pytest_command import start_pytest
from tester.engine.run_spec import RunSpec
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.engine.status import Status
from tester.judge.data_races import describe
from tester.plugin.collected_test import PytestTest, is_lab_test
from tester.plugin.conclusion import conclude, shrunk_file
from tester.plugin.options import SETTINGS
from tester.plugin.report import wants_colour

_LIMITS = Limits(wall_s=math.inf, silence_s=600, memory=sys.maxsize)
"""The workers' limits are loose, because each run already has its own limit of CPU time."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("raftlab").addoption(
        "--hunt", metavar="JSON", help="The settings of the search, which tester hunt passes to pytest."
    )


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(HuntUnderPytest(config, msgspec.json.decode(config.option.hunt, type=HuntRequest)))


class HuntUnderPytest:
    def __init__(self, config: pytest.Config, request: HuntRequest) -> None:
        self._config, self._request = config, request
        self._tests: dict[Target, PytestTest] = {}
        self._exit_code: pytest.ExitCode | None = None
        self._advice: list[str] = []
        """The names of the advisory rules that the server has broken in dialogues."""

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool | None:
        if session.testsfailed:  # a file cannot be imported, which pytest's own loop reports
            return None
        self._tests = {
            Target(item.nodeid, part_and_points(item.iter_markers())[0]): PytestTest.of(item)
            for item in filter(is_lab_test, session.items)
        }
        if is_worker():
            serve(self._answer)
            return True
        if not self._tests:
            raise pytest.UsageError(
                "none of these tests builds a cluster; name a part such as 2A, or tests that start servers"
            )
        if self._hunt():
            session.testsfailed = 1
        return True

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        session.exitstatus = self._exit_code or session.exitstatus

    @property
    def _options(self) -> Options:
        return self._config.stash[SETTINGS].options

    def _name(self, target: Target) -> str:
        return self._tests[target].name

    # -------------------------------------------------------------- the search

    def _hunt(self) -> bool:
        """Searches the collected tests, and prints the results. Returns whether it has found a mistake."""
        seed = self._config.stash[SETTINGS].seed
        hunt = self._new_hunt(seed)
        self._announce(seed)
        try:
            if self._request.has_dialogues and self._dialogues_fail(hunt, seed):
                return True
            self._search(hunt)
        except KeyboardInterrupt:
            _say(f"stopped after {_effort(hunt)}")
            self._list_undecided(hunt)
            self._list_suspects(hunt)
            self._list_races(hunt)
            self._exit_code = pytest.ExitCode.INTERRUPTED
            return False
        except UsageError as error:
            raise pytest.UsageError(str(error)) from None
        except HarnessError as error:
            pytest.exit(str(error), returncode=pytest.ExitCode.INTERNAL_ERROR)
        self._list_left_out(hunt)
        self._list_undecided(hunt)
        self._list_placements(hunt)
        has_found_mistake = self._conclude(hunt)
        self._list_suspects(hunt)
        self._list_races(hunt)
        return has_found_mistake

    def _new_hunt(self, seed: int) -> Hunt:
        request = self._request
        targets = list(self._tests)
        most = request.most_faults
        strategy = Seeds(targets, seed) if most is None else Placements(targets, seed, most)
        suspects = Suspects(watches=request.watches)
        # The hunt gets a list of its own, because it removes the targets that it skips.
        return Hunt(list(targets), strategy, request.seconds, request.skips_unwritten, suspects=suspects)

    def _collected_parts(self) -> list[str]:
        return sorted({target.part for target in self._tests if target.part})

    def _announce(self, seed: int) -> None:
        targets = list(self._tests)
        if len(targets) == 1:
            where = self._name(targets[0])
        elif all(target.part for target in targets):
            where = _parts(self._collected_parts())
        else:
            where = _many(len(targets), "test")
        most = self._request.most_faults
        what = "hunting" if most is None else f"trying combinations of up to {_many(most, 'fault')}"
        _say(f"{what} in {where} for {self._request.seconds:g} CPU seconds, with --seed {seed}")

    def _dialogues_fail(self, hunt: Hunt, seed: int) -> bool:
        """Plays dialogues for the last Raft part of the tests, for a tenth of the budget.

        Returns whether they found a harmful mistake. A broken advisory rule is reported, but does not end the hunt.
        """
        part = max({*self._collected_parts()} & {*RAFT_PARTS}, default=None)
        if part is None:
            return False
        _say(f"first, the hunt tests one server alone by simulating its peers (see `tester dialogues {part}`)")
        search = Search(self._options, part)
        finding = search.find(seed, sys.maxsize, hunt.seconds / 10)
        hunt.cpu_s += min(search.cpu_s, hunt.seconds / 10)
        _say(report(search, finding, shrinks=self._config.option.shrink, lists_omissions=False))
        self._advice = list(search.advice)
        if self._advice and finding is None:
            _say("\nthe hunt continues, because a more harmful mistake may remain")
        return finding is not None

    def _search(self, hunt: Hunt) -> None:
        console, before = Console(stderr=True, no_color=not wants_colour(self._config)), hunt.cpu_s

        def show() -> None:
            text = f"{_many(hunt.runs, 'run')}, {hunt.cpu_s:.0f} of {hunt.seconds:g} CPU seconds"
            text += f", {sum(map(len, hunt.branches.values()))} branches"
            progress.update(text, hunt.cpu_s - before, hunt.seconds - before, may_end_early=True)

        with ProgressLine(console, "0 runs", has_thread=self._request.processes > 1) as progress:
            if self._request.processes == 1:
                return hunt.search(self._make, on_run=show)
            start = functools.partial(start_pytest, self._config.invocation_params.args)
            workers = [WorkerProcess(start, for_child(), _LIMITS) for _ in range(self._request.processes)]
            return hunt.search_on(workers, on_run=show)

    def _make(self, trial: Trial, limit_s: float) -> TrialResult:
        return trial.make(self._tests[trial.target], self._options, limit_s)

    def _answer(self, task: tuple[Trial, float]) -> TrialResult | UsageError:
        try:
            return self._make(*task)
        except UsageError as error:
            return error

    # -------------------------------------------------------------- the results

    def _conclude(self, hunt: Hunt) -> bool:
        """Reports the failing run, or says that there is none. Returns whether the hunt has found a mistake."""
        if hunt.finding is not None:
            trial, result = hunt.finding
            self._report(hunt, trial, result)
            if result.status is Status.HARNESS:
                self._exit_code = pytest.ExitCode.INTERNAL_ERROR
            return True
        self._require_a_passed_run(hunt)
        self._report_no_failure(hunt)
        if not self._advice:
            return False
        _say(
            "but the single-server tests (`tester dialogues`) at the start of this hunt found violations of "
            f"{listed(self._advice)}"
        )
        return True

    def _require_a_passed_run(self, hunt: Hunt) -> None:
        """Raises pytest's `UsageError` if the hunt has checked nothing, so that this does not look like a success."""
        if not hunt.targets:
            is_exhaustive = self._request.most_faults is not None
            remedy = "; --exhaustive needs a storm (a test with random faults)" if is_exhaustive else ""
            raise pytest.UsageError(f"the hunt has no test left to run{remedy}")
        if hunt.passed:
            return
        if hunt.undecided:
            raise pytest.UsageError(
                "nothing was checked: the check of the clients' history timed out in every run; change the test as "
                "described above"
            )
        raise pytest.UsageError("nothing was checked: no run finished in time; give the hunt more --seconds")

    def _list_placements(self, hunt: Hunt) -> None:
        """Says how many combinations of faults have passed in each test, if the hunt is exhaustive."""
        strategy = hunt.strategy
        if not isinstance(strategy, Placements):
            return
        for target in hunt.targets:
            if strategy.passed[target]:
                _say(f"{self._name(target)}: {strategy.describe(target)}")

    def _list_left_out(self, hunt: Hunt) -> None:
        if hunt.unwritten:
            _say(f"skipped, because not implemented yet: {_parts(hunt.unwritten)}")
        for trial in hunt.endless:
            test = self._tests[trial.target]
            command = self._command(hunt, trial, "--timeout", f"{hunt.limit_s:.0f}")
            _say(f"skipped, because a run exceeded {hunt.limit_s:.0f} CPU seconds or pytest's timeout: {test.name}")
            _say(f"    to see what that run does: {command}")

    def _list_undecided(self, hunt: Hunt) -> None:
        for target in dict.fromkeys(trial.target for trial, _, _ in hunt.undecided):
            runs = [run for run in hunt.undecided if run[0].target == target]
            trial, obstacle, remedy = runs[0]
            _say(
                f"undecided: {_many(len(runs), 'run')} of {self._name(target)}, because checking the clients' results "
                "took too long"
            )
            _say(f"    in the first such run, {obstacle}")
            _say(f"    to make the check faster: {remedy}")
            _say(f"    to check that run for longer: {self._command(hunt, trial, suffix='-undecided')}")

    def _list_suspects(self, hunt: Hunt) -> None:
        suspects = hunt.suspects.found.values()
        if suspects:
            _say(f"\n{_many(len(suspects), 'warning')} in runs that passed:")
        for number, suspect in enumerate(suspects, 1):
            _say(f"  {suspect.verdict}")
            if suspect.aimed and hunt.finding is None:
                _say(
                    f"      no failure in {_many(suspect.aimed, 'run')} that tried to turn this warning into a failure"
                )
            _say(f"      to see it again: {self._command(hunt, suspect.first, suffix=f'-warning-{number}')}")

    def _list_races(self, hunt: Hunt) -> None:
        races = hunt.races.found
        if races:
            _say(f"\n{_many(len(races), 'race')} in runs that passed:")
        for number, found in enumerate(races, 1):
            _say(textwrap.indent(describe(found.race), "  "))
            if found.aimed and hunt.finding is None:
                _say(f"      no failure in {_many(found.aimed, 'run')} that paused threads at those lines")
            _say(f"      to see it again: {self._command(hunt, found.first, '--race', suffix=f'-race-{number}')}")

    def _report_no_failure(self, hunt: Hunt) -> None:
        found = f"{_many(len(hunt.races.found), 'race')} but no failure" if hunt.races.found else "nothing"
        _say(f"{found} found in {_effort(hunt)}")
        if not isinstance(hunt.strategy, Placements):
            missed = never_ran(self._options, hunt.branches, {target.part for target in hunt.targets})
            _say("\n".join(never_ran_lines(missed)))
        elif hunt.strategy.is_finished:
            _say(
                f"search complete: no failure with up to {_many(hunt.strategy.most, 'fault')}, at any of the points "
                "tried"
            )
        elif hunt.undecided and not hunt.strategy.has_untried:
            _say(
                "search INCOMPLETE: every combination of faults was tried, but the clients' results could not be "
                "checked in some runs"
            )
        else:
            _say("search INCOMPLETE: it ran out of time; give it more --seconds")

    def _report(self, hunt: Hunt, trial: Trial, result: TrialResult) -> None:
        how = f"with seed {trial.seed}"
        if isinstance(hunt.strategy, Placements):
            how = f"with {_many(faults_of(trial), 'fault')}"
        elif line := trial.plan.stalled_line:
            how += f", with threads stalled at the race in {line.file}:{line.line}"
        elif trial.plan.overrides:
            how += ", with faults chosen to turn a warning into a failure"
        if result.status is Status.HARNESS:
            _say(f"stopped by an error in {self._name(trial.target)} {how}: {result.fault.splitlines()[-1]}")
        else:
            _say(f"found after {_effort(hunt)}: {self._name(trial.target)} fails {how}")
        if trial.needs_file:
            self._config.option.shrunk = self._save(trial, self._decisions(hunt, trial))
        test = self._tests[trial.target]
        with execute(RunSpec(test.name, trial.seed, self._options, trial.plan), test) as made:
            failure = conclude(test, made)
        if failure is None:
            _say(
                f"{result.verdict or result.fault}\n"
                "this failing run passed when it was repeated, so the test or the code is not deterministic"
            )
            return
        _say(f"\n{failure}".rstrip())
        if hunt.skips_unwritten and trial.target.part:
            _say(f"\nIf you have not begun part {trial.target.part}, name the parts to hunt in: tester hunt PART…")

    def _command(self, hunt: Hunt, trial: Trial, *more: str, suffix: str = "") -> str:
        """Returns the command that repeats `trial`. If the command needs a --shrunk file, saves that file too.

        The file is named after the test, followed by `suffix`.
        """
        plan, file = trial.plan, None
        if trial.needs_file:
            file = self._save(trial, plan.overrides if plan.calm else self._decisions(hunt, trial), suffix)
        spec = self._tests[trial.target].spec(Run(trial.seed, self._options), file)
        return spec.command(self._config.invocation_params.dir, *more)

    def _decisions(self, hunt: Hunt, trial: Trial) -> Overrides:
        """Repeats `trial`, and returns the recorded decisions that disturbed the run, such as faults and stalls."""
        return self._make(replace(trial, plan=replace(trial.plan, recorded=True)), 2 * hunt.limit_s).decisions

    def _save(self, trial: Trial, decisions: Overrides, suffix: str = "") -> Path:
        """Writes a --shrunk file, for a run that needs more than its seed to repeat. Shrinking overwrites the file."""
        name = self._name(trial.target)
        file = shrunk_file(self._config, name + suffix, trial.seed)
        ShrunkRun(name, trial.seed, dict(decisions)).save(file)
        return file


def _say(text: str) -> None:
    print(text, flush=True)


def _many(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def _parts(names: list[str]) -> str:
    return f"part{'' if len(names) == 1 else 's'} {listed(names)}"


def _effort(hunt: Hunt) -> str:
    undecided = f" ({len(hunt.undecided)} undecided)" if hunt.undecided else ""
    return f"{_many(hunt.runs, 'run')}{undecided} and {hunt.cpu_s:.1f} CPU seconds"
