"""`tester grade`: grades submissions, and writes and shows the results."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Collection, Iterable, Mapping, Sequence
from decimal import Decimal
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from rich.console import Console

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.grade import commands, grading_options
from tester.course.grade.commands import say, warn
from tester.course.grade.course_rules import FILE, Course, load_course
from tester.course.grade.days_late import shown_days
from tester.course.grade.grades_database import FILE as GRADES
from tester.course.grade.grades_database import Store
from tester.course.grade.job_plan import check_runs, jobs_of
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.progress import announce, do_with_progress
from tester.course.grade.read_submissions import Taken
from tester.course.grade.run_jobs import needed_jobs
from tester.course.grade.scores import SubmissionScore, shown
from tester.course.grade.seeds import HiddenSeeds, Seeds, read_secret, read_seeds
from tester.course.grade.worker_pool import Limits, LocalPool, Pool
from tester.engine.interrupts import STOPPED, stops_on_sigterm
from tester.engine.waiting.run_times import RUN_TIMES, RunTimes
from tester.engine.worker_count import worker_count
from tester.instructor.grading.exceptions_list import exceptions_beside, version_of
from tester.instructor.grading.grade_request import GradeRequest
from tester.instructor.grading.read_class import in_canvas, read_class
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.similar_code import similar_line
from tester.instructor.grading.terminal_tables import points_table, submissions_table
from tester.instructor.grading.write_results import check_place, scores_of, write

__all__ = ["grade"]

_UNFINISHED = 1
_WORK = ".raftlab-work"
"""The workers' folder below --out. It is removed at the end, so its name must not be one that others use."""
_MOST_NAMES = 8


def grade(out: Console, err: Console, request: GradeRequest) -> int:
    """Grades; returns the exit code: 0, or 1 if a submission was refused, a run is unresolved, or a student uncertain.

    Raises:
        UsageError: an argument is invalid, or something that it names does not exist.
    """
    seeds = None if request.dry_run else _seeds(err, request)
    runs = request.runs
    if runs is None and request.course is None and seeds is not None:
        runs = seeds.most
    course = load_course(request.course, parts=commands.names(request.parts), runs=runs)
    course = course.with_all_runs() if request.all_runs else course
    warn(err, *course.unused)
    if request.course is None and Path(FILE).is_file():
        warn(err, f"{FILE} in this folder is not used; to grade by its rules, add --course {FILE}")
    if (request.submitted is not None) + request.late_by_commit + request.at_deadline > 1:
        raise UsageError(
            "--submitted, --late-by-commit and --at-deadline each say how late a submission is; use only one of them"
        )
    if seeds is None:
        return _dry_run(out, err, request, course)
    check_runs(course, seeds)
    why_not = "" if request.scheduler else _why_not_sandboxed(err, request.allow_unsandboxed)
    check_place(request.out)
    with Store(request.out) as store, stops_on_sigterm():
        try:
            earlier = json.loads(store.fact("course", "{}"))
            course = _as_begun(err, course, earlier)
            whole = course.with_parts_of(earlier)
            taken, exceptions = read_class(err, store, request, course, whole)
            submissions = [each.result for each in taken if isinstance(each.result, Submission)]
            refusals = [each.result for each in taken if isinstance(each.result, Refusal)]
            has_namesakes = _tell_of_namesakes(err, store, taken)
            _tell_of_replaced(err, store, course, [*submissions, *refusals])
            before = _points_in_other_parts(store, Course("", ()).with_parts_of(earlier), course)
            store.begin(
                [*submissions, *refusals],
                jobs_of(course, submissions, seeds, store.seeds_before),
                parts=course.parts,
                suite=grading_options.suite_digest(),
                seeds=seeds.fingerprint,
                course=json.dumps(whole.as_json()),
                settings={"not_sandboxed": why_not, "seeds": "hidden" if isinstance(seeds, HiddenSeeds) else "public"},
                only=request.only,
            )
            if exceptions_beside(request.course) is not None:
                store.exceptions = exceptions
            store.set_fact("exceptions version", version_of(request.course) if request.course else "")
            store.add_ids({each.result.name: owner.also for each in taken for owner in each.owners if owner.also})
            _tell_of_other_parts(err, before, _points_in_other_parts(store, whole, course))
            changed = course.changed_since(earlier)
            _tell_of_earlier(err, store, course, {each.result.name for each in taken}, changed)
            _do(err, store, course, request, submissions)
        except KeyboardInterrupt:
            say(err, "stopped; the results are kept, and the same command continues from there")
            return STOPPED
        return _show(out, err, store, whole, request, refusals) or (_UNFINISHED if has_namesakes else 0)


