"""A course's own tests of the lab's parts: they count, or they are refused or warned of by name."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import active_course, use_course
from tester.course.settings.course_file import load_course
from tester.course.settings.course_tests import check_course_tests
from tester.course.settings.grading_options import suite_digest
from tester.engine import code_fingerprint
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.write_release import write_release
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_in
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import update_lab

EXAMPLE = ROOT / "docs" / "examples" / "own_test"
OURS, LABS_FILE, RULES = "tests/labs/test_2b_ours.py", "tests/labs/test_2b_log.py", Path("course.toml")
HEAD = "import pytest\nfrom tester.parts import part\n"
TEST = '@part("2B", points=7)\ndef test_more(raft_cluster):\n    raft_cluster(3)\n'
QUIET = Console(quiet=True)


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch) -> Path:
    """Makes a copy of the worked example the current folder."""
    monkeypatch.chdir(shutil.copytree(EXAMPLE, tmp_path / "course"))
    return Path.cwd()


def write(files: dict[str, str]) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


@pytest.mark.slow
def test_own_points_are_added_to_the_part_until_another_course_is_loaded():
    assert check_course_tests(load_course(RULES)) == []
    assert rules_in(RULES).points_of("2B") == rules_in(None).points_of("2B") + 10
    assert active_course().added_tests == {}


def test_course_toml_sets_the_rules_of_an_own_test():
    write({"course.toml": '[test.test_no_old_entries]\npoints = 3\nvisibility = "hidden"'})
    rule = rules_in(RULES).of_part("2B")[-1]
    assert (rule.test, rule.points, rule.visibility) == ("test_no_old_entries", 3, "hidden")


IN_CLASS = 'class TestIt:\n    @part("2B", points=7)\n    def test_more(self, raft_cluster): ...'
FIXTURE = "import pytest\n@pytest.fixture({})\ndef {}(): ...\n"
REFUSED = {
    "another name": ({"tests/labs/test_ours.py": HEAD + TEST}, "labs/test_ours.py has tests with points"),
    "a name that ends in test": ({"tests/labs/ours_test.py": HEAD + TEST}, "ours_test.py has tests with points"),
    "a subfolder": ({"tests/labs/x/test_2b_x.py": HEAD + TEST}, "x/test_2b_x.py has tests with points"),
    "above tests/labs": ({"tests/test_2b_x.py": HEAD + TEST}, "tests/test_2b_x.py has tests with points"),
    "beside course.toml": ({"test_2b_x.py": HEAD + TEST}, "test_2b_x.py has tests with points"),
    "an edited copy": ({LABS_FILE: (ROOT / LABS_FILE).read_text() + TEST}, "test_2b_log.py is an edited copy"),
    "a lab's name": ({OURS: HEAD + TEST.replace("test_more", "test_re_election")}, "both define test_re_election"),
    "a lab's name, without points": ({OURS: "def test_re_election(): ..."}, "both define test_re_election"),
    "a helper": ({OURS: HEAD + TEST + "    import aid", "tests/labs/aid.py": ""}, "ours.py imports aid"),
    "a relative import": ({OURS: "from .aid import x"}, r"ours.py imports \.aid"),
    "a lab's file as helper": ({OURS: "import tests.labs.test_2b_log"}, "ours.py imports tests.labs"),
    "the solution": ({OURS: "import raft"}, "ours.py imports raft, but"),
    "a class": ({OURS: HEAD + IN_CLASS}, "TestIt::test_more .* is in a class"),
    "parameters": ({OURS: f"{HEAD}@pytest.mark.parametrize('raft_cluster', [1])\n{TEST}"}, "test_more .* parametrize"),
    "an automatic fixture": ({"tests/conftest.py": FIXTURE.format("autouse=True", "x")}, "fixture from conftest.py"),
    "a replaced fixture": ({"conftest.py": FIXTURE.format("", "raft_cluster")}, "replaces the fixture raft_cluster"),
    "a rule's name": ({OURS: "from labrpc.base.verdict import Rule\nRule('error', '')"}, "another rule error"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_a_test_that_cannot_count_is_refused_by_name(case):
    files, complaint = REFUSED[case]
    write(files)
    with pytest.raises(UsageError, match=complaint):
        check_course_tests(load_course(RULES))
        rules_in(RULES)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["release lab", "grade . --dry-run --out grades", "check .", "gradescope --hidden-seed-file secret"]
)
def test_each_command_refuses_a_file_that_it_would_leave_out(command):
    write({"tests/labs/test_exam.py": HEAD + TEST, "secret": "0123456789abcdef"})
    code, printed = run_tester(*command.split(), "--course", "course.toml")
    assert (code, "test_exam.py" in printed) == (2, True), printed


def test_files_without_points_are_left_alone():
    write({"tests/labs/test_notes.py": "def test_it(): ...", "tests/test_broken.py": "(", "conftest.py": "x = 1"})
    assert (check_course_tests(load_course(RULES)), [*active_course().added_tests]) == ([], [OURS])


def test_a_file_of_an_undeclared_part_is_named():
    write({"tests/labs/test_7a_draft.py": HEAD + TEST.replace("2B", "7A")})
    [warning] = check_course_tests(load_course(RULES))
    assert "test_7a_draft.py" in warning


def test_own_tests_are_named_but_not_imported_if_the_course_is_not_given():
    write({OURS: f"{HEAD}{TEST}raise SystemExit"})
    [warning] = check_course_tests(load_course(None))
    assert OURS in warning


def test_a_test_of_a_part_that_is_left_out_is_named():
    write({"course.toml": 'parts = ["2A"]'})
    [warning] = rules_in(RULES).unused
    assert "test_no_old_entries" in warning
    assert rules_in(RULES, parts=["2B"]).unused == ()


@pytest.mark.slow
def test_a_copy_of_the_labs_tests_changes_nothing(course):
    before = rules_in(RULES)
    for file in (ROOT / "tests" / "labs").glob("*.py"):
        (course / "tests" / "labs" / file.name).write_bytes(b"# ours\r\n" + file.read_bytes().replace(b"\n", b"\r\n"))
    assert check_course_tests(load_course(RULES)) == []
    assert rules_in(RULES) == before


@pytest.mark.slow
def test_a_changed_test_is_run_again():
    use_course(RULES)
    before = suite_digest()
    write({OURS: Path(OURS).read_text().replace("sleep(1)", "sleep(2)")})
    code_fingerprint.forget()
    assert suite_digest() != before


@pytest.mark.slow
def test_a_secret_test_is_graded_but_not_released():
    write({OURS: f"{HEAD}@pytest.mark.secret\n{TEST}"})
    released = unpacked_release(ROOT, load_course(RULES)).files[OURS].decode()
    assert ("def test_more" in released, '"test_more": ("2B", 7)' in released) == (False, True)
    assert rules_in(RULES).of_part("2B")[-1].is_secret


@pytest.mark.slow
def test_a_line_of_the_solution_is_not_released():
    write({OURS: f"{HEAD}{TEST}# prev_log_index = self.next_index[peer] - 1"})
    with pytest.raises(UsageError, match=r"test_2b_ours\.py:6 contains a line of the solution"):
        unpacked_release(ROOT, load_course(RULES))


@pytest.mark.weekly
def test_an_update_gives_a_lab_the_courses_tests_and_renews_them(course):
    lab, more = course / "lab", "tests/labs/test_2b_more.py"
    assert run_tester("new", "lab")[0] == 0
    update_lab(lab, RULES)
    assert OURS in json.loads((lab / "release.json").read_text())["files"]

    Path(OURS).rename(more)
    update_lab(lab, RULES)
    assert ((lab / OURS).exists(), (lab / more).exists()) == (False, True)


@pytest.mark.slow
def test_in_a_students_tree_only_released_tests_count(course, monkeypatch):
    write_release(QUIET, out=course / "lab", force=False, git=False, course=load_course(RULES))
    monkeypatch.chdir("lab")
    write({"tests/labs/test_2b_mine.py": HEAD + TEST})
    [warning] = check_course_tests(load_course(RULES))
    assert ("test_2b_mine.py" in warning, [*active_course().added_tests]) == (True, [OURS])
