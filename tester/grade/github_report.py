"""Reports points in a step of GitHub Actions, for `tester check --github`.

score --> $GITHUB_OUTPUT        `result`: JSON in base64, which GitHub Classroom's grading reporter reads
      --> $GITHUB_STEP_SUMMARY  a table on the page of the workflow's run
"""

from __future__ import annotations

import base64
import json
import os
import re
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from labrpc.virtual.untrusted_child import harmless
from tester.grade.scores import SubmissionScore, TestScore, shown
from tester.grade.worker import replay_command

__all__ = ["GitHubReport"]

_MOST_VERDICT = 400
"""Bytes of a verdict. The results of all tests travel in one environment variable, which holds 128 kB."""


class GitHubReport:
    """The files in which GitHub expects the results of the current step.

    Raises:
        UsageError: this is no step of a workflow.
    """

    def __init__(self) -> None:
        try:
            self._output, self._summary = Path(os.environ["GITHUB_OUTPUT"]), Path(os.environ["GITHUB_STEP_SUMMARY"])
        except KeyError as missing:
            raise UsageError(
                f"--github is for a step of GitHub Actions, which sets {missing.args[0]}; leave it out here"
            ) from None

    def write(self, score: SubmissionScore) -> None:
        """Adds `score` to both files. Pending points count as none."""
        tests = [_result(test) for test in score.tests]
        status = "pass" if all(test["status"] == "pass" for test in tests) else "fail"
        result = {"version": 1, "status": status, "max_score": float(score.of), "tests": tests}
        with self._output.open("a", encoding="utf-8") as file:
            print(f"result={base64.b64encode(json.dumps(result, ensure_ascii=False).encode()).decode()}", file=file)
        with self._summary.open("a", encoding="utf-8") as file:
            print(
                f"## {shown(score.total)} of {shown(score.of)} points{'' if score.is_final else ' so far'}", file=file
            )
            print("", "| test | points | result |", "|---|--:|---|", *map(_row, score.tests), sep="\n", file=file)


def _result(test: TestScore) -> dict[str, Any]:
    return {
        "name": f"{test.rule.part} {test.rule.test}",
        "status": "error" if test.points is None else "pass" if test.points == test.of else "fail",
        "score": float(test.points or 0),
        "message": _message(test),
        "line_no": 0,
    }


def _message(test: TestScore) -> str:
    if not test.failed:
        return test.sentence
    first = test.failed[0]
    verdict = harmless(first.verdict, len(first.verdict)).encode()
    cut = verdict[:_MOST_VERDICT].decode("utf-8", "ignore") + ("…" if len(verdict) > _MOST_VERDICT else "")
    return f"{cut}; {replay_command(test.rule.test, first.job.seed)}"


def _row(test: TestScore) -> str:
    points = "pending" if test.points is None else f"{shown(test.points)} of {shown(test.of)}"
    text = re.sub(r"[\\`*_\[\]<>|&~$@#:]", r"\\\g<0>", _message(test))
    return f"| {test.rule.part} `{test.rule.test}` | {points} | {text} |"