def _dry_run(out: Console, err: Console, request: GradeRequest, course: Course) -> int:
    """Shows what would be graded. Nothing is run, and no result in --out changes."""
    check_place(request.out)
    with TemporaryDirectory() as empty, Store(request.out if (request.out / GRADES).exists() else Path(empty)) as store:
        whole = course.with_parts_of(json.loads(store.fact("course", "{}")))
        taken, exceptions = read_class(err, store, request, course, whole)
        has_namesakes = _tell_of_namesakes(err, store, taken)
        _tell_of_replaced(err, store, course, [each.result for each in taken], "would replace")
        out.print(submissions_table(course, whole, taken, store.submissions(), exceptions))
    say(err, "nothing was graded; to grade, leave out --dry-run")
    return _UNFINISHED if has_namesakes or any(isinstance(each.result, Refusal) for each in taken) else 0


def _seeds(err: Console, request: GradeRequest) -> Seeds:
    given = [each for each in (request.seeds, request.hidden_seed, request.hidden_seed_file) if each is not None]
    if len(given) != 1:
        raise UsageError(
            "choose the seeds with either --hidden-seed-file FILE (a secret that only you have) or --seeds FILE "
            "(public seeds, one on each line)"
        )
    if request.seeds is not None:
        return read_seeds(request.seeds)
    if request.hidden_seed_file is not None:
        return read_secret(request.hidden_seed_file)
    text = "everybody on this machine can see --hidden-seed (ps), and it stays in your shell's history; safer: "
    warn(err, f"{text}--hidden-seed-file FILE")
    return HiddenSeeds((request.hidden_seed or "").encode("utf-8", "surrogateescape"))


def _why_not_sandboxed(err: Console, allow_unsandboxed: bool) -> str:
    """The protections that this machine cannot provide; "" if the sandbox is complete.

    Raises:
        UsageError: the sandbox is incomplete, and that is not allowed.
    """
    why_not = grading_options.why_not_sandboxed()
    if why_not and not allow_unsandboxed:
        raise UsageError(
            f"submissions would not be sandboxed ({why_not}); grade on Linux on x86_64 or ARM, or accept with "
            "--allow-unsandboxed that they run with your user's rights"
        )
    if why_not:
        warn(err, f"not sandboxed: {why_not}")
    else:
        say(err, f"sandbox: {grading_options.sandbox()}")
    return why_not


def _as_begun(err: Console, course: Course, earlier: Mapping[str, Any]) -> Course:
    """`course` without the tests that releases have added to a part since its grading began.

    So a part's total stays what students were told, and all are graded by the same tests.
    """
    added = course.added_since(earlier)
    if added:
        text = f"left out, since this grading began before there were these tests: {', '.join(added)}; "
        warn(err, f"{text}to grade by them too, use another --out")
    return course.as_begun(earlier)


def _tell_of_namesakes(err: Console, store: Store, taken: Iterable[Taken]) -> bool:
    """Says who may get the earlier results of another student of the same name; returns whether there is somebody.

    Canvas's numbers tell, except those of groups: they are of any member.
    """
    before = [(each, owner.number) for each in store.handed_in() for owner in in_canvas(each.handed_in)]
    found = False
    for each in taken:
        numbers = [owner.number for owner in in_canvas(each.handed_in)]
        others = [its.handed_in for its, number in before if its.name == each.result.name and number not in numbers]
        if numbers and others and not each.is_certain:
            found = True
            text = (
                f"{each.handed_in} counts for the same student as {others[0]} before; if these are two students, or to "
            )
            text += "confirm that they are one, use --names with a line for each"
            say(err, plain(text), "red")
    return found


def _tell_of_replaced(
    err: Console, store: Store, course: Course, results: Iterable[Submission | Refusal], verb: str = "replaces"
) -> None:
    """Warns where a submission replaces an earlier one for the same parts: it may be an older version."""
    now = {each.name: _version(each) for each in results}
    for each in store.submissions():
        parts, before = sorted({*each.parts} & {*course.parts}), _version(each)
        after = now.get(each.name, before)
        if parts and after != before:
            text = f"{plain(each.original or each.name)}, {', '.join(parts)}: {after} {verb} {before}"
            warn(err, text)


