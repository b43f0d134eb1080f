"""Grades one submission on Gradescope: python -m tester.instructor.autograders.gradescope_run /autograder

    submission/, submission_metadata.json --> tester grade, in a process with a time limit --> results/results.json

Nobody can continue this grading, so no points stay pending: each test is scored by the runs that finished, and such
points are provisional. If the autograder itself fails, results.json reports that failure. Gradescope shows this
program's printed output only to the instructor.
"""

from __future__ import annotations

import hmac
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from labrpc.base.folder_walk import walk
from labrpc.errors import HarnessError
from labrpc.storage.files import replacing
from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import load_course
from tester.course.settings.course_rules import Rules, rules_of
from tester.engine.interrupts import STOPPED
from tester.engine.worker_count import worker_count
from tester.instructor.platforms.gradescope import DEFAULT_BYTES, days_late, users_in
from tester.instructor.results.results_json import as_bytes, fault_json
from tester.instructor.results.write_results import write

NAME = "submission"
"""The name under which every submission is graded. Gradescope itself keeps track of who handed it in."""

RESERVE_S = 60.0
"""The part of Gradescope's time limit that is kept free for starting, stopping and writing the results."""
_STOPPING_S = 30.0
_GRADED = (0, 1)
_NOT_COPIED = {".git"}
_FOR_FINAL_POINTS = (
    'for the final points, choose "Export Submissions" on Gradescope and run `tester grade` on the export; see '
    "docs/teaching/gradescope.md"
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Grades the submission below the given folder, and writes results.json. Returns 1 if the autograder failed."""
    root = Path((sys.argv[1:] if arguments is None else arguments)[0]).absolute()
    try:
        results = run(root)
    except BaseException as error:
        traceback.print_exc()
        what = str(error) if isinstance(error, HarnessError) else f"{type(error).__name__} in the autograder"
        _replace(root / "results" / "results.json", fault_json(what))
        return 1
    _replace(root / "results" / "results.json", results)
    return 0


def run(root: Path) -> dict[str, Any]:
    """Grades the submission below `root`; returns the content of results.json.

    Raises:
        HarnessError: the grading failed.
    """
    source = root / "source"
    settings = json.loads((source / "settings.json").read_text(encoding="utf-8"))
    rules = rules_of(load_course(source / "course.toml"), parts=settings["parts"], runs=settings["runs"])
    late = days_late(root / "submission_metadata.json", rules.timezone)
    with tempfile.TemporaryDirectory(prefix="raftlab-grade-") as temporary:
        work = Path(temporary)
        _copy(root / "submission", work / "submissions" / NAME)
        (work / "submitted.csv").write_text(f"name,days_late\n{NAME},{late:.6f}\n", encoding="utf-8")
        secret = _secret_of_students(source / "secret", root / "submission_metadata.json", work)
        workers = worker_count(assumed_bytes=DEFAULT_BYTES)  # a later --workers in the options overrides it
        command = [
            *(sys.executable, *settings["grade"], str(work / "submissions")),
            *("--course", str(source / "course.toml")),
            *("--hidden-seed-file", str(secret)),
            *("--workers", str(workers)),
            *("--submitted", str(work / "submitted.csv")),
            *("--out", str(work / "out")),
            *settings["options"],
        ]
        code = _run_with_timeout(command, settings["minutes"] * 60 - RESERVE_S, source)
        print(f"tester grade: exit code {code}")
        if code not in (*_GRADED, STOPPED):
            raise HarnessError(f"tester grade ended with exit code {code}")
        if code != 0:
            _score_finished_runs(work / "out", rules)
        results: dict[str, Any] = json.loads((work / "out" / "results-json" / f"{NAME}.json").read_bytes())
        return results


def _secret_of_students(secret: Path, metadata: Path, work: Path) -> Path:
    """Writes a secret for hidden seeds that is specific to the submitting students. Returns the path of its file.

    Seeds are made from the secret and the submission's name. All submissions have the same name here, so with the
    course's `secret` alone they would all get the same seeds. If `metadata` names no students, returns `secret`.
    """
    users = users_in(metadata)
    if users is None:
        print("Gradescope does not say who made this submission, so the seeds come from the course's secret alone")
        return secret
    (work / "secret").write_text(hmac.digest(secret.read_bytes(), " ".join(users).encode(), "sha256").hex(), "ascii")
    return work / "secret"


def _run_with_timeout(command: Sequence[str], limit_s: float, folder: Path) -> int:
    """Runs `command` in `folder` and returns its exit code, or `STOPPED` if the time limit cut it short.

    After `limit_s` seconds the process gets SIGTERM, and then SIGKILL if it does not end.
    """
    with subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            return process.wait(limit_s)
        except subprocess.TimeoutExpired:
            print(f"stopped after {limit_s:.0f} s", flush=True)
            process.send_signal(signal.SIGTERM)
        try:
            code = process.wait(_STOPPING_S)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            return STOPPED
        return code if code in _GRADED else STOPPED


def _score_finished_runs(out: Path, rules: Rules) -> None:
    with Store(out) as store:
        if not store.submissions() and not store.refusals():
            raise HarnessError("the time limit was reached before anything was graded")
        points = write(store, rules, out, settle=True)
    for score in points.scores.values():
        if score.shortfall:
            print(score.shortfall, _FOR_FINAL_POINTS, sep="\n")


def _copy(folder: Path, to: Path) -> None:
    """Copies files, folders and symbolic links unchanged. Skips .git and special files."""
    to.mkdir(parents=True)
    for here, folders, files in walk(folder):
        folders[:] = sorted(name for name in folders if name not in _NOT_COPIED)
        for name in [*folders, *sorted(files)]:
            path = here / name
            target = to / path.relative_to(folder)
            if path.is_symlink():
                target.symlink_to(os.readlink(path))
            elif path.is_dir():
                target.mkdir()
            elif path.is_file():
                shutil.copyfile(path, target)


def _replace(path: Path, results: dict[str, Any]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with replacing(path) as new:
        new.write_bytes(as_bytes(results))


if __name__ == "__main__":
    sys.exit(main())
