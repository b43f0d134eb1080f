"""`tester gradebook` warns of points that come from an earlier version of the part's tests."""

from types import SimpleNamespace

from tester.instructor.term import changed_tests
from tests.harness.tester.instructor.term.quick_commands import File


def test_a_changed_test_is_named_for_its_part_until_everybody_is_graded_again(course, monkeypatch):
    tests = [SimpleNamespace(part=part, path=course.write(f"test_{part}.py", "assert 1")) for part in ("2A", "2B")]
    ann, bo = File("Ann"), File("Bo", version=1)

    def outdated(part: str) -> list[str]:
        notes = [note for note in course.upload(part, f"name,{part}\nAnn,\nBo,").notes if "old tests" in note]
        return [name for name in ("Ann", "Bo") for note in notes if name in note]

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
