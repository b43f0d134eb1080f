"""Parts: those of the table, and those that a course declares."""

from __future__ import annotations

import contextlib
import shutil
from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import use_course, use_nearest_course
from tester.clusters.run import Options, Run
from tester.course.settings.course_file import load_course
from tester.course.settings.course_rules import Rules
from tester.course.submission.read_submission import take_folder
from tester.engine import code_fingerprint, graded
from tester.engine.attempt import attempt
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.own_parts import files_of_own_parts
from tester.instructor.release.write_release import write_release
from tester.parts import LAB_PACKAGES, LAB_PARTS, PACKAGES, PARTS
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_in
from tests.harness.docs.documents import run
from tests.harness.docs.test_docs_clusters import checkout
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in, update_lab

CODE, TESTS, HANDOUT = "quorum/__init__.py", "tests/labs/test_7a_register.py", "docs/handouts/7a.md"


@pytest.fixture
def course(tmp_path) -> Path:
    """A copy of the worked example."""
    return shutil.copytree(ROOT / "docs" / "examples" / "own_part", tmp_path / "course")


def change(file: Path, before: str, after: str) -> None:
    assert before in file.read_text()
    file.write_text(file.read_text().replace(before, after))


def error_of(solution: Path | None) -> Exception | None:
    with attempt(graded.graded_test("test_write_survives_crashes"), Run(1, Options(solution=solution))) as made:
        return made.error


# ------------------------------------------------------------------ the declaration


def test_a_declared_part_is_graded_beside_the_labs_until_another_course_is_loaded(course):
    rules = rules_in(course / "course.toml")
    assert (rules.parts[0], rules.parts[-1], rules.points_of("7A")) == ("2A", "7A", 30)
    assert (PARTS["7A"], PACKAGES[-1]) == ("a register on quorums", "quorum")

    with pytest.raises(UsageError, match="if your course defines this part, add `--course"):
        rules_in(None, parts=["7A"])
    assert (list(PARTS), tuple(PACKAGES)) == ([part.name for part in LAB_PARTS], LAB_PACKAGES)
    assert Rules("", ()).with_parts_of(rules.as_json()).parts == rules.parts, "a gradebook needs no course"


@pytest.mark.parametrize(
    ("file", "before", "after", "complaint"),
    [
        ("course.toml", "7A", "2A", "part.2A is a built-in part; remove the keys `title` and `packages`"),
        ("course.toml", "7A", "quorum", "a digit and a capital letter"),
        ("course.toml", "7A", "7B", r"has no tests; write them in .*tests/labs/test_7b_NAME\.py"),
        ("course.toml", "title =", "titel =", "needs a title"),
        ("course.toml", '["quorum"]', '"quorum"', "needs a list of the folders"),
        ("course.toml", '["quorum"]', '["../quorum"]', "write a folder's name"),
        ("course.toml", '["quorum"]', '["queue"]', "a name that Python or the lab uses"),
        ("course.toml", '["quorum"]', '["tester"]', "a name that Python or the lab uses"),
        ("course.toml", '["quorum"]', '["quorum"]\npoints = 3', "part.7A.points is not a key"),
        ("course.toml", "runs = 5", "[part.8A]", "to define a new part, set `title` and `packages`"),
        (TESTS, "class Register", "from quorum import Client\nclass Register", "imports quorum, but"),
        (TESTS, "class Register", "import helpers\nclass Register", "cannot be imported: No module named 'helpers'"),
        (TESTS, "solution_cluster", "own_cluster", "takes own_cluster, but `tester grade` supports neither fixtures"),
        (TESTS, "test_write_survives_crashes", "test_re_election", "both define test_re_election"),
        (TESTS, '"7A"', '"7B"', "part 7B is not one of"),
        (TESTS, "@part", "# @part", "there are no graded tests of part 7A in .*course"),
        (TESTS, "points=10", 'points="10"', "give a whole number"),
    ],
    ids=range(17),
)
def test_a_mistake_in_a_declared_part_is_told_with_its_remedy(course, file, before, after, complaint):
    change(course / file, before, after)
    with pytest.raises(UsageError, match=complaint):
        rules_in(course / "course.toml")


def test_pytest_finds_the_course_above_it_only_if_that_has_tests(course):
    use_nearest_course([course / "quorum"])
    assert "7A" in PARTS
    shutil.rmtree(course / "tests")
    use_nearest_course([course / "quorum"])
    assert "7A" not in PARTS


# ------------------------------------------------------------------ grading


@pytest.mark.slow
def test_only_the_packages_of_a_submission_are_taken_whatever_it_declares(course, tmp_path):
    handed_in = shutil.copytree(course, tmp_path / "ann")
    change(handed_in / "course.toml", '["quorum"]', '["quorum", "extra"]')
    shutil.copytree(handed_in / "quorum", handed_in / "extra")
    rules_in(course / "course.toml")
    assert list(take_folder(handed_in, parts=["7A"]).files) == [CODE]


@pytest.mark.slow
def test_the_fingerprint_covers_the_courses_tests_but_not_its_solution(course):
    def fingerprint() -> str:
        code_fingerprint.forget()
        return code_fingerprint.with_tests("tester.course.grading.worker")

    use_course(course / "course.toml")
    first = fingerprint()
    change(course / CODE, "timeout=0.1", "timeout=0.2")
    assert fingerprint() == first
    change(course / TESTS, "range(1, 7)", "range(1, 8)")
    assert fingerprint() != first


