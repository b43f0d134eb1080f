"""Lists the `tester` commands that students do not get. Maps each help section to {command: (module, summary)}."""

from __future__ import annotations

__all__ = ["COMMANDS"]

COMMANDS = {
    "For instructors": {
        "demo": ("tester.instructor.demo_command", "Test a correct Raft, then catch and explain a broken one."),
        "release": (
            "tester.instructor.release.write_release",
            "Write the lab that students get, without the solution.",
        ),
        "grade": ("tester.instructor.grade", "Grade submissions under many seeds, and write reports."),
        "gradebook": ("tester.instructor.results.gradebook", "Fill in the points in a course system's exported list."),
        "similar": ("tester.instructor.similar.command", "List submissions that may contain copied code."),
        "gradescope": ("tester.instructor.autograders.gradescope_command", "Make the autograder zip for Gradescope."),
        "github": (
            "tester.instructor.autograders.classroom_command",
            "Write a GitHub Actions workflow that grades each push.",
        ),
        "classroom50": ("tester.instructor.autograders.classroom_command", "Write the autograder.py for Classroom 50."),
        "classroom": ("tester.instructor.autograders.classroom_command", ""),
        "plant": ("tester.instructor.plant_command", "Write a mutant: a solution with one known mistake."),
    },
    "For maintainers of the lab": {
        "mutants": ("tester.instructor.matrix.kill_matrix", "Measure which graded tests catch which mutants."),
        "false-alarms": (
            "tester.instructor.matrix.false_alarms",
            "Check that the graded tests pass on correct solutions.",
        ),
        "tune-runs": ("tester.instructor.matrix.tune_runs", "Compute from the mutants how often to run each test."),
        "gallery": (
            "tester.instructor.gallery.make_gallery",
            "Write the pages of docs/gallery, which explain mutants.",
        ),
    },
}
