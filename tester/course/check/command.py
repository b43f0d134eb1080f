"""`tester check`: students grade their own work as the instructor will, but under public seeds."""

from __future__ import annotations

import contextlib
import functools
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated

import typer
from rich.console import Console

from labrpc.base.output_paths import DASH_HELP, STDOUT, check_no_terminal, name_of, output_path
from labrpc.base.systems import CAN_FORK
from labrpc.errors import UsageError
from labrpc.virtual.busy_threads import BusyNotes
from raftlab.labs import is_lab
from tester.base.material import material_root
from tester.base.text import some
from tester.clusters.run import reference_root
from tester.course import commands
from tester.course.check.edited_files import edited_files, edits_warning
from tester.course.check.github_report import GitHubReport
from tester.course.commands import ALL_RUNS, FRESH, PARTS, WALL_LIMIT, WORKERS, as_command, say, warn
from tester.course.rules import grading_options
from tester.course.rules.course_rules import FILE, Course, load_course
from tester.course.rules.course_tests import check_course_tests
from tester.course.rules.seeds import PublicSeeds, read_seeds
from tester.course.runs.changed_data import watching_data
from tester.course.runs.grades_database import Store
from tester.course.runs.job_plan import check_runs, jobs_of
from tester.course.runs.jobs_and_outcomes import Outcome
from tester.course.runs.lost_points import loss_lines
from tester.course.runs.passed_runs import PassedRuns, file_for
from tester.course.runs.progress import GradingProgress, say_reused
from tester.course.runs.scores import SubmissionScore, TestScore, score, shown
from tester.course.runs.worker_pool import Limits, LocalPool
from tester.course.submission.hand_in import write_hand_in
from tester.course.submission.read_submission import take_file, take_folder, uncommitted
from tester.course.submission.submission import Refusal, Submission
from tester.course.update.marker import default_runs_of
from tester.engine.interrupts import STOPPED, stops_on_sigterm
from tester.engine.run_inputs import InputWatch
from tester.engine.worker_count import worker_count
from tester.parts import PARTS as TITLES

__all__ = ["CheckRequest", "check", "register"]

_MOST_PASSES = 50_000
_UNCONFINED = (
    "once a test has passed in the sandbox, its other runs use no sandbox, as in pytest; if this is somebody else's "
    "code, press Ctrl-C and run `tester check FOLDER` from another folder, which uses the sandbox for every run"
)


@dataclass(frozen=True)
class CheckRequest:
    """Grade your own work by the rules of your course.

    This command uses the same files, rules and tests as your instructor's
    autograder, but it may use different seeds. (A seed is the number that decides
    all random events of a run. Your course may keep its seeds secret.) For each
    test, the command shows your points and how many runs passed. It also shows
    the first failure, with a command that replays it. If your course has secret
    tests, the command cannot run them, so it only says how many points they are
    worth.

    If a run passes, its result is cached. The run is repeated only after you
    change something that it depends on, such as your code. If the graded tests in
    your lab have been changed, the command says how to restore them.

    The autograder runs your code in a sandbox, which isolates the code from the
    rest of the machine. When you check your own lab, most runs take place without
    the sandbox, as they do under pytest.

    To check someone else's lab, stay outside their folder and pass the folder as
    DIR. Do not run this command inside their folder, because you would then run
    their copy of the tests and of the tester without a sandbox.

    For example, to grade part 2A and pack the graded files for uploading:

      tester check --parts 2A --hand-in hand-in.zip
    """

    folder: Annotated[
        Path,
        typer.Argument(
            metavar="DIR",
            help="The folder that contains your packages (such as raft/), or the file that you plan to submit.",
            show_default="the current folder",
        ),
    ] = Path()
    parts: Annotated[str, PARTS] = ""
    runs: Annotated[
        int | None,
        typer.Option(min=1, help="How many times to run each test.", metavar="N", show_default="as in your course"),
    ] = None
    seeds: Annotated[
        Path | None,
        typer.Option(help="Read the seeds from this file, which has one seed on each line.", show_default="1, 2, 3, …"),
    ] = None
    course: Annotated[
        Path | None,
        typer.Option(
            help="The file with the course's grading rules.",
            show_default="the lab's course.toml; without that file, a test earns points only if all its runs pass",
        ),
    ] = None
    workers: Annotated[int | None, WORKERS] = None
    wall_limit: Annotated[float, WALL_LIMIT] = 600.0
    all_runs: Annotated[bool, ALL_RUNS] = False
    github: Annotated[
        bool,
        typer.Option(
            "--github",
            help="For use in a GitHub Actions workflow: report the points to GitHub as well as printing them.",
        ),
    ] = False
    hand_in: Annotated[
        Path | None,
        typer.Option(
            metavar="ZIP",
            parser=output_path,
            help=f"Also pack the graded files into this zip file, ready for you to submit. {DASH_HELP}",
            show_default=False,
        ),
    ] = None
    sandbox_all: Annotated[
        bool, typer.Option("--sandbox-all", help="Use the sandbox for every run, as your instructor's autograder does.")
    ] = False
    fresh: Annotated[bool, FRESH] = False


