"""What does a class of ten times the size cost? `python -m benchmarks.large_class` prints CPU times and their factors.

A semester has 14 parts with two tests each. Every second part is done in pairs, a third of the work is late, and every
tenth student has an exception in each part. Archives, runs and pages are stand-ins.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

from tester.instructor.grade import command as grade
from tester.instructor.roster.migrate import open_grading
from tester.instructor.roster.semester_records import SemesterRecords, stored_course
from tester.instructor.roster.standings import Points, derive
from tester.parts import PARTS
from tests.harness.tester.instructor.roster.course_systems import Assignment, Canvas, Person, Sent, table, time_of
from tests.harness.tester.instructor.roster.plain_term import DAY
from tests.harness.tester.instructor.roster.quick_commands import FULL, PARTIAL, QuickCourse, stand_ins

SIZES = 100, 1000
GRADED = [*PARTS][:14]
SYSTEM = Canvas()
REPETITIONS = 3


def assignment(number: int, size: int) -> Assignment:
    people = {it: Person(it, f"First{it}", f"Last{it}") for it in range(size)}
    teams = {it: f"team-{(it + number // 2) % size // 2}" for it in people if number % 2}
    due = number * 7 * DAY
    sent = (
        Sent(teams.get(it, it), it, number * size + it, FULL if it % 4 else PARTIAL, due + (it % 3 - 1) * DAY)
        for it in people
    )
    return Assignment(GRADED[number], due, people, teams, {it.author: it for it in sent})


def grade_part(course: QuickCourse, of: Assignment) -> None:
    files = [SYSTEM.file(of, each) for each in of.sent.values()]
    course.grade(of.part, files, submitted=SYSTEM.late_list(of, "export", ()), teams=of.teams and SYSTEM.team_list(of))


def a_term(folder: Path, size: int) -> dict[str, Callable[[], object]]:
    """Grades a semester. Returns what is to be measured on it."""
    course, parts = QuickCourse(folder), [assignment(number, size) for number in range(len(GRADED))]
    dates = "".join(f"[part.{it.part}]\ndue = {time_of(it.due).isoformat()}\n" for it in parts)
    course.write("course.toml", f'runs = 1\ntimezone = "UTC"\n[late]\npercent_per_day = 10\nslip_days = 3\n{dates}')
    no_points = Points(standings={part: {} for part in GRADED})
    with mock.patch.object(grade, "_show", return_value=no_points):  # the results are needed only at the end
        for each in parts:
            grade_part(course, each)
    lines = [(of.teams.get(it, it), of.part, 1, -5, "copied") for of in parts for it in range(0, size, 10)]
    course.write("exceptions.csv", table("name,part,extension,adjustment,reason", lines))

    def derive_all() -> None:
        with open_grading(folder / "grades") as store:
            assert len(derive(SemesterRecords.load(store), stored_course(store), store.outcomes).scores) == size

    return {
        "tester grade, the last part": lambda: grade_part(course, parts[-1]),
        "tester gradebook": lambda: course.upload(GRADED[-1], SYSTEM.gradebook(parts[-1])),
        "loading the facts and deriving all points": derive_all,
    }


def seconds(work: Callable[[], object]) -> float:
    began = time.process_time()
    work()
    return time.process_time() - began


def main() -> None:
    with TemporaryDirectory() as folder, stand_ins():
        terms = [a_term(Path(folder, str(size)), size) for size in SIZES]
        for (what, of_small), of_large in zip(terms[0].items(), terms[1].values(), strict=True):
            turns = range(1 if what.startswith("tester") else REPETITIONS)
            small, large = map(
                statistics.mean, zip(*((seconds(of_small), seconds(of_large)) for _ in turns), strict=True)
            )
            times = f"{small:.2f} s for {SIZES[0]} students, {large:.2f} s for {SIZES[1]}"
            print(f"{what}: {times}: {large / small:.1f} ×", flush=True)


if __name__ == "__main__":
    main()