@pytest.mark.slow
@pytest.mark.parametrize("course_first", [True, False])
def test_the_fingerprint_follows_the_course_in_use(course, course_first):
    change(course / TESTS, "class Register", "import tester.instructor.similar.fingerprints\nclass Register")
    found = []
    for has_course in (course_first, not course_first, course_first):
        use_course(course / "course.toml" if has_course else None)
        found.append({code_fingerprint.with_tests(), code_fingerprint.without_tests()})
    assert found[0] == found[2]
    assert found[0].isdisjoint(found[1])


@pytest.mark.slow
def test_a_courses_reference_stands_on_the_labs_but_a_submission_stands_alone(course, tmp_path, monkeypatch):
    change(course / CODE, "import threading", "import threading\nimport raft")
    monkeypatch.syspath_prepend(course)
    use_course(course / "course.toml")
    assert (error_of(None), error_of(course)) == (None, None)
    for name, package in ("without raft", course / "quorum"), ("without quorum", ROOT / "raft"):
        shutil.copytree(package, tmp_path / name / package.name)
        assert isinstance(error_of(tmp_path / name), AssertionError), name


@pytest.mark.slow
def test_a_timeout_that_the_test_does_not_catch_is_the_solutions_failure(course):
    change(course / CODE, "return newest[2]", "raise TimeoutError")
    use_course(course / "course.toml")
    error = error_of(course)
    assert isinstance(error, AssertionError)
    assert isinstance(error, TimeoutError)


@pytest.mark.slow
def test_a_class_outside_the_packages_is_the_tests_mistake(course):
    change(course / TESTS, "quorum:Client", "qourum:Client")
    use_course(course / "course.toml")
    assert isinstance(error_of(course), UsageError)


# ------------------------------------------------------------------ release


def test_students_get_the_skeleton_and_the_tests(course):
    for private in ("docs/handouts/7a.md~", "docs/handouts/answers.md", "quorum/notes.txt", "tests/labs/test_exam.py"):
        (course / private).write_text("private")
    use_course(course / "course.toml")
    files = files_of_own_parts()
    assert files.keys() == {CODE, TESTS}
    skeleton = files[CODE].decode()
    assert skeleton.count('raise NotImplementedError("7A: ') == 3
    assert [word for word in ("_ask_majority", "SOLUTION", "disk.save") if word in skeleton] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "before", "after", "complaint"),
    [
        (CODE, " SOLUTION", "", "students would get all of"),
        (CODE, "# BEGIN SOLUTION 7A: keep", "# begin solution 7A: keep", r":19: .*; the next mark must be # BEGIN"),
        (CODE, "return self.entry\n        # END SOLUTION", "return self.entry", "the next mark must be # END"),
        (CODE, "values())\n\n    # END SOLUTION", "values())", "BEGIN SOLUTION is never closed"),
        (
            CODE,
            " 7A: return the newest value, once a majority has it",
            "",
            "is not valid Python once its solution is removed",
        ),
        (HANDOUT, "Complete", "return max(replies.values())", r"7a\.md:8 contains a line of the solution"),
        (HANDOUT, "", None, "part 7A has no handout"),
        (CODE, "", None, "put your part's reference solution in it"),
    ],
    ids=range(8),
)
def test_a_part_that_cannot_be_released_safely_is_an_error(course, file, before, after, complaint):
    if after is None:
        (course / file).unlink()
    else:
        change(course / file, before, after)
    use_course(course / "course.toml")
    with pytest.raises(UsageError, match=complaint):
        unpacked_release(ROOT, load_course(course / "course.toml"))


@pytest.mark.slow
def test_an_update_renews_the_courses_part_and_needs_the_course(course):
    quiet, lab = Console(quiet=True), course / "lab"
    write_release(quiet, out=lab, force=False, git=False, course=load_course(course / "course.toml"))
    before = files_in(lab)
    change(course / TESTS, "range(1, 7)", "range(1, 8)")

    with contextlib.chdir(lab):
        code, printed = run_tester("update")
    assert (code, "belongs to a course" in printed, files_in(lab)) == (2, True, before)

    update_lab(lab, course / "course.toml")
    assert (lab / TESTS).read_text() == (course / TESTS).read_text()
    assert (lab / CODE).read_bytes() == before[CODE]


# ------------------------------------------------------------------ a part of the lab itself


@pytest.mark.weekly
def test_a_part_of_the_lab_is_one_entry_and_its_own_files(course, tmp_path):
    tree = checkout(tmp_path / "project", "raftlab", "tester", "tests")
    for name in ("LICENSE", "constraints.txt"):
        shutil.copy(ROOT / name, tree)
    change(tree / "tester" / "parts.py", "LAB_PARTS = (\n", 'LAB_PARTS = (\nPart("7A", "quorums", ("quorum",)),\n')
    shutil.copytree(course / "quorum", tree / "quorum")
    shutil.copy(course / TESTS, tree / TESTS)
    (tree / "rules.toml").write_text("runs = 1")
    (tree / "secret").write_text("0123456789abcdef")
    for command, expected in {
        f"pytest -m 7a --seed 1 {TESTS}": "part 7A, quorums: 30 of 30 points",
        "python -m tester check --parts 7A --runs 1 -n 1": "part 7A, quorums: 30 of 30 points",
        "python -m tester gradescope --parts 7A --course rules.toml --hidden-seed-file secret": "autograder.zip",
    }.items():
        printed, code = run(tree, command)
        assert (code, expected in printed) == (0, True), printed