def register(app: typer.Typer) -> None:
    app.command(
        "check",
        epilog="Exit codes: 0 if you earned all the points, 1 if you lost some, 2 for a usage error, 3 for an "
        "internal error of raftlab, and 130 after Ctrl-C.",
    )(as_command(CheckRequest, check))


def check(out: Console, err: Console, request: CheckRequest) -> int:
    """Grades a folder, part by part. Returns the exit code: 0 if no points are lost, else 1 (130 after Ctrl-C).

    Raises:
        UsageError: there is nothing to grade, or an argument is invalid.
    """
    folder, course_file, runs = request.folder, request.course, request.runs
    check_no_terminal(request.hand_in, "a zip")
    out = err if request.hand_in == STDOUT else out
    report = GitHubReport() if request.github else None
    if not (folder.is_dir() or folder.is_file()):
        raise UsageError(f"there is no folder or file {folder}")
    if course_file is None and (reference_root() / FILE).exists():
        course_file = reference_root() / FILE
    known = None if request.seeds is None else read_seeds(request.seeds)
    if runs is None and course_file is None and known is not None:
        runs = known.most
    course, edited = _load(err, course_file, commands.names(request.parts), runs)
    course = course.with_all_runs() if request.all_runs else course
    zip_file = None if request.hand_in == STDOUT else request.hand_in
    if folder.is_file():
        submission = take_file(folder, course.parts)
    else:
        submission = take_folder(folder, parts=course.parts, without=zip_file or Path(folder, "hand-in.zip"))
    if isinstance(submission, Refusal):
        raise UsageError(f"{folder} would be refused as a submission: {submission.reason}")
    folder = _replayed_from(err, folder, submission)
    source = known or PublicSeeds(range(1, max(rule.runs for rule in course.tests) + 1))
    check_runs(course, source)
    packed = request.hand_in and write_hand_in(submission, request.hand_in)
    workers = request.workers or worker_count()
    why_not = grading_options.why_not_sandboxed()
    if why_not:
        warn(err, f"your code runs without the sandbox that your instructor uses: {why_not}")
    warn(err, *(f"note: {note}" for note in submission.notes))
    is_own_code = CAN_FORK and _solution(request.folder) is None and not (request.github or request.sandbox_all)
    with TemporaryDirectory(prefix="raftlab-check-") as temporary, Store(Path(temporary)) as store, stops_on_sigterm():
        inputs = InputWatch()
        suite = grading_options.suite_here(why_not)
        plan = jobs_of(course, [submission], source)
        store.begin([submission], plan, parts=course.parts, suite=suite, seeds=source.fingerprint)
        passed = PassedRuns(None if request.github else file_for(request.folder), store, most=_MOST_PASSES)
        if request.fresh:
            passed.forget(store.missing())
        else:
            reused = passed.reuse(store.missing(), wall_limit_s=request.wall_limit, may_be_unconfined=is_own_code)
            say_reused(err, reused, store.count())
        missing = store.missing()
        if is_own_code and any(job.run for job in missing):
            warn(err, _UNCONFINED)
        progress = GradingProgress(err, {submission.digest: [submission.name]}, missing)
        is_stopped = False
        pool = LocalPool(workers, Path(temporary) / "work", limits=Limits(wall_s=request.wall_limit), inputs=inputs)
        pool.listen_for_busy_threads(BusyNotes(functools.partial(warn, err)))
        with pool, contextlib.closing(passed), watching_data(err, inputs, store, passed):
            # A workflow has a time limit, so there the first part must not use up the time of the others.
            for parts in [course.parts] if request.github else [(part,) for part in course.parts]:
                try:
                    jobs = [job for job in missing if job.part in parts]
                    progress.do(store, jobs, pool, course, passed, is_own_code=is_own_code)
                except KeyboardInterrupt:
                    is_stopped = True
                found = score(submission, store.outcomes(submission.digest), course)
                if request.github and is_stopped:
                    found = found.settled()
                for part in parts:
                    _show_part(out, found, part, folder)
                    _show_secret(out, course, part)
                if is_stopped:
                    say(err, found.shortfall or "stopped")
                    break
    for line in loss_lines(found):
        say(out, line)
    for sentence, command in found.warnings(_solution(folder)):
        say(out, sentence, "yellow")
        if command:
            say(out, f"      {command}", "bold")
    if edited:
        say(
            out,
            "your real points may differ, because your instructor grades with the original version of "
            f"{some(edited)}; the first lines of this output say how to restore your lab",
            "bold yellow",
        )
    if request.hand_in and packed:
        is_complete = not is_stopped and not any(test.unresolved for test in found.tests)
        advice = _hand_in_advice(is_complete=is_complete, is_edited=bool(edited))
        say(out, f"{name_of(request.hand_in)} has the {packed} files {advice}", "bold")
    elif paths := uncommitted(request.folder, submission, course.parts):
        warn(err, f"not committed: {some(paths)}; a course that collects repositories grades only what you push")
    if report is not None:
        report.write(found, course.secret_points(course.parts))
    if is_stopped:
        return STOPPED
    return 0 if all(test.is_success for test in found.tests) else 1


