"""Writes the workflow with which GitHub Classroom grades each push in a student's repository.

    push --> tester check --github --> GitHub Classroom's reporter --> points beside the commit, and in Classroom

It uses public seeds: students can read and change all that runs in their repositories.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.grade.course_rules import FILE, load_course
from tester.update.marker import MARKER, marker_in

__all__ = ["WORKFLOW", "write_workflow"]

WORKFLOW = Path(".github", "workflows", "classroom.yml")
"""Where Classroom looks for it."""

_SET_UP_MINUTES = 5

_TEXT = """\
# Grades each push as `tester check` does. GitHub Classroom finds the points by the names of the workflow and the job.
name: Autograding Tests
"on": [push, repository_dispatch, workflow_dispatch]
permissions:
  checks: write
  actions: read
  contents: read
concurrency:
  group: grading-${{{{ github.ref }}}}
  cancel-in-progress: true
jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    timeout-minutes: {job_minutes}
    if: github.actor != 'github-classroom[bot]'
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
          cache: pip
          cache-dependency-path: constraints.txt
      - name: Install the lab
        run: python -m pip install -c constraints.txt -e .
      - name: Grade
        id: lab
        # There are points to report also if some are lost (1) or the time is over (124).
        run: |
          code=0
          timeout --foreground {minutes}m python -m tester check --github{options} || code=$?
          case $code in 0 | 1 | 124) ;; *) exit "$code" ;; esac
      - name: Report the points
        uses: classroom-resources/autograding-grading-reporter@v1
        env:
          LAB_RESULTS: ${{{{ steps.lab.outputs.result }}}}
        with:
          runners: lab
"""


def write_workflow(tree: Path, *, parts: Sequence[str], runs: int, minutes: int, force: bool) -> Path:
    """Writes the workflow into the students' tree `tree`; returns its path.

    Raises:
        UsageError: `tree` is no students' tree of this version, it has another workflow, or there is no such part.
    """
    if marker_in(tree) is None:
        raise UsageError(f"{tree} is no students' tree: it has no {MARKER}; make one with tester release")
    if not (tree / "tester" / "grade" / "github_report.py").is_file():
        raise UsageError(f"the lab in {tree} is too old to report points to GitHub; run tester update {tree} first")
    course = load_course(tree / FILE if (tree / FILE).exists() else None, parts=parts)
    options = f" --parts {','.join(course.parts)} --runs {runs}" if parts else f" --runs {runs}"
    text = _TEXT.format(options=options, minutes=minutes, job_minutes=minutes + _SET_UP_MINUTES).encode()
    path = tree / WORKFLOW
    try:
        if path.exists() and not force and path.read_bytes() != text:
            raise UsageError(f"{path} exists, with other content; replace it with --force")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text)
    except OSError as error:
        raise UsageError(f"{path} cannot be written: {error.strerror or error}") from None
    return path
