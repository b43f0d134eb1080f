"""Builds `result.json`, from which Classroom 50 reads a submission's points. Its schema is classroom50/result/v1.

The schema allows only whole numbers. Points are rounded down, but a full score is still reported as a full score.
"""

from __future__ import annotations

import datetime
import math
from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from labrpc.errors import UsageError
from tester.course.grading.scores import SubmissionScore

_VARIABLES = {
    "classroom": "CLASSROOM",
    "assignment": "ASSIGNMENT",
    "assignment_type": "ASSIGNMENT_TYPE",
    "owner": "USERNAME",
    "submission": "SUBMISSION_TAG",
    "commit": "COMMIT_URL",
    "release": "RELEASE_URL",
    "review": "REVIEW_URL",
}
"""Maps each field of result.json to the environment variable that holds its value. Classroom 50's runner sets them."""


def submission_in(environment: Mapping[str, str]) -> dict[str, str] | None:
    """Returns the fields that identify the graded submission, or None when not run by Classroom 50's runner.

    Raises:
        UsageError: one of the runner's variables is missing.
    """
    if not (environment.get("CLASSROOM") and environment.get("SUBMISSION_TAG")):
        return None
    if missing := [name for name in _VARIABLES.values() if not environment.get(name)]:
        raise UsageError(
            f"Classroom 50's runner has not set {', '.join(missing)}; update the runner with: gh teacher init"
        )
    return {field: environment[name] for field, name in _VARIABLES.items()}


def result_of(score: SubmissionScore, submission: Mapping[str, str]) -> dict[str, Any]:
    """Returns the content of result.json. Pending points count as zero."""
    tests = [
        {
            "test-name": f"{test.rule.part} {test.rule.test}",
            "passed": test.has_full_points,
            **_whole(test.points or Decimal(0), test.of),
        }
        for test in score.tests
    ]
    now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")  # the runner puts the commit's date here
    total = _whole(score.total, score.of)
    return {"schema": "classroom50/result/v1", **submission, "datetime": now, **total, "tests": tests}


def _whole(points: Decimal, of: Decimal) -> dict[str, int]:
    return {"score": math.ceil(of) if points == of else math.floor(points), "max-score": math.ceil(of)}