def _load(err: Console, file: Path | None, parts: list[str], runs: int | None) -> tuple[Course, list[str]]:
    """Loads the course's rules and tests. Also returns the lab's files that differ from the release, with a warning."""
    try:
        warn(err, *check_course_tests(file))
        lab = file.parent if file is not None and is_lab(file.parent) else material_root()
        course = load_course(file, parts=parts, runs=runs, default_runs=default_runs_of(lab))
    except UsageError:  # an edit may be the cause
        warn(err, *edits_warning(material_root(), edited_files(material_root(), parts, file)))
        raise
    edited = edited_files(material_root(), course.parts, file)
    warn(err, *edits_warning(material_root(), edited))
    return course, edited


def _hand_in_advice(*, is_complete: bool, is_edited: bool) -> str:
    if is_edited:
        return (
            "of your solution, but your lab's tests or rules were changed; before you submit it, undo those changes "
            "with `tester restore` and run this command again"
        )
    if not is_complete:
        return "of your solution, but the check is incomplete; before you submit it, run this command again"
    return "that were graded; submit it"


def _show_part(out: Console, found: SubmissionScore, name: str, folder: Path) -> None:
    part = next(scored for scored in found.parts if scored.part == name)
    title = f"part {part.part}, {TITLES[part.part]}: {shown(part.points)} of {shown(part.of)} points"
    if pending := sum((test.of for test in part.unresolved), Decimal(0)):
        title += f" so far; {shown(pending)} points are not decided yet"
    elif any(test.is_settled for test in part.tests):
        title += " (provisional)"
    say(out, title, "bold")
    if all(test.absent for test in part.tests):
        say(out, f"  {part.tests[0].sentence}", "red")
        return
    firsts = [_first(test) for test in part.tests if test.counted or not test.never_starts]
    verdicts = {str(first.verdict) for first in firsts if first is not None}
    fail_alike = len(part.tests) > 1 and None not in firsts and len(verdicts) == 1
    if fail_alike and not part.points and not any(test.account for test in part.tests):  # it may be unwritten
        say(out, f"  every test fails in the same way: {verdicts.pop()}", "red")
        return
    for test in part.tests:
        _show(out, test, folder)


def _show_secret(out: Console, course: Course, part: str) -> None:
    secret = [rule for rule in course.withheld if rule.part == part]
    if secret:
        tests = "1 secret test counts" if len(secret) == 1 else f"{len(secret)} secret tests count"
        points = shown(course.secret_points([part]))
        say(out, f"  {tests} too, for {points} more points; only your instructor can run secret tests", "yellow")


def _replayed_from(err: Console, folder: Path, submission: Submission) -> Path:
    """Returns the folder for replay commands: the one with the graded packages, or else the lab's, with a warning."""
    place = folder / submission.found_in
    if place.is_dir():
        for root in (place, *sorted(place.iterdir())):
            if any((root / path).is_file() for path in submission.files):
                return root
    warn(
        err,
        f"the replay commands below run the code in {reference_root()}; before you use one, copy the files of {place} "
        "into that lab's packages",
    )
    return reference_root()


def _solution(folder: Path) -> Path | None:
    """Returns the --solution path for a replay command, or None if `folder` is the default."""
    return None if folder.resolve() == reference_root().resolve() else folder


def _first(test: TestScore) -> Outcome | None:
    return next(iter((*test.failed, *test.broken)), None)


def _show(out: Console, test: TestScore, folder: Path) -> None:
    rule = test.rule
    passed = test.sentence if test.lost or test.absent else f"{len(test.passed)} of {rule.runs} runs passed"
    points = "" if test.points is None else f", {shown(test.points)} of {shown(test.of)} points"
    style = "green" if test.passed and not (test.failed or test.unresolved) else "red"
    say(out, f"  {rule.test}: {passed}{points}", style)
    if test.account:
        say(out, f"      {test.account}")
    first = _first(test)
    if first is not None:
        say(out, f"      {first.verdict}")
        command = first.replay_command(_solution(folder))
        say(out, f"      {command}", "bold")
        if cost := test.cost_of(first):
            say(out, f"      {cost}")