def _version(each: Submission | Refusal) -> str:
    if isinstance(each, Refusal):
        return "a refused submission"
    return f"submission {each.digest[:8]} ({shown_days(each.days_late)} late)"


def _points_in_other_parts(store: Store, term: Course, course: Course) -> dict[tuple[str, str], Decimal]:
    """(student, part) -> points, for the parts of `term` that are not being graded. Exceptions can change them."""
    if set(term.parts) <= set(course.parts):
        return {}
    return {
        (plain(score.original), part.part): SubmissionScore((part,)).total
        for score in scores_of(store, term)[0]
        for part in score.parts
        if part.part not in course.parts
    }


def _tell_of_other_parts(
    err: Console, before: Mapping[tuple[str, str], Decimal], after: Mapping[tuple[str, str], Decimal]
) -> None:
    for (student, part), points in after.items():
        if (old := before.get((student, part), points)) != points:
            warn(err, f"{student}, {part}: now {shown(points)} points instead of {shown(old)}; upload that part again")


def _tell_of_earlier(
    err: Console, store: Store, course: Course, names: Collection[str], changed: Sequence[str]
) -> None:
    """Says which results of earlier gradings stay.

    Args:
        changed: the parts that were graded by other rules before.
    """
    there = [(each, part) for each in store.handed_in() for part in each.parts]
    others = sorted(
        {plain(each.original or each.name) for each, part in there if part in course.parts and each.name not in names}
    )
    parts = sorted({part for _, part in there} - set(course.parts))
    if others:
        text = f"earlier results are kept for: {some(others, _MOST_NAMES)} (drop them with --only)"
        say(err, text)
    if others and changed:
        text = f"{', '.join(changed)} was graded by other rules before, but the new rules now apply to all: "
        text += "use the earlier --course and --runs, or grade everybody again"
        warn(err, text)
    if parts:
        say(err, f"earlier results are kept for part {', '.join(parts)}")


def _do(err: Console, store: Store, course: Course, request: GradeRequest, submissions: Iterable[Submission]) -> None:
    missing, count = needed_jobs(store, course.tests), store.count()
    if len(missing) < count:
        needless = ", or not needed" if len(missing) < len(store.missing()) else ""
        say(err, f"{count - len(missing)} of {count} runs are already known{needless}")
    if not missing:
        return
    names: dict[str, list[str]] = {}
    for submission in submissions:
        names.setdefault(submission.digest, []).append(plain(submission.original or submission.name))
    with contextlib.closing(_pool(request)) as pool:
        times = RunTimes(RUN_TIMES, "graded" if request.scheduler is None else "graded on Dask", pool.size)
        announce(err, missing, pool.size, times)
        do_with_progress(err, store, pool, course, names, missing, times)


def _pool(request: GradeRequest) -> Pool:
    limits = Limits(wall_s=request.wall_limit)
    if request.scheduler is None:
        return LocalPool(request.workers or worker_count(), request.out / _WORK, limits=limits)
    from tester.instructor.grading.dask_pool import DaskPool

    return DaskPool(request.scheduler, allow_unsandboxed=request.allow_unsandboxed, limits=limits)


# ------------------------------------------------------------------ results


def _show(
    out: Console, err: Console, store: Store, course: Course, request: GradeRequest, refusals: Sequence[Refusal]
) -> int:
    kept: dict[Path, Path] = {}
    scores = write(store, course, request.out, kept.__setitem__)
    if request.as_json:
        said = json.loads((request.out / "class.json").read_text(encoding="utf-8"))
        out.print(json.dumps(said), soft_wrap=True, markup=False, emoji=False)
    else:
        out.print(points_table(course, scores))
    for file, copy in kept.items():
        warn(err, f"{file} was changed by hand, and is written anew without these changes; your version is {copy}")
    warn(err, *filter(None, [similar_line(store, commands.names(request.parts))]))
    for refusal in refusals:
        say(err, f"refused: {plain(refusal.original or refusal.name)}: {refusal.reason}", "red")
    lost = len(needed_jobs(store, course.tests))
    if lost:
        text = (
            f"{lost} runs failed twice through no fault of the submissions; run the same command again to repeat them"
        )
        say(err, text, "red")
    return _UNFINISHED if refusals or lost else 0
