"""Instructors have an answer to each question in the handouts, and students receive none of these answers."""

from __future__ import annotations

import io
import re
import zipfile

import pytest

from tester.course.settings.course_file import load_course
from tester.instructor.autograders.gradescope_zip import AutograderSettings, autograder_zip
from tester.instructor.release.handouts.pages import Pages
from tester.instructor.release.handouts.story_runs import story_tables
from tester.parts import LAB_PARTS
from tests.harness.docs.answers import ANSWERS, answers_in, files_with_answers, plain, questions_in
from tests.harness.docs.documents import DOCS, ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.students_labs import files_in, unpacked

NAMES = [part.name.lower() for part in LAB_PARTS]


def handout(name: str) -> str:
    return (DOCS / "handouts" / f"{name}.md").read_text(encoding="utf-8")


# ------------------------------------------------------------------ questions and answers


@pytest.mark.parametrize("name", sorted(page.stem for page in DOCS.glob("handouts/*.md")))
def test_each_question_of_a_handout_has_an_answer(name):
    page = ANSWERS / f"{name}.md"
    answers = answers_in(page) if page.exists() else {}
    answered = [question for quotation, answer in answers.items() if answer for question in questions_in(quotation)]
    assert [question for question in questions_in(handout(name)) if question not in answered] == []


@pytest.mark.parametrize("name", NAMES)
def test_the_answers_quote_only_what_the_handout_asks(name):
    text = plain(handout(name))
    assert [quotation for quotation in answers_in(ANSWERS / f"{name}.md") if quotation not in text] == []


@pytest.mark.parametrize("name", NAMES)
def test_the_index_leads_to_the_answers_of_each_part(name):
    assert f"[{name.upper()}]({name}.md)" in (ANSWERS / "index.md").read_text(encoding="utf-8")
    assert (ANSWERS / f"{name}.md").read_text(encoding="utf-8").startswith(f"# Answers for part {name.upper()}\n")


def test_the_exercises_with_scenarios_have_answers():
    questions = questions_in((DOCS / "guides" / "scenarios.md").read_text(encoding="utf-8"))
    assert questions == list(answers_in(ANSWERS / "scenarios.md")) != []


def test_questions_are_found_in_prose_but_not_in_reports():
    text = "1. **Vote.** Why is\n   [this](a.md) safe? Do it. (When?) Go on.\n\n```text\nvote? term 2\n```\n"
    assert questions_in(text) == ["Why is this safe?", "When?"]


@pytest.mark.slow
@pytest.mark.parametrize("moment", "12345")
def test_the_test_of_a_moment_in_the_check_off_catches_the_mutant_of_its_answer(tmp_path, moment):
    page = (DOCS / "teaching" / "language-models.md").read_text(encoding="utf-8")
    [test] = re.findall(rf"(?m)^\| {moment} \| `(\w+)` \|$", page)
    [answer] = [text for title, text in answers_in(ANSWERS / "check-off.md").items() if title.startswith(moment)]
    [mutant] = re.findall("Mutant: `(.+)`", answer)

    assert isinstance(attempt(test, 1, solution=plant_mutant(mutant, tmp_path)), AssertionError)


# ------------------------------------------------------------------ who receives the answers


def members_of(archive: bytes) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(archive)) as opened:
        return {name: opened.read(name) for name in opened.namelist()}


def test_answers_are_found_in_markdown_and_in_html():
    page = (ANSWERS / "3a.md").read_bytes()
    tree = {"docs/handouts/3a.md": page, "pyproject.toml": (ROOT / "pyproject.toml").read_bytes()}
    printed = Pages(tree, "", "a4").on_screen("docs/handouts/3a.md").encode()
    files = {"copy.md": page, "printed.html": printed, "3a.md": handout("3a").encode()}
    assert files_with_answers(files) == ["copy.md", "printed.html"]


@pytest.mark.slow
def test_the_lab_has_no_answers():
    assert files_with_answers(unpacked().files) == []


@pytest.mark.slow
def test_the_autograder_has_no_answers(tmp_path):
    """Only Gradescope's autograder needs this check, because those on GitHub run in the students' lab."""
    (tmp_path / "course.toml").write_text('parts = ["3A"]\n')
    (tmp_path / "secret").write_text("0123456789abcdef")
    archive = autograder_zip(load_course(tmp_path / "course.toml"), tmp_path / "secret", AutograderSettings())
    assert files_with_answers(members_of(archive)) == []


@pytest.mark.slow
def test_the_printed_handouts_have_no_answers_but_the_instructor_is_told_where_they_are(tmp_path, monkeypatch):
    """The PDF files need no search of their own, because they are printed from some of the website's pages."""
    monkeypatch.chdir(tmp_path)

    code, printed = run_tester("handouts", "out", "--no-pdf")

    assert code == 0
    assert str(ANSWERS.resolve()) in printed
    files = files_in("out")
    assert {"3a.html", "searchindex.js", *(f"timelines/{table['name']}.html" for table in story_tables())} < {*files}
    assert files_with_answers(files) == []
