"""`tester grade`: grades submissions, and writes and shows the results."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from decimal import Decimal
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import typer
from rich.console import Console

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.base.systems import demand_fork
from labrpc.errors import UsageError
from tester.base.course_parts import FILE
from tester.base.text import some
from tester.course import commands
from tester.course.commands import as_command, say, say_stopped, warn
from tester.course.grading.changed_data import watching_data
from tester.course.grading.grades_database import FILE as GRADES
from tester.course.grading.grades_database import Store
from tester.course.grading.job_plan import check_runs, jobs_of
from tester.course.grading.passed_runs import FILE as PASSED_RUNS
from tester.course.grading.passed_runs import PassedRuns
from tester.course.grading.progress import GradingProgress, say_reused
from tester.course.grading.run_jobs import needed_jobs
from tester.course.grading.scores import Scale
from tester.course.grading.worker_pool import LocalPool, Pool
from tester.course.settings import grading_options
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules, rules_of
from tester.course.settings.course_tests import check_course_tests
from tester.course.settings.instructor_table import InstructorTable
from tester.course.settings.runs_sentence import runs_sentence
from tester.course.settings.seeds import HiddenSeeds, Seeds, read_secret, read_seeds
from tester.course.submission.submission import Refusal, Submission
from tester.engine import sandboxed
from tester.engine.interrupts import STOPPED, stops_on_sigterm
from tester.engine.pool import Limits
from tester.engine.run_inputs import InputWatch
from tester.engine.worker_count import worker_count
from tester.instructor.course_folder.course_defaults import with_course_defaults
from tester.instructor.course_folder.course_secret import WORK, guard_secret, ignore_results
from tester.instructor.course_folder.stored_runs import with_stored_runs
from tester.instructor.grade.cost_of_runs import cpu_time_sentence
from tester.instructor.grade.graded_folders import note_graded_folders
from tester.instructor.grade.record_reports import record, unrecorded_runs
from tester.instructor.grade.request import GradeRequest
from tester.instructor.release.drift import drift
from tester.instructor.results.dry_run import print_submissions
from tester.instructor.results.results_folder import is_ours, make_private, open_to_its_group
from tester.instructor.results.terminal_tables import print_points
from tester.instructor.results.unrun_work import unrun_causes, unrun_lines
from tester.instructor.results.write_results import check_place, write
from tester.instructor.roster.changed_tests import record_tests
from tester.instructor.roster.changes import changes, withheld
from tester.instructor.roster.class_input import ClassInput
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.migrate import open_store, recall_shown
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.read_class import Download, read_class
from tester.instructor.roster.semester import Semester
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.standings import Points, derive, students_without_work
from tester.instructor.roster.todays_rules import CourseFile, check_course_file, record_policies, with_todays_rules
from tester.instructor.similar.similar_code import GIVES_RAFT, FlaggedPairs, flagged_pairs, similar_line
from tester.instructor.spreadsheets.safe_text import plain

_FROM_COURSE = (
    "submissions", "hidden_seed_file", "seeds", "submitted", "late_by_commit", "at_deadline", "class_list", "teams",
    "workers", "scheduler", "wall_limit", "all_runs",
)  # fmt: skip


def register(app: typer.Typer) -> None:
    app.command(
        "grade",
        epilog="Exit codes: 0 if everything was graded, 1 if a submission was refused, a grade is withheld or a run "
        "could not be completed, 2 for a usage error, 3 for an internal error of raftlab, and 130 after Ctrl-C.",
    )(with_course_defaults(as_command(GradeRequest, grade), *_FROM_COURSE, out="results", names_file="names"))


_UNFINISHED = 1
_MOST_NAMES = 8
_WITHOUT_FRESH = "; leave out --fresh this time, because it would delete the saved runs"


def grade(out: Console, err: Console, request: GradeRequest) -> int:
    """Runs `tester grade`, and returns the exit code.

    The code is 1 if a grade in the graded parts is not final, 130 if the user stopped the command, and else 0.

    Raises:
        UsageError: an argument is invalid, or names a file or a part that does not exist.
    """
    demand_fork("a grading", "use `tester check` on your own work")
    seeds = None if request.dry_run else _seeds(request)
    rules = _rules_for(err, request, seeds)
    _check_one_source_of_lateness(request)
    if seeds is None:
        return _dry_run(out, err, request, rules)
    check_runs(rules, seeds)
    _check_python(request.course)
    why_not = "" if request.scheduler else _why_not_sandboxed(err, request.allow_unsandboxed)
    check_place(request.out)
    differences = _drift(request, rules)
    warn(err, *differences)
    make_private(request.out)
    with open_to_its_group(request.out), open_store(request.out) as store, stops_on_sigterm():
        _keep_private(err, request)
        note_graded_folders(err, request)
        reminder = ""
        try:
            grading = _begin(err, store, request, rules, seeds, why_not)
            if request.fresh:
                _forget_runs(store, grading.rules, request.out)
                reminder = _WITHOUT_FRESH  # until now, only a repetition with --fresh would have done what was asked
            _mark_as_pending(err, store, grading, request.out)
            with contextlib.ExitStack() as stack:
                pool = cache(lambda: stack.enter_context(contextlib.closing(_pool(request, grading.inputs))))
                _make_missing_runs(err, store, grading, request, pool)
                has_all_reports = _record(err, store, grading, request.out, pool)
            points = _show(out, err, store, grading, request)
            _print_warnings(err, grading, points, has_drift=bool(differences))
            grading.records.save(store)
        except KeyboardInterrupt:
            say_stopped(err, f"stopped; the results are saved; to continue, run the same command again{reminder}")
            return STOPPED
        except UsageError as error:
            if reminder:
                raise UsageError(f"{error}{reminder}") from None
            raise
        if not has_all_reports:
            text = "stopped; all points are written, but some reports lack the students' code; to add it, run the same"
            say_stopped(err, f"{text} command again{reminder}")
            return STOPPED
        return _conclude(err, store, grading, points, reminder)


def _keep_private(err: Console, request: GradeRequest) -> None:
    if request.hidden_seed_file is not None:
        guard_secret(err, request.course.path, request.hidden_seed_file)
    ignore_results(err, request.out)


def _rules_for(err: Console, request: GradeRequest, seeds: Seeds | None) -> Rules:
    """Loads the rules of the parts to grade, with the requested number of runs. `seeds` is None in a dry run."""
    if request.course.path is None and Path(FILE).is_file():
        raise UsageError(
            f"this command would ignore the {FILE} in this folder; to grade by its rules, add --course {FILE}; to "
            "grade without it, run the command in another folder"
        )
    runs = request.runs
    set_by = "" if runs is None else "--runs"
    if runs is None and request.course.path is None and request.seeds is not None and request.seeds.exists():
        runs = (seeds or read_seeds(request.seeds)).most  # nothing else says how many runs, so each seed is used
        set_by = "--seeds"
    warn(err, *check_course_tests(request.course))
    rules = rules_of(request.course, parts=commands.names(request.parts), runs=runs)
    if runs is None:
        rules = with_stored_runs(rules, request.course, request.out)
    say(err, runs_sentence(rules, request.course, set_by=set_by))
    if request.all_runs:
        rules = rules.with_all_runs()
    if rules.withheld:
        raise UsageError(
            f"the students' lab lacks the secret test {rules.withheld[0].test}, so nobody would get its points; grade "
            f"with your own installation of raftlab and your own {FILE}"
        )
    warn(err, *rules.unused)
    return rules


def _check_python(course: Course) -> None:
    python = course.python_for(course.instructor.place("lab"))
    if python not in ("", this_python()):
        raise UsageError(
            f"the course's Python is {python}, but this is Python {this_python()}, on which the students' code may "
            f'fail; grade with Python {python}, or write `python = "{this_python()}"` at the top of {course.path} and '
            "update the lab"
        )


def _check_one_source_of_lateness(request: GradeRequest) -> None:
    are_given = [request.submitted is not None, request.late_by_commit, request.at_deadline]
    if are_given.count(True) > 1:
        raise UsageError(
            "--submitted, --late-by-commit and --at-deadline each say how late a submission is; use only one of them"
        )


@dataclass(frozen=True)
class _Grading:
    """A grading whose submissions and planned runs are stored.

    Attributes:
        rules: the rules of the parts that this command grades.
        whole: the rules of all parts, including parts that were graded earlier.
    """

    rules: Rules
    whole: Rules
    records: SemesterRecords
    findings: Findings
    submissions: list[Submission]
    refusals: list[Refusal]
    inputs: InputWatch
    similar: FlaggedPairs


def _begin(
    err: Console, store: Store, request: GradeRequest, rules: Rules, seeds: Seeds, why_not_sandboxed: str
) -> _Grading:
    """Reads the submissions and plans their runs. Stores both, so that the command can continue after a stop."""
    earlier = json.loads(store.fact("course", "{}"))
    rules = _as_begun(err, rules, earlier)
    semester, file, download, findings = _read(err, store, request, rules)
    records, whole = semester.records, semester.rules
    results = _work_that_counts(records, download, rules.parts)
    submissions = [result for result in results if isinstance(result, Submission)]
    refusals = [result for result in results if isinstance(result, Refusal)]
    # A student's seeds are derived from the handle, which stays the same when a list spells the name differently.
    handles = records.roster.handles()
    seeded = (replace(submission, original=handles[submission.name]) for submission in submissions)
    plan = list(jobs_of(rules, seeded, seeds, store.seeds_before))
    kind = "hidden" if isinstance(seeds, HiddenSeeds) else "public"
    inputs = InputWatch()
    with store.transaction():
        records.save(store)
        store.begin(
            results,
            plan,
            parts=rules.parts,
            suite=grading_options.suite_here(why_not_sandboxed),
            seeds=seeds.fingerprint,
            course=json.dumps(whole.as_json()),
            settings={"not_sandboxed": why_not_sandboxed, "seeds": kind},
            is_recorded=True,
        )
        file.save(store, request.course)
        record_policies(store, rules)
        if request.course.instructor.value("given_raft"):
            store.set_fact(GIVES_RAFT, "true")
        record_tests(store, rules.parts, [submission.digest for submission in submissions])
    _print_kept(err, records, rules, download, rules.changed_since(earlier))
    return _Grading(rules, whole, records, findings, submissions, refusals, inputs, flagged_pairs(store))


def _work_that_counts(records: SemesterRecords, download: Download, parts: Sequence[str]) -> list[Work]:
    """Returns the newest work of each author in `download`, under the name that the results show."""
    titles = records.roster.titles()
    work_by_content: dict[tuple[str, str], Work] = {}
    for key, hand_in in download.items():
        for work in (records.work[key][part] for part in parts):
            content = work.digest if isinstance(work, Submission) else work.reason
            work_by_content[key, content] = replace(work, original=titles.get(key, hand_in.original))
    return [*work_by_content.values()]


def _print_warnings(err: Console, grading: _Grading, points: Points, *, has_drift: bool) -> None:
    """Prints what the instructor should check before publishing the `points`."""
    records, rules = grading.records, grading.rules
    warn(err, *changes(records, points, rules.parts), *_missing(records, points, rules))
    if has_drift:
        warn(err, "the students' lab differs from the files that `tester grade` used; the differences are listed above")
    for line in unrun_lines((score, unrun_causes(score, rules.parts)) for score in points.scores.values()):
        say(err, line, "red")


def _read(
    err: Console, store: Store, request: GradeRequest, rules: Rules
) -> tuple[Semester, CourseFile, Download, Findings]:
    """Loads the semester's facts, adds this command's submissions, and reads all lists again."""
    known = CourseFile.load(store)
    if request.course.path is None and known.parts:
        path = known.find(request.out) or known.places[-1]
        raise UsageError(
            f"the results in {request.out} were graded with {path}, which this command would ignore; add --course "
            f"{path}, or name another folder with --out"
        )
    records, file = SemesterRecords.load(store), known.after(store, request.course, rules.parts)
    warn(err, *check_course_file(store, request.course, file.parts))
    whole, warnings = with_todays_rules(store, rules, request.course, file.parts)
    warn(err, *recall_shown(records, store), *warnings)
    semester = Semester(records, request.course, whole, file.parts, request.out)
    sources = ClassInput(**{field.name: getattr(request, field.name) for field in fields(ClassInput)})
    download, findings = read_class(semester, sources, rules, store.outcomes)
    warn(err, *dict.fromkeys((*semester.notes, *findings.notes)))
    _record_scales(records, request.course.instructor, rules)
    return semester, file, download, findings


def _record_scales(records: SemesterRecords, table: InstructorTable, rules: Rules) -> None:
    """Records the maximum grade (`of` in course.toml) of each part, unless it was uploaded together with others.

    The reports can then show the scaled grades before `tester gradebook` has run.
    """
    scale_by_part = {part: scale for scale in records.scales for part in scale.parts}
    for part in rules.parts:
        scale = scale_by_part.get(part, Scale((part,)))
        out_of = table.value("of", [part], "--of")
        if out_of and scale.parts == (part,) and rules.points_of(part):  # 0 points cannot be scaled
            records.set_scale(replace(scale, out_of=Decimal(str(out_of))))


def _dry_run(out: Console, err: Console, request: GradeRequest, rules: Rules) -> int:
    """Shows what would be graded. Nothing is run, and no result in --out changes."""
    check_place(request.out)
    with (
        TemporaryDirectory() as empty,
        open_store(request.out if (request.out / GRADES).exists() else Path(empty)) as store,
    ):
        rules = _as_begun(err, rules, json.loads(store.fact("course", "{}")))
        semester, _, download, findings = _read(err, store, request, rules)
        records = semester.records
        points = derive(records, semester.rules, store.outcomes, findings)
    print_submissions(out, rules.parts, records, points, download)
    distinct = {hand_in.result.digest for hand_in in download.values() if isinstance(hand_in.result, Submission)}
    say(out, cpu_time_sentence(rules, len(distinct) or 1))
    warn(err, *(f"after grading, {line}" for line in changes(records, points, rules.parts)))
    warn(err, *_missing(records, points, rules), *withheld(points, semester.rules.parts), *_drift(request, rules))
    say(err, "nothing was graded; to grade, leave out --dry-run")
    return _UNFINISHED if any(isinstance(hand_in.result, Refusal) for hand_in in download.values()) else 0


def _drift(request: GradeRequest, rules: Rules) -> list[str]:
    lab = request.course.instructor.place("lab")
    return drift(lab, request.course, rules.parts) if lab else []


def _missing(records: SemesterRecords, points: Points, rules: Rules) -> list[str]:
    titles = records.roster.titles()
    names = "; ".join(sorted(plain(titles[key]) for key in students_without_work(records, points, rules.parts)))
    return [f"no submission for {', '.join(rules.parts)}: {names}"] if names else []


def _seeds(request: GradeRequest) -> Seeds:
    if request.seeds is not None and request.hidden_seed_file is None:
        return read_seeds(request.seeds)
    if request.hidden_seed_file is not None and request.seeds is None:
        return read_secret(request.hidden_seed_file)
    raise UsageError(
        "grading needs exactly one source of seeds; give either --hidden-seed-file FILE (a secret that only you "
        "have) or --seeds FILE (public seeds, one on each line)"
    )


def _why_not_sandboxed(err: Console, allow_unsandboxed: bool) -> str:
    """Prints the state of the sandbox. Returns the protections that this machine lacks, or "" if it has them all.

    Raises:
        UsageError: a protection is missing, and `allow_unsandboxed` is False.
    """
    why_not = sandboxed.why_not_sandboxed()
    if why_not and not allow_unsandboxed:
        raise UsageError(
            f"submissions would not be sandboxed ({why_not}); grade on Linux on x86_64 or ARM, or add "
            "--allow-unsandboxed to run the students' code with your own permissions"
        )
    if why_not:
        warn(err, f"not sandboxed: {why_not}")
    else:
        say(err, f"sandbox: {grading_options.sandbox()}")
    return why_not


def _as_begun(err: Console, rules: Rules, earlier: Mapping[str, Any]) -> Rules:
    """Removes from `rules` the tests that were added after a part was first graded, and warns about them.

    Returns the reduced course. `earlier` is the course as the last grading stored it.

    A newer release of the lab may add tests. Leaving them out keeps the part's total as it was announced, and grades
    all students by the same tests. For the same reason, the cost of a risk stays as it was.

    Raises:
        UsageError: a test seems to have a new name, so that leaving it out would remove its points.
    """
    added = rules.added_since(earlier)
    for part in rules.parts:
        new_tests = [rule.test for rule in rules.of_part(part) if rule.test in added]
        if new_tests and (gone_tests := rules.gone_since(earlier, part)):
            raise UsageError(
                f"{part} was first graded with {some(gone_tests)}, but now has {some(new_tests)} instead; restore the "
                "earlier name, or grade into a new results folder with --out"
            )
    if added:
        text = f"these tests were added after their part was first graded, so they are left out: {', '.join(added)}; "
        warn(err, f"{text}to include them, grade into a new results folder with --out")
    if rules.keeps_full_cost(earlier):
        warn(
            err,
            "breaking a rule without causing a wrong result costs all of a test's points in this results folder, "
            "which an older raftlab created, but only a fifth in students' updated labs; to deduct the same in both "
            f"places, write `risk_cost = 1` or `risk_cost = 0.2` at the top of {FILE}",
        )
    return rules.as_begun(earlier)


def _print_kept(
    err: Console, records: SemesterRecords, rules: Rules, keys: Collection[str], changed: Sequence[str]
) -> None:
    """Prints which results of earlier gradings are kept.

    Args:
        keys: the roster keys of the authors who are being graded now.
        changed: the parts whose rules have changed since they were last graded.
    """
    titles = records.roster.titles()
    stored = [(key, part, work) for key, by_part in records.work.items() for part, work in by_part.items()]
    others = sorted(
        {plain(titles.get(key, old.original)) for key, part, old in stored if part in rules.parts and key not in keys}
    )
    parts = sorted({part for _, part, _ in stored} - set(rules.parts))
    if others:
        text = (
            f"earlier results are kept for: {some(others, _MOST_NAMES)} (not graded this time; --only discards their "
            "results)"
        )
        say(err, text)
    if others and changed:
        text = (
            f"the grading rules of part {', '.join(changed)} have changed, and the new rules also apply to the "
            "students who were graded earlier; "
        )
        text += "use the earlier --course and --runs, or grade everybody again"
        warn(err, text)
    if parts:
        say(err, f"earlier results are kept for part {', '.join(parts)}")


def _forget_runs(store: Store, rules: Rules, out: Path) -> None:
    store.forget_outcomes()
    with contextlib.closing(PassedRuns(out / PASSED_RUNS, store)) as passed:
        passed.forget(needed_jobs(store, rules.tests))  # or a command that continues this one would reuse them


def _mark_as_pending(err: Console, store: Store, grading: _Grading, out: Path) -> None:
    """Rewrites an earlier grading's files before the runs begin, so that a stop leaves no outdated total as final."""
    if is_ours(out) and needed_jobs(store, grading.rules.tests):
        _write(err, store, grading, out)


