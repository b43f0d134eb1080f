"""What `tester grade` and `tester gradebook` do if the tests or the rules change after a part was graded."""

import json
from types import SimpleNamespace

import pytest

from labrpc.errors import UsageError
from tester.clusters.about import Topics
from tester.course.grading.grades_database import Store
from tester.course.settings import course_rules
from tester.instructor.roster import changed_tests
from tester.instructor.roster.semester_records import stored_course
from tester.judge.scope import Scope
from tests.harness.tester.instructor.roster.quick_commands import File, withheld


@pytest.mark.slow
def test_a_changed_test_withholds_the_grades_of_its_part_until_the_work_is_graded_again(course, monkeypatch):
    tests = [SimpleNamespace(part=part, path=course.write(f"test_{part}.py", "assert 1")) for part in ("2A", "2B")]
    ann, bo = File("Ann"), File("Bo", version=1)

    def outdated(part: str) -> list[str]:
        book = f"name,{part}\nAnn,\nBo,"
        assert course.upload(part, book, old_tests=True).count == 2
        try:
            return [*withheld(course.upload(part, book).left_out)]
        except UsageError as error:
            return ["Ann", "Bo"] if "--old-tests" in str(error) else [str(error)]

    with monkeypatch.context() as patch:
        patch.setattr(changed_tests, "all_tests", lambda: tests)
        course.grade("2A", [ann, bo])
        course.grade("2B", [ann, bo])
        course.write("test_2A.py", "assert (\r\n    1\r\n)")
        course.write("test_2B.py", "assert 2")
        assert (outdated("2A"), outdated("2B")) == ([], ["Ann", "Bo"])
        course.grade("2B", [ann])
        assert outdated("2B") == ["Bo"]
        course.grade("2B", [ann, bo])
        assert outdated("2B") == []
        patch.setattr(changed_tests, "data_of_tests", lambda: [("cases.txt", course.write("cases.txt", "1"))])
        assert outdated("2B") == ["Ann", "Bo"]


@pytest.mark.slow
def test_a_test_that_is_added_to_a_graded_part_is_left_out_with_a_warning(course):
    course.grade("2A", [File("Ann")])
    tests = course_rules.graded_here("2A")
    added = SimpleNamespace(**vars(tests[0]) | {"name": "test_added"})

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(course_rules, "graded_here", lambda part: [*tests, added])
        said = course.grade("2A", [File("Bo", version=1)])

    assert course.totals() == {"Ann": 100, "Bo": 100}
    assert any("left out: test_added" in line for line in said)


@pytest.mark.slow
@pytest.mark.parametrize(("rules", "cost", "warns"), [("", 1, True), ("risk_cost = 0.2", 0.2, False)])
def test_an_older_results_folder_keeps_the_full_cost_of_a_risk_by_default(course, monkeypatch, rules, cost, warns):
    for test in course_rules.graded_here("2A"):
        monkeypatch.setattr(test, "topics", Topics(Scope(gives_partial_credit=True)))
    course.grade("2A", [File("Ann")])
    with Store(course.folder / "grades") as store:
        stored = json.loads(store.fact("course"))
        del stored["predates_risk_cost"]
        store.set_fact("course", json.dumps(stored))
    course.write("course.toml", f"runs = 1\n{rules}")

    said = course.grade("2A", [File("Ann")])

    with Store(course.folder / "grades") as store:
        assert {rule.risk_cost for rule in stored_course(store).tests} == {cost}
    assert any("risk_cost" in line for line in said) == warns


def test_an_upload_needs_the_courses_file_that_has_moved(course):
    course.write("exceptions.csv", "name,part,adjustment,reason\nAnn,2A,5,a talk")
    course.grade("2A", [File("Ann")], submitted="name,days_late\nAnn,2")
    moved = (course.folder / "course.toml").rename(course.folder / "moved.toml")

    with pytest.raises(UsageError, match=r"course\.toml, which is gone"):
        course.upload("2A", "name,2A\nAnn,")

    assert course.upload("2A", "name,2A\nAnn,", course=moved).lines[1:] == (("Ann", "85"),)
