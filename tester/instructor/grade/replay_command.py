"""`tester replay` in the instructor's version of raftlab, which can also repeat a student's graded run."""

from __future__ import annotations

import inspect
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.clusters.run import parse_seed
from tester.commands.replay import command
from tester.course.commands import say
from tester.engine.find_test import find_test
from tester.engine.risks import earlier_rule
from tester.judge.data_races import NO_RACE

_MORE_HELP = """
    Use --student in your course's folder to repeat a run of a student's graded
    work. The files and the seed come from the results, and the code runs in the
    sandbox. Without --seed, the command chooses a run that has cost points:

      tester replay test_re_election --student "Ann Ames"
    """


def register(app: typer.Typer) -> None:
    """Registers `_replay` with the options and the help of the students' command, in addition to its own."""
    *own, _ = inspect.signature(_replay, eval_str=True).parameters.values()
    common = inspect.signature(command.replay, eval_str=True).parameters.values()

    def with_all_options(**options: Any) -> None:
        _replay(**options)

    with_all_options.__signature__ = inspect.Signature([*common, *own])  # type: ignore[attr-defined]
    with_all_options.__doc__ = f"{inspect.getdoc(command.replay)}\n\n{inspect.cleandoc(_MORE_HELP)}"
    command.register(app, with_all_options)


def _replay(
    student: Annotated[
        str | None,
        typer.Option(
            metavar="NAME",
            help="Repeat a run of the graded work of this student or team. Give a name, an ID or an email address.",
            show_default=False,
        ),
    ] = None,
    results: Annotated[
        Path | None,
        typer.Option(
            help="With --student, the folder that `tester grade` has written.",
            show_default="your course's results, or else grades",
        ),
    ] = None,
    **options: Any,
) -> None:
    if student is not None:
        options |= _graded_options(student, results, options)
    elif results is not None:
        raise UsageError("--results needs a student; name one with --student")
    command.replay(**options)


def _graded_options(student: str, results: Path | None, given: dict[str, Any]) -> dict[str, Any]:
    """Returns the options that repeat the student's graded run, and says which run that is."""
    from tester.instructor.grade.graded_work import (  # imported late: most replays do not need it
        graded_work,
        results_here,
    )

    for name in ("solution", "shrunk", "schedule"):
        if given[name] is not None:
            raise UsageError(f"--student repeats a graded run as it was; leave out --{name}")
    seed = None if given["seed"] is None else parse_seed(given["seed"])
    results = results or results_here()
    test = find_test(given["test"]).rpartition("::")[2]
    work = graded_work(results, student, test)
    run = work.run(seed)
    say(Console(stderr=True, highlight=False), work.sentence(seed, run))
    if run is None:
        return {"solution": work.folder}
    went_on = bool(earlier_rule(run.verdict))
    return {
        "solution": work.folder,
        "seed": str(run.job.seed),
        "race": given["race"] or (run.verdict is not None and run.verdict.breaks(NO_RACE)),
        "ignore_risks": given["ignore_risks"] or went_on,
        "graded_hash": "" if given["ignore_risks"] and not went_on else run.journal_hash,
    }
