"""What is written of a made-up class: for Gradescope, for spreadsheets, for people."""

from __future__ import annotations

import codecs
import csv
import functools
import html
import json
import re
import unicodedata
from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import openpyxl
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tester.base.pages.markup import tag
from tester.course.settings.point_rules import LateRule
from tester.course.submission.submission import Refusal
from tester.instructor.results.write_results import write
from tester.instructor.spreadsheets.safe_text import cell, plain
from tests.harness.pages import HOSTILE, IN_LIGHT_AND_DARK
from tests.harness.tester.course.made_up import (
    COURSE,
    FAILED,
    HARNESS,
    PASSED,
    MadeUpStore,
    a_class,
    a_class_of_one,
    a_course,
    outcomes,
    submission,
)
from tests.harness.tester.instructor.autograders.gradescope_format import assert_is_gradescope
from tests.harness.verdicts import golden

WHO = ("\ufeffstudent", "submission", "handed in as", "status", "refused")
"""The texts in each line of class.csv, as a program reads it that does not expect a byte-order mark."""


def _results(folder: Path, name: str) -> dict[str, Any]:
    data: dict[str, Any] = json.loads((folder / "results-json" / f"{name}.json").read_text())
    return data


def _rows(folder: Path) -> dict[str, dict[str, str]]:
    with (folder / "class.csv").open(encoding="utf-8", newline="") as file:
        return {row["submission"]: row for row in csv.DictReader(file)}


