"""The data types of a grading: submissions, jobs and their outcomes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

import msgspec

from tester.base.course_parts import course_races
from tester.clusters.run import Options
from tester.course.rules.arrival import Arrival
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status

__all__ = ["Job", "Outcome", "Refusal", "Status", "Submission", "Task"]


@dataclass(frozen=True)
class Submission:
    """One student's work: the files that are graded.

    Attributes:
        name: the name of its folder, archive or repository; a valid folder name. In a `Store`, its author's key.
        digest: SHA-256 of `files` in hex; identical submissions have the same digest.
        files: relative path with / (`raft/raft.py`) -> content, for the files that students write. Those that
            were added from the skeleton are below `given_files.GIVEN`.
        left_out: paths in the submission that are not graded.
        notes: remarks for the student (`hand-in.zip is an archive and was not opened`).
        days_late: 0 if it was handed in on time. Where `arrival` has a time, it is derived and not stored.
        original: the student's name, or that under which it was handed in; "" if that is `name`.
        parts: the parts that it is graded for; set once it is in a grading.
        handed_in: the file or folder in the download of a course system; "" if it was in none.
    """

    name: str
    digest: str
    files: Mapping[str, bytes]
    left_out: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    days_late: float = 0.0
    original: str = ""
    parts: tuple[str, ...] = ()
    handed_in: str = ""
    arrival: Arrival = field(default_factory=Arrival)


@dataclass(frozen=True)
class Refusal:
    """A submission that cannot be graded, and the reason.

    Attributes:
        name, original, parts, handed_in, days_late, arrival: as in `Submission`. A repair takes over the last three.
        content: a hash of what was refused, by which the same upload is recognised later; "" if it is unknown.
    """

    name: str
    reason: str
    original: str = ""
    parts: tuple[str, ...] = ()
    handed_in: str = ""
    content: str = field(default="", compare=False)
    days_late: float = 0.0
    arrival: Arrival = field(default_factory=Arrival)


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

    def replay_command(self, solution: Path | None = None) -> str:
        """What a student runs to repeat it. The solution's path stays as the student gave it."""
        spec = RunSpec(self.test, self.seed, Options(races=course_races()))
        return spec.command(None, *(("--solution", str(solution)) if solution else ()))


class Task(msgspec.Struct, frozen=True):
    """A job with all that a worker needs for it.

    Attributes:
        files: the submission's files. In a message, None means the same as for the previous job.
        explain: whether to return artefacts if the run fails.
        schedule: as in `Options`. Submissions are always graded under the default.
        wall_limit_s: the most seconds of real time for the run; the pool sets it.
    """

    job: Job
    files: Mapping[str, bytes] | None
    explain: bool = True
    schedule: str = Options.schedule
    wall_limit_s: float = 0.0


class Outcome(Result, frozen=True):
    """The result of a job as it counts. Unless it has passed, its verdict says why.

    Attributes:
        attempts: 2 if the first attempt failed for a reason outside the run.
    """

    job: Job
    status: Status
    attempts: int = 1
