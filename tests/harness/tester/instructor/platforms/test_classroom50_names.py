"""A student of Classroom 50 has one name in all assignments, or the grading says that it cannot tell."""

import pytest

from tester.instructor.platforms.classroom50 import all_new
from tester.instructor.roster.downloads.read_download import take_all
from tester.instructor.roster.downloads.students_in_list import read_names
from tests.harness.tester.instructor.recorded import of_students

ROSTER = """username,first_name,last_name,email,section,github_id,role
Ann-B,Ann,Berg,ann@example.org,a,1,student
li1,Li,Wei,,a,2,student
li2,Li,Wei,,a,3,student
,New,Student,new@example.org,a,,student
nameless,,,,a,4,student
"""


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["ds-27-lab-2a_submissions_2026_10_02_T_08_30_00", "ds-27-lab-2a-submissions"])
def test_students_have_their_accounts_or_the_names_of_the_roster(tmp_path, folder):
    for account in ("ann-b", "li1", "li2", "nameless"):
        package = tmp_path / folder / f"ds-27-lab-2a-{account}" / "raft"
        package.mkdir(parents=True)
        (package / "__init__.py").write_text("x = 1\n")
    (tmp_path / "roster.csv").write_text(ROSTER)

    def students(names):
        return [each.original for each in of_students(take_all([str(tmp_path / folder)]), names)]

    assert students({}) == ["ann-b", "li1", "li2", "nameless"]
    assert sorted(students(read_names(tmp_path / "roster.csv").names)) == [
        "Ann Berg",
        "Li Wei (li1)",
        "Li Wei (li2)",
        "nameless",
    ]


@pytest.mark.parametrize(
    ("names", "earlier", "folder"),
    [
        (["ds-2b-ann", "ds-2b-anna"], ["ds-2a-ann", "ds-2a-anna"], "ds-2b-submissions"),
        (["ds-2b-ann"], ["ds-2a-ann", "ds-2a-bob"], "ds-2b-submissions"),
        (["ann", "bob"], [], None),
        (["ann", "cid"], ["ann", "bob"], None),
        (["cid"], ["ann", "bob"], None),
    ],
    ids=["a class", "a late student", "the first grading", "some are known", "one more student"],
)
def test_a_grading_that_knows_nobody_from_before_says_so(names, earlier, folder):
    assert [text.split()[-1] for text in all_new(names, earlier)] == ([folder] if folder else [])