@pytest.fixture(scope="module")
def graded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The results of the whole class, to be read only."""
    folder = tmp_path_factory.mktemp("graded")
    write(a_class(), COURSE, folder)
    return folder


# ---------------------------------------------------------------------- results.json


@pytest.mark.slow
def test_every_results_json_has_the_documented_fields_only(graded: Path) -> None:
    files = sorted(graded.glob("results-json/*"))
    assert len(files) == 13
    for file in files:
        assert_is_gradescope(json.loads(file.read_text()))


def test_a_test_says_its_passes_verdict_and_replay_command(tmp_path: Path) -> None:
    store = a_class_of_one("no leader within 5.{run} s")
    failed = next(run.job for run in store.outcomes(store.taken[0].digest) if run.status is FAILED)
    store.kept[failed] = {"report.txt": b"no leader\n  timeline\n"}
    seed = failed.seed
    write(store, COURSE, tmp_path)

    result = _results(tmp_path, "ada")
    first = result["tests"][0]

    assert first["output"] == (
        "passes 17 of 20 runs, 95 % confidence interval 64–95 %\n"
        "it earns its points if every run passes\n\n"
        "3 runs: no leader within 5.17 s\n"
        f"replay: tester replay test_initial_election --seed {seed}\n\n"
        f"report of seed {seed}:\n\nno leader\n  timeline"
    )
    assert (first["score"], first["max_score"], first["status"], first["number"]) == (0.0, 10.0, "failed", "1.1")
    assert first["tags"] == ["2A", "flaky"]
    assert result["tests"][1]["status"] == "passed"
    assert result["score"] == 70.0


def test_a_test_whose_points_are_pending_has_no_score(tmp_path: Path) -> None:
    write(a_class_of_one("no leader", [HARNESS] + [PASSED] * 19), COURSE, tmp_path)

    result = _results(tmp_path, "ada")

    assert "score" not in result["tests"][0]
    assert "status" not in result["tests"][0]
    assert result["score"] == 70.0
    golden(result["output"])
    assert result["extra_data"]["raftlab"]["final"] is False


@pytest.mark.slow
def test_a_refused_submission_says_why_and_has_no_total(graded: Path) -> None:
    result, row = _results(graded, "zz-broken"), _rows(graded)["zz-broken"]
    page = (graded / "submissions" / "zz-broken" / "report.html").read_text(encoding="utf-8")
    assert result["score"] == 0.0, "Gradescope needs one"
    assert result["extra_data"]["raftlab"]["final"] is False
    golden(result["output"])
    assert {value for key, value in row.items() if key not in WHO} == {""}
    assert re.findall(r'class="score">(.*?)</p>', page) == ["not graded"]


@pytest.mark.slow
def test_nobody_is_told_of_parts_that_are_not_graded(tmp_path: Path) -> None:
    write(a_class(), a_course([rule for rule in COURSE.tests if rule.part == "2A"]), tmp_path)
    for path in ("class.csv", "index.html", "submissions/student-03/report.html"):
        assert "kvraft" not in (tmp_path / path).read_text(encoding="utf-8")


def test_the_name_as_handed_in_can_be_joined_with_others(tmp_path: Path) -> None:
    original = "Müller, Jörg_123"
    store = MadeUpStore([replace(submission("Muller-1"), original=original)], [Refusal("Li-2", "no", "李")])
    write(store, COURSE, tmp_path)
    assert {name: row["handed in as"] for name, row in _rows(tmp_path).items()} == {"Muller-1": original, "Li-2": "李"}
    assert _results(tmp_path, "Muller-1")["extra_data"]["raftlab"]["original"] == original
    assert original in (tmp_path / "submissions" / "Muller-1" / "report.html").read_text(encoding="utf-8")


# ------------------------------------------------------------------ a semester: each part with a submission of its own


def _a_term() -> MadeUpStore:
    """Ada hands in 2A in time and 2B two days late; of Bob 2B is refused; Cid hands in nothing for 2B."""
    store = MadeUpStore()
    for name, part, days_late in (("ada", "2A", 0.0), ("ada", "2B", 2.0), ("bob", "2A", 0.0), ("cid", "2A", 1.0)):
        its = replace(submission(f"{name}-{part}", days_late=days_late), name=name, parts=(part,))
        store.taken.append(its)
        rules = [rule for rule in COURSE.tests if rule.part == part]
        store.known[its.digest] = [run for rule in rules for run in outcomes(its.digest, rule, [PASSED] * rule.runs)]
    store.refused.append(Refusal("bob", "it is empty", parts=("2B",)))
    return store


def test_parts_with_submissions_of_their_own_add_up_with_the_lateness_of_each(tmp_path: Path) -> None:
    write(_a_term(), a_course([rule for rule in COURSE.tests if rule.part in ("2A", "2B")]), tmp_path)
    rows = _rows(tmp_path)
    columns = ("status", "total", "2A", "2B", "days late", "late deduction")
    assert {name: tuple(row[column] for column in columns) for name, row in rows.items()} == {
        "ada": ("final", "54", "30", "30", "2", "6"),
        "bob": ("refused", "", "30", "", "0", "0"),
        "cid": ("final", "27", "30", "", "1", "3"),
    }
    assert rows["bob"]["refused"] == "2B: it is empty"
    golden(rows["cid"]["notes"])
    golden(_results(tmp_path, "ada")["output"])
    page = (tmp_path / "submissions" / "bob" / "report.html").read_text(encoding="utf-8")
    assert "Not graded: 2B: it is empty" in page


@pytest.mark.slow
def test_lateness_and_notes_are_said(graded: Path) -> None:
    golden(_results(graded, "student-04")["output"])
    partial = _results(graded, "student-03")
    golden(partial["output"])
    golden(partial["tests"][-1]["output"])
    assert partial["extra_data"]["raftlab"]["final"] is True


@pytest.mark.slow
def test_who_has_no_total_is_not_in_the_distribution(tmp_path: Path) -> None:
    store = _a_term()
    write(store, a_course([rule for rule in COURSE.tests if rule.part in ("2A", "2B")]), tmp_path)
    assert _rows(tmp_path)["bob"]["total"] == ""
    page = (tmp_path / "index.html").read_text(encoding="utf-8")
    assert "<dt>median of 1 complete total</dt><dd>54 of 60</dd>" in page
    assert "Of 30 points: lowest 27, a quarter at or below 27, median 30," in page


def test_all_say_alike_what_a_part_is_worth(tmp_path: Path) -> None:
    course = a_course([replace(rule, points=3.335) for rule in COURSE.tests if rule.part == "2A"])
    store = a_class_of_one("")
    store.refused.append(Refusal("bob", "it is empty"))
    write(store, course, tmp_path)
    perfect = _results(tmp_path, "ada")["extra_data"]["raftlab"]
    assert course.points_of("2A") == Decimal("10.02")
    assert perfect["of"] == _results(tmp_path, "bob")["extra_data"]["raftlab"]["of"] == 10.02


def test_a_part_keeps_what_lateness_cost_when_it_was_graded(tmp_path: Path) -> None:
    first, second = (a_course([rule for rule in COURSE.tests if rule.part == part]) for part in ("2A", "2B"))
    term = replace(second, late=LateRule(percent_per_day=50)).with_parts_of(json.loads(json.dumps(first.as_json())))
    assert replace(a_course([]), late=LateRule()).with_parts_of(json.loads(json.dumps(term.as_json()))).late_before == {
        "2A": LateRule(percent_per_day=10),
        "2B": LateRule(percent_per_day=50),
    }
    write(_a_term(), term, tmp_path)
    output = _results(tmp_path, "ada")["output"]
    golden(output)
    assert _rows(tmp_path)["cid"]["late deduction"] == "3"


@pytest.mark.parametrize(
    ("days", "said"),
    [
        (1.0, "1 day late: 3 "),
        (1.000012, "1 day 1 minute late: 6 "),
        (0.007638, "11 minutes late: 3 "),
        (0.25, "6 hours late: 3 "),
        (1.1, "1 day 2 hours late: 6 "),
        (1.5, "1.5 days late: 6 "),
    ],
)
def test_what_is_said_of_lateness_fits_what_it_costs(tmp_path: Path, days: float, said: str) -> None:
    rule = COURSE.tests[0]
    store = MadeUpStore([replace(submission("ada", days_late=days), parts=("2A",))])
    store.known[store.taken[0].digest] = outcomes(store.taken[0].digest, rule, [PASSED] * rule.runs)
    write(store, a_course([replace(rule, points=30)]), tmp_path)
    assert said in _results(tmp_path, "ada")["output"]


@pytest.mark.slow
def test_visibility_is_the_courses(tmp_path: Path) -> None:
    rules = [replace(rule, visibility="hidden") if rule.part == "4B" else rule for rule in COURSE.tests]
    write(a_class(), a_course(rules), tmp_path)

    result = _results(tmp_path, "student-05")
    page = (tmp_path / "submissions" / "student-05" / "report.html").read_text(encoding="utf-8")

    assert [test["visibility"] for test in result["tests"]] == ["visible"] * 6 + ["hidden"] * 2
    assert "test_snapshot_rpc" not in page.replace("<wbr>", "")
    assert not list(tmp_path.glob("submissions/student-05/failures/test_snapshot*"))


@pytest.mark.slow
@pytest.mark.parametrize("visibility", ["hidden", "after_due_date"])
def test_nothing_that_students_see_depends_on_hidden_tests(tmp_path: Path, visibility: str) -> None:
    hidden = COURSE.tests[1]
    course = a_course([replace(rule, visibility=visibility) if rule == hidden else rule for rule in COURSE.tests])
    taken = submission("ada", days_late=1.5)
    others = [run for rule in COURSE.tests if rule != hidden for run in outcomes(taken.digest, rule, [PASSED] * 20)]
    seen, totals = [], []
    for name, status in {"passes": PASSED, "fails": FAILED, "is unresolved": HARNESS}.items():
        known = [*others, *outcomes(taken.digest, hidden, [status] * 20, "no leader")]
        write(MadeUpStore([taken], [], {taken.digest: known}), course, tmp_path / name)
        result = _results(tmp_path / name, "ada")
        shown_tests = [test for test in result["tests"] if test["visibility"] == "visible"]
        page = (tmp_path / name / "submissions" / "ada" / "report.html").read_bytes()
        seen.append((result["output"], shown_tests, page if visibility == "hidden" else b""))
        totals.append(result["score"])
    assert seen[0] == seen[1] == seen[2]
    assert totals[0] > totals[1]
    golden(seen[0][0])
    assert [test["number"] for test in seen[0][1]] == ["1.1", "1.2", "2.1", "2.2", "2.3", "3.1", "3.2"]


# ---------------------------------------------------------------------- class.csv and class.json


@pytest.mark.slow
def test_the_table_adds_up(graded: Path) -> None:
    rows = _rows(graded)

    assert list(rows) == [f"student-{number:02}" for number in range(12)] + ["zz-broken"]
    for name, row in rows.items():
        if row["status"] == "final":
            earned = sum(float(row[f"{rule.part} {rule.test}"]) for rule in COURSE.tests)
            assert earned == pytest.approx(sum(float(row[part]) for part in ("2A", "2B", "4B")))
            assert float(row["total"]) == pytest.approx(earned - float(row["late deduction"]))
            assert float(row["total"]) == _results(graded, name)["score"]
    assert (rows["student-05"]["status"], rows["student-05"]["2B test_backup"]) == ("pending", "pending")
    assert rows["student-05"]["2A test_initial_election"] == "0", "its lost runs cannot change that"
    assert (rows["student-05"]["total at least"], rows["student-05"]["total at most"]) == ("15.5", "16.5")
    assert rows["zz-broken"]["refused"].startswith("submission.zip is no archive")


@pytest.mark.parametrize(
    "name", ["=cmd|'/c calc'!A1", "+1", "-1", "@SUM(A1)", '=HYPERLINK("x")', "|x", "%x", "\t=1", "\n=1"]
)
def test_no_text_is_a_formula(tmp_path: Path, name: str) -> None:
    store = MadeUpStore([replace(submission("ada"), notes=(name,))], [Refusal("bob", name)])
    write(store, COURSE, tmp_path)
    rows = _rows(tmp_path)
    for text in (cell(name), rows["ada"]["notes"], rows["bob"]["refused"]):
        assert text.startswith(("'", "x")) or text[0].isalnum()


@pytest.mark.slow
def test_spreadsheets_show_names_as_they_are(tmp_path: Path) -> None:
    names = ["Zoë Müller", "=1+1", "0042", "1-2", "李"]
    store = MadeUpStore([replace(submission(f"s{n}"), original=name) for n, name in enumerate(names)])
    store.taken[0] = replace(store.taken[0], handed_in="Zoë Müller_7_assignsubmission_file")
    write(store, COURSE, tmp_path)
    assert (tmp_path / "class.csv").read_bytes().startswith(codecs.BOM_UTF8), "Excel looks for it"
    assert [row["handed in as"] for row in _rows(tmp_path).values()][:2] == [
        "Zoë Müller_7_assignsubmission_file",
        "'=1+1",
    ]

    sheet = openpyxl.load_workbook(tmp_path / "class.xlsx").active
    head, *lines = sheet.iter_rows()
    assert [line[0].value for line in lines] == names
    assert {line[0].data_type for line in lines} == {"s"}, "no formula, number or date"
    total = [cell.value for cell in head].index("total")
    assert {type(line[total].value) for line in lines} <= {int, float}


@pytest.mark.slow
def test_class_json_holds_what_the_results_say(graded: Path) -> None:
    data = json.loads((graded / "class.json").read_text())
    for name, theirs in data["submissions"].items():
        ours = _results(graded, name)
        assert (theirs["score"], theirs["extra_data"]) == (ours["score"], ours["extra_data"])
    assert data["refused"] == {"zz-broken": "submission.zip is no archive: its central directory is not there"}


# ---------------------------------------------------------------------- texts of submissions


@pytest.mark.slow
@given(st.text(st.characters(codec=None), max_size=40))
def test_no_text_becomes_markup(text: str) -> None:
    for markup in (tag("p", text), tag("p", "x", title=text)):
        found = _Tags()
        found.feed(markup)
        found.close()
        assert found.tags == ["p"]
        assert markup.encode("utf-8").count(b"<") == 2


@pytest.mark.slow
@given(st.text(st.characters(codec=None), max_size=2000))
def test_plain_texts_are_one_line_that_files_can_hold(text: str) -> None:
    line = plain(text)
    assert len(line) <= 600
    assert not [char for char in line if unicodedata.category(char) in ("Cc", "Cs", "Zl", "Zp") and char != "\t"]
    assert not set(line) & set("\u200b\u200e\u200f\u202a\u202e\u2066\u2069\ufeff")
    line.encode("utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("text", HOSTILE.values(), ids=HOSTILE.keys())
def test_hostile_verdicts_stay_texts_on_every_page(tmp_path: Path, text: str) -> None:
    store = a_class_of_one(text)
    failed = [run for run in store.outcomes(store.taken[0].digest) if run.status is FAILED]
    store.kept[failed[0].job] = {"report.txt": text.encode("utf-8", "surrogatepass")}
    store.taken[0] = replace(store.taken[0], notes=(text,))
    store.refused.append(Refusal("mallory", text))
    harmless = a_class_of_one("harmless")
    harmless.kept[failed[0].job] = {"report.txt": b"harmless"}
    harmless.taken[0] = replace(harmless.taken[0], notes=("harmless",))
    harmless.refused.append(Refusal("mallory", "harmless"))

    write(store, COURSE, tmp_path / "hostile")
    write(harmless, COURSE, tmp_path / "harmless")

    for page in ("index.html", "submissions/ada/report.html", "submissions/mallory/report.html"):
        seen, expected = _Tags(), _Tags()
        seen.feed((tmp_path / "hostile" / page).read_text(encoding="utf-8"))
        expected.feed((tmp_path / "harmless" / page).read_text(encoding="utf-8"))
        assert seen.tags == expected.tags
        assert seen.links == expected.links


class _Tags(HTMLParser):
    """The tags of a page, and where its links lead."""

    def __init__(self) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.links: list[str] = []
        self.ids: set[str] = set()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        attributes = dict(attrs)
        self.links += [value or "" for key, value in attrs if key in ("href", "src", "action", "srcset")]
        if attributes.get("id"):
            self.ids.add(attributes["id"] or "")


def _read(page: Path) -> _Tags:
    found = _Tags()
    found.feed(page.read_text(encoding="utf-8"))
    return found


# ---------------------------------------------------------------------- pages


@pytest.mark.slow
def test_pages_load_nothing_and_their_links_lead_somewhere(tmp_path: Path) -> None:
    store = a_class()
    store.taken[2] = replace(store.taken[2], name="ümit & co #1?")
    write(store, COURSE, tmp_path)
    pages = [tmp_path / "index.html", *tmp_path.glob("submissions/*/report.html")]
    read = functools.cache(_read)
    for page in pages:
        text, found = page.read_text(encoding="utf-8"), read(page)
        assert "script" not in found.tags
        assert "default-src 'none'" in html.unescape(text)
        assert not any(loader in text for loader in ("http:", "https:", "url(", "@import", "src="))
        for link in found.links:
            path, _, fragment = link.partition("#")
            target = (page.parent / unquote(path)) if path else page
            assert target.is_file(), link
            if fragment:
                assert unquote(fragment) in read(target).ids, link


@pytest.mark.slow
def test_the_class_page_names_what_stands_out(graded: Path) -> None:
    text = (graded / "index.html").read_text(encoding="utf-8").replace("<wbr>", "")
    sections = {part.partition('"')[0]: part for part in text.split('<h2 id="')[1:]}
    assert set(sections) == {
        "unrun",
        "scores",
        "parts",
        "hardest",
        "mistakes",
        "unresolved",
        "refused",
        "flaky",
        "submissions",
        "tests",
    }
    hardest = sections["hardest"]
    longest = "test_snapshot_unreliable_recover_concurrent_partition_linearizable"
    assert hardest.index(longest) < hardest.index("test_snapshot_rpc") < hardest.index("test_initial_election")
    assert sections["unresolved"].count("student-05") == 2  # one row, link and text
    assert "for example: server 2 voted for 1" in sections["unresolved"]
    assert "central directory" in sections["refused"]
    assert "student-00" not in sections["flaky"]
    assert next(iter(sections)) == "mistakes"


def _with_one_that_does_not_start(store: MadeUpStore) -> MadeUpStore:
    """Its name is zoe."""
    store.taken.append(submission("zoe"))
    runs = [
        run for rule in COURSE.tests for run in outcomes(store.taken[-1].digest, rule, [FAILED] * 20, "no {run} start")
    ]
    store.known[store.taken[-1].digest] = runs
    store.kept |= {run.job: {"report.txt": b"SyntaxError"} for run in runs if run.job.run < 2}
    return store


def test_what_every_run_of_every_test_says_is_told_once(tmp_path: Path) -> None:
    write(_with_one_that_does_not_start(MadeUpStore()), COURSE, tmp_path)
    page = (tmp_path / "submissions" / "zoe" / "report.html").read_text(encoding="utf-8")
    assert page.count('class="failure"') == 1
    assert "8 tests break the same rule in every run" in page
    assert len(list(tmp_path.glob("submissions/zoe/failures/*"))) == 2


@pytest.mark.slow
def test_one_that_does_not_start_does_not_say_which_tests_are_hard(tmp_path: Path) -> None:
    write(_with_one_that_does_not_start(a_class(4)), COURSE, tmp_path)
    hardest = (tmp_path / "index.html").read_text(encoding="utf-8").split('<h2 id="hardest"')[1].split("<h2")[0]
    assert "start" not in hardest


def test_the_report_says_what_points_are_given_for(tmp_path: Path) -> None:
    odd = replace(COURSE.tests[0], policy="threshold", threshold=0.85)
    write(a_class_of_one("no leader"), a_course([odd, *COURSE.tests[1:]]), tmp_path)
    page = (tmp_path / "submissions" / "ada" / "report.html").read_text(encoding="utf-8")
    assert "This test earns its points if at least 85 % of its runs pass." in page
    assert "A test earns points in proportion to its runs that pass." in page


def test_a_class_without_failures_has_no_sections_about_them(tmp_path: Path) -> None:
    write(a_class(1), COURSE, tmp_path)
    ids = _read(tmp_path / "index.html").ids
    assert {"scores", "submissions"} <= ids
    assert not ids & {"hardest", "mistakes", "unresolved", "flaky"}


def test_an_empty_class_has_a_page(tmp_path: Path) -> None:
    write(MadeUpStore(), COURSE, tmp_path)
    assert "submissions graded" in (tmp_path / "index.html").read_text(encoding="utf-8")


def test_a_report_is_shown_and_cut_when_it_is_endless(tmp_path: Path) -> None:
    store = a_class_of_one("no leader")
    failed = next(run for run in store.outcomes(store.taken[0].digest) if run.status is FAILED)
    store.kept[failed.job] = {"report.txt": b"line\n" * 100_000, "timeline.html": b"<p>"}
    write(store, COURSE, tmp_path)
    page = (tmp_path / "submissions" / "ada" / "report.html").read_text(encoding="utf-8")
    assert f"The full text is in failures/{failed.job.test}-seed-{failed.job.seed}/report.txt" in page
    assert len(page) < 100_000


@pytest.mark.weekly
@IN_LIGHT_AND_DARK
def test_pages_fit_the_screen_and_can_be_read(tmp_path: Path, open_in_browser: Callable[..., Any]) -> None:
    write(a_class(6, verdict=lambda place: "x" * 400), COURSE, tmp_path)
    for page in ("index.html", "submissions/student-05/report.html", "submissions/zz-broken/report.html"):
        opened = open_in_browser(tmp_path / page)
        for width in (360, 1280):
            opened.set_viewport_size({"width": width, "height": 800})
            assert opened.evaluate("document.documentElement.scrollWidth") <= width
        assert opened.evaluate(_LEAST_CONTRAST) >= 4.5
        assert opened.evaluate("[...document.querySelectorAll('table')].every(t => t.caption && t.tHead)")


@pytest.mark.slow
def test_names_are_not_broken_where_there_is_room(tmp_path: Path, open_in_browser: Callable[..., Any]) -> None:
    store = a_class(6, verdict=lambda place: f"{'ABCDE'[place % 5]} no leader" * 30)
    for place, name in enumerate(("alice", "barbara", "charlie", "mallory", "desdemona", "frank")):
        store.taken[place] = replace(store.taken[place], name=name)
    write(store, COURSE, tmp_path)
    page = open_in_browser(tmp_path / "index.html")
    page.set_viewport_size({"width": 1280, "height": 800})
    links = "[...document.querySelectorAll('tbody a')]"
    assert page.evaluate(f"{links}.filter(link => link.getClientRects().length > 1).map(link => link.text)") == []


@pytest.mark.slow
def test_a_student_comes_from_the_class_to_a_failure_by_keyboard(
    tmp_path: Path, open_in_browser: Callable[..., Any]
) -> None:
    write(a_class(6), COURSE, tmp_path)
    page = open_in_browser(tmp_path / "submissions" / "student-05" / "report.html")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    assert page.evaluate("location.hash") == "#2A-test_re_election", "the costliest failure comes first"
    assert page.evaluate("document.querySelector('details').open"), "the report's story is in plain view"
    assert "seed" in page.inner_text("details pre")
    page.evaluate("document.querySelector('summary').focus()")
    page.keyboard.press("Enter")
    assert not page.evaluate("document.querySelector('details').open")


@pytest.mark.slow
def test_the_lanes_of_a_reports_diagram_have_no_gaps(tmp_path: Path, open_in_browser: Callable[..., Any]) -> None:
    store = a_class_of_one("no leader")
    failed = next(run for run in store.outcomes(store.taken[0].digest) if run.status is FAILED)
    diagram = "┃──►│\n╏◄╌╌┊\n"
    store.kept[failed.job] = {"report.txt": diagram.encode()}
    write(store, COURSE, tmp_path)
    report = open_in_browser(tmp_path / "submissions" / "ada" / "report.html").locator("details pre")

    gap = report.evaluate("""(it) => {
        const range = document.createRange();
        range.selectNodeContents(it);
        const lines = [...range.getClientRects()].filter((line) => line.width);
        return lines.at(-1).top - lines[0].bottom;
    }""")

    assert report.inner_text() == diagram
    assert gap < 1


_LEAST_CONTRAST = """() => {
  const parse = colour => colour.match(/[\\d.]+/g).map(Number);
  const linear = v => v <= 10 ? v / 3294.6 : ((v / 255 + .055) / 1.055) ** 2.4;
  const light = ([r, g, b]) => [r, g, b].map(linear)
    .reduce((sum, v, i) => sum + v * [.2126, .7152, .0722][i], 0);
  const behind = node => {
    for (; node; node = node.parentElement) {
      const colour = parse(getComputedStyle(node).backgroundColor);
      if (colour.length < 4 || colour[3] > 0) return colour;
    }
    return [255, 255, 255];
  };
  let least = 21;
  for (const node of document.querySelectorAll('body *')) {
    const said = [...node.childNodes].some(child => child.nodeType === 3 && child.data.trim());
    if (!said || node.closest('svg')) continue;
    const [a, b] = [light(parse(getComputedStyle(node).color)), light(behind(node))].sort((x, y) => y - x);
    least = Math.min(least, (a + .05) / (b + .05));
  }
  return least;
}"""
"""The least contrast of any text to what is behind it."""
