"""A file under `publish` goes out only once it can earn nobody points, or on its date."""

from __future__ import annotations

import datetime
import re
from pathlib import Path
from types import SimpleNamespace

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_file import load_course
from tester.course.update.marker import Marker
from tester.instructor.release import publication
from tester.instructor.release.course_pages import course_pages, page_warnings
from tester.instructor.release.own_files import check_own_files
from tester.instructor.release.publication import PrivateFile, stop_unless_published
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.spreadsheets.archives import zipped
from tests.harness.conftest import ROOT
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

COURSE = Path("course.toml")
RULES = """\
parts = ["2A", "2B", "3A"]
timezone = "UTC"
late.percent_per_day = 100
part.2A.due = 2030-10-01T12:00:00
part.2B.due = 2030-10-10T12:00:00
part.3A.due = 2030-10-20T12:00:00
"""
PAGE = "docs/handouts/0-review.md"
ANSWERS = (ROOT / "docs/teaching/answers/2a.md").read_bytes()


@pytest.fixture(autouse=True)
def on(tmp_path, monkeypatch):
    """Goes to an empty folder, and returns a function that sets the clock to a day of 2030."""
    monkeypatch.chdir(tmp_path)

    def set_day(day: str) -> None:
        now = datetime.datetime.fromisoformat(f"2030-{day} 18:00Z")
        monkeypatch.setattr(publication, "time", SimpleNamespace(time=now.timestamp))

    return set_day


def course_with(publish: str, rules: str = RULES):
    COURSE.write_text(f"{rules}instructor.publish = {publish}")
    return load_course(COURSE)


def refusal_of(course, earlier: Marker | None = None) -> str:
    """Returns why a page with the answers of part 2A must stay back, or "" if it may go out."""
    try:
        stop_unless_published(course, {PAGE: PrivateFile(["an answer"], ["2A"])}, "it is private", earlier)
    except UsageError as error:
        return str(error)
    return ""


def test_each_file_waits_for_the_parts_that_it_gives_away(on):
    files = {
        "docs/answers.md": ANSWERS,
        "docs/2a.zip": zipped({"a": (ROOT / "raft/raft.py").read_bytes()}),
        "docs/two.md": ANSWERS + (ROOT / "docs/teaching/answers/3a.md").read_bytes(),
        "docs/answers/2b.pdf": b"%PDF-1.7",
        "docs/in-my-own-words.md": b"Terms are clocks.",
        "docs/not-in-the-course.py": (ROOT / "mapreduce/worker.py").read_bytes(),
    }
    course = course_with(str([*files]))
    on("10-05")

    with pytest.raises(UsageError) as refusal:
        check_own_files(load_manifest(ROOT), course, (), files)

    assert dict(re.findall(r"(\S+) is listed .* part (\w+) can earn", str(refusal.value))) == {
        "docs/2a.zip": "2B",
        "docs/two.md": "3A",
        "docs/answers/2b.pdf": "2B",
        "docs/in-my-own-words.md": "2B",
    }


@pytest.mark.parametrize("value", [f'["{PAGE}"]', f'{{"{PAGE}" = true}}', f'{{"./{PAGE}" = 2030-03-01}}'])
def test_last_semesters_key_waits_until_no_work_can_earn_points(on, value):
    course = course_with(value, f"{RULES}late.slip_days = 2\n")
    on("09-01")
    assert "until 2030-10-03 12:00" in refusal_of(course)
    on("10-02")
    assert refusal_of(course)
    on("10-03")
    assert not refusal_of(course)


@pytest.mark.parametrize(
    "rules",
    [RULES, RULES.replace("late.percent_per_day = 100", ""), 'parts = ["2A"]\n'],
    ids=["an open part", "free late days", "no dates and no time zone"],
)
@pytest.mark.parametrize("value", ['["other.md"]', f'["{PAGE}", "other.md"]'], ids=["not listed", "listed"])
def test_the_advice_publishes_the_file_today_and_in_later_updates(on, rules, value):
    on("09-01")
    [advice] = re.findall(r"`publish = (.*?)`", refusal_of(course_with(value, rules)))

    course = course_with(advice, rules)

    assert not refusal_of(course)
    assert (course.instructor.published_files, [*course.publish_dates]) == ({PAGE, "other.md"}, [PAGE])
    on("09-20")
    first_release = datetime.datetime.fromisoformat("2030-09-01 18:00Z")
    assert not refusal_of(course, Marker((), {}, first_issued=first_release))


def test_a_page_and_its_attachments_stay_back_until_its_date(on):
    make_folder(Path(), {PAGE: b"[code](../code.zip)", "docs/code.zip": b""})
    course, manifest = course_with(f'{{"{PAGE}" = 2030-09-15}}'), load_manifest(ROOT)

    on("09-14")
    assert course_pages(manifest, course) == {}
    assert PAGE not in " ".join(page_warnings(manifest, course, ()))
    assert "only from 2030-09-15" in refusal_of(course), "a file that cannot be held back stops the command"

    on("09-15")
    assert [*course_pages(manifest, course)] == ["docs/code.zip", PAGE]
    assert not refusal_of(course)


@pytest.mark.parametrize("value", ['{"a.md" = "soon"}', "{a.md = 2030-09-15}"], ids=["a text", "no quotes"])
def test_a_wrong_date_is_refused_with_an_example(value):
    with pytest.raises(UsageError, match=r"publish\.a.* not a date"):
        course_with(value)