def _make_missing_runs(
    err: Console, store: Store, grading: _Grading, request: GradeRequest, pool: Callable[[], Pool]
) -> None:
    """Makes the missing runs. `pool` is called only if there are any, because it may have to reach a cluster."""
    rules = grading.rules
    missing, count = needed_jobs(store, rules.tests), store.count()
    if len(missing) < count:
        needless = ", or not needed" if len(missing) < len(store.missing()) else ""
        say(err, f"{count - len(missing)} of {count} runs are already done{needless}")
    if not missing:
        return
    with contextlib.closing(PassedRuns(request.out / PASSED_RUNS, store)) as passed:
        say_reused(err, passed.reuse(missing, wall_limit_s=request.wall_limit), count)
        if missing := needed_jobs(store, rules.tests):
            names = _names_by_digest(grading.submissions)
            workers = pool()
            with watching_data(err, grading.inputs, store, passed):
                GradingProgress(err, names, missing).do(store, missing, workers, rules, passed)


def _record(err: Console, store: Store, grading: _Grading, out: Path, pool: Callable[[], Pool]) -> bool:
    """Writes the results, and then adds the code to the stored reports. Returns False if Ctrl-C ended the latter."""
    runs = unrecorded_runs(store, derive(grading.records, grading.whole, store.outcomes).scores.values())
    if not runs:
        return True
    _write(err, store, grading, out)
    count = "1 failing run" if len(runs) == 1 else f"{len(runs)} failing runs"
    try:
        say(err, f"the points are written; repeating {count} to show the students' code in their reports")
        record(err, store, runs, pool())
    except KeyboardInterrupt:
        return False
    return True


