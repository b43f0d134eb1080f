"""The data types of a grading: jobs and their outcomes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import msgspec

from tester.base.course_parts import active_course
from tester.clusters.run import Options, Plan
from tester.engine.result import Result
from tester.engine.risks import earlier_rule
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status


@dataclass(frozen=True, order=True)
class Job:
    """One run to make: a graded test on a submission, under a seed.

    Attributes:
        digest: identifies the submission.
        part, test: for example `2A`, `test_re_election`.
        run: the run's number among those of its test, from 0.
    """

    digest: str
    part: str
    test: str
    run: int
    seed: int

    def replay_command(self, solution: Path | None = None, *, ignores_risks: bool = False) -> str:
        """Returns the command with which a student repeats this run. The path `solution` is shown as it was given."""
        spec = RunSpec(self.test, self.seed, Options(races=active_course().races), Plan(waives_risks=ignores_risks))
        return spec.command(None, *(("--solution", str(solution)) if solution else ()))


class Task(msgspec.Struct, frozen=True):
    """A job with all that a worker needs for it.

    Attributes:
        files: the submission's files. None tells a worker to reuse the files of its previous job.
        explain: whether to return artefacts if the run fails.
        explain_risk: False if a run that has only risked harm needs none, even with `explain`.
        records: whether a failing run is repeated with recording, so that its artefacts show the code. The result of
            such a task never decides points.
        schedule: as in `Options`. Submissions are always graded under the default.
        wall_limit_s: the run's limit in seconds of real time; the pool sets it.
        may_be_unconfined: whether the run is tried outside the sandbox first, as under pytest. Only a pass counts
            there. It is set only for the user's own code.
    """

    job: Job
    files: Mapping[str, bytes] | None
    explain: bool = True
    schedule: str = Options.schedule
    wall_limit_s: float = 0.0
    may_be_unconfined: bool = False
    explain_risk: bool = True
    records: bool = False


class Outcome(Result, frozen=True):
    """The final result of a job, which is stored and scored. If the run did not pass, `verdict` gives the reason.

    Attributes:
        attempts: 2 if the first attempt failed for a reason outside the run.
    """

    job: Job
    status: Status
    attempts: int = 1

    def replay_command(self, solution: Path | None = None) -> str:
        """Returns the command that repeats the run which `verdict` is about."""
        return self.job.replay_command(solution, ignores_risks=bool(earlier_rule(self.verdict)))
