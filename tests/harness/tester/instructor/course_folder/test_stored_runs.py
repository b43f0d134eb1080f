"""A part that has been graded keeps the numbers of runs that are stored with it."""

from __future__ import annotations

import pytest

from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import load_course
from tester.course.settings.run_counts import FULL_RUNS, run_count
from tester.course.settings.runs_sentence import runs_sentence
from tester.instructor.release.handout_headers import with_headers
from tester.instructor.roster.semester_records import stored_course
from tests.harness.courses import rules_in
from tests.harness.tester.instructor.roster.quick_commands import File, QuickCourse, stand_ins

KEPT = "each test runs 7 times (kept from the part's earlier grading"


@pytest.fixture
def course(tmp_path):
    """A course whose part 2A has been graded with 7 runs."""
    with stand_ins():
        course = QuickCourse(tmp_path)
        course.write("seeds", "\n".join(map(str, range(FULL_RUNS))))
        course.write("course.toml", "")
        course.grade("2A", [File("Ann")], runs=7)
        yield course


def runs_of(course: QuickCourse, part: str) -> set[int]:
    with Store(course.folder / "grades") as store:
        return {rule.runs for rule in stored_course(store).of_part(part)}


@pytest.mark.slow
def test_a_graded_part_keeps_its_runs_for_late_work(course):
    said = course.grade("2A", [File("Bo")])

    assert runs_of(course, "2A") == {7}
    assert any(line.startswith(KEPT) for line in said)


@pytest.mark.slow
def test_the_next_part_gets_the_default(course):
    course.grade("2A,2B", [File("Ann")])

    assert runs_of(course, "2A") == {7}
    assert runs_of(course, "2B") == {run_count(None, "2B", "test_2B_easy", "all")} != {7}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rules", "option", "runs"), [("runs = 2", None, 2), ("", 3, 3), ('policy = "fraction"', None, FULL_RUNS)]
)
def test_a_new_number_or_policy_replaces_the_stored_runs(course, rules, option, runs):
    course.write("course.toml", rules)
    course.grade("2B", [File("Ann")])  # this stores the new policy of part 2A, but does not run its tests

    course.grade("2A", [File("Ann")], runs=option)

    assert runs_of(course, "2A") == {runs}


@pytest.mark.slow
def test_a_part_that_was_graded_by_its_pass_rate_keeps_its_runs_too(course):
    course.write("course.toml", 'policy = "fraction"')
    course.grade("2B", [File("Ann")], runs=7)

    course.grade("2B", [File("Bo")])

    assert runs_of(course, "2B") == {7}


@pytest.mark.slow
def test_the_handout_of_a_graded_part_gives_its_stored_runs(course):
    handouts = {f"docs/handouts/{part}.md": b"# Title" for part in ("2a", "2b")}

    written = with_headers(handouts, load_course(course.folder / "course.toml"))

    assert [b"Each test runs 7 times" in page for page in written.values()] == [True, False]


@pytest.mark.parametrize(
    ("rules", "said"),
    [
        ("", "tests run once (raftlab's default)"),
        ("", "4 to 8 times (the default for tests that may depend on chance)"),
        ("part.2A.runs = 1", "each test runs once (set by `runs` in"),
        ("test.test_re_election.runs = 7", "1 test runs 7 times (set by `runs` in"),
        ('policy = "fraction"', 'each test runs 20 times (the default for the policy "fraction")'),
    ],
)
def test_each_number_of_runs_is_given_with_its_source(tmp_path, rules, said):
    file = tmp_path / "course.toml"
    file.write_text(rules)
    assert said in runs_sentence(rules_in(file, parts=["2A"]), load_course(file))