def _names_by_digest(submissions: Iterable[Submission]) -> dict[str, list[str]]:
    names: dict[str, list[str]] = {}
    for submission in submissions:
        names.setdefault(submission.digest, []).append(plain(submission.original or submission.name))
    return names


def _pool(request: GradeRequest, inputs: InputWatch) -> Pool:
    limits = Limits(wall_s=request.wall_limit)
    if request.scheduler is None:
        return LocalPool(request.workers or worker_count(), request.out / WORK, limits=limits, inputs=inputs)
    from tester.instructor.grade.dask_pool import DaskPool

    return DaskPool(request.scheduler, allow_unsandboxed=request.allow_unsandboxed, limits=limits, inputs=inputs)


# ------------------------------------------------------------------ results


def _show(out: Console, err: Console, store: Store, grading: _Grading, request: GradeRequest) -> Points:
    points = _write(err, store, grading, request.out)
    if request.as_json:
        content = json.loads((request.out / "class.json").read_text(encoding="utf-8"))
        out.print(json.dumps(content), soft_wrap=True, markup=False, emoji=False)
    else:
        print_points(out, grading.whole, list(points.scores.values()))
    say(err, f"class page: {request.out / 'index.html'}")
    warn(err, *filter(None, [similar_line(grading.similar, request.out, commands.names(request.parts))]))
    return points


def _write(err: Console, store: Store, grading: _Grading, out: Path) -> Points:
    on_kept = partial(_warn_of_edit, err)
    return write(store, grading.whole, out, on_kept, similar=grading.similar, findings=grading.findings)


def _warn_of_edit(err: Console, file: Path, copy: Path) -> None:
    text = f"{file} was changed by hand, and has been regenerated without those changes"
    warn(err, f"{text}; your version is saved as {copy}")


def _conclude(err: Console, store: Store, grading: _Grading, points: Points, reminder: str) -> int:
    for line in withheld(points, grading.whole.parts):
        say(err, line, "red")
    for refusal in grading.refusals:
        say(err, f"refused: {plain(refusal.original or refusal.name)}: {refusal.reason}", "red")
    lost = len(needed_jobs(store, grading.whole.tests))
    if lost:
        text = (
            f"{lost} runs could not be completed in two attempts, through no fault of the submissions; run the same "
            f"command again to repeat those runs{reminder}"
        )
        say(err, text, "red")
    is_withheld = bool(withheld(points, grading.rules.parts))
    return _UNFINISHED if grading.refusals or lost or is_withheld else 0
