"""`tester handouts` prints a course's handouts, and makes a website of them."""

from __future__ import annotations

import base64
import importlib
import re
import sys
from pathlib import Path

import pytest

from tester.instructor.printing import command
from tester.instructor.printing.pages import Pages, light
from tester.instructor.release.release_rules import load_manifest
from tests.harness.conftest import ROOT
from tests.harness.docs.test_site import Links
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder

PICTURE = b"\x89PNG\xff\0"


@pytest.fixture(scope="module")
def pages() -> Pages:
    manifest = load_manifest(ROOT)
    files = [file for file in manifest.released() if file.startswith("docs/") or file == "pyproject.toml"]
    return Pages({file: manifest.places[file].read_bytes() for file in files}, "", "a4")


@pytest.fixture
def course(tmp_path, monkeypatch):
    """A course's folder. In place of a PDF file, the command writes the HTML that it would convert."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "_pdf_maker", lambda: str.encode)
    rules = b'name = "<b>A & B</b>"\nparts = ["2B"]\ndue = 2030-10-01T23:59:00Z\ninstructor.paper = "letter"\n'
    own = {"docs/handouts/2b-ours.md": b"<!-- to do -->\n![x](2b.png)\n", "docs/handouts/2b.png": PICTURE}
    make_folder(tmp_path, {"course.toml": rules, **own})


@pytest.mark.smoke("tester handouts")
def test_a_course_gets_its_own_handouts_and_no_outdated_file_stays(course):
    assert run_tester("handouts")[0] == 0

    printed = {file.stem: file.read_text() for file in Path("handouts").glob("*.pdf")}
    assert printed.keys() == {"0", "2b", "2b-ours", "asyncio", "simulator", "storms", "threads", "all"}
    for text in (printed["2b"], printed["all"], Path("handouts/2b.html").read_text()):
        assert "1 October 2030" in text
        assert "size: letter" in text
        assert "&lt;b&gt;A &amp; B&lt;/b&gt;" in text
        assert "<b>" not in text
    assert f"data:image/png;base64,{base64.b64encode(PICTURE).decode()}" in printed["2b-ours"]
    assert "to do" not in printed["2b-ours"]

    Path("handouts/slides.pdf").touch()
    assert run_tester("handouts", "--no-pdf")[0] == 0
    assert [file.name for file in Path("handouts").glob("*.pdf")] == ["slides.pdf"]


@pytest.mark.parametrize(
    ("arguments", "said"),
    [("grades", "might be overwritten"), ("course.toml", "is a file"), ("--paper a5", "use a4 or letter")],
)
def test_a_mistake_is_named(course, arguments, said):
    make_folder(Path(), {"grades/index.html": b"the class page"})
    code, printed = run_tester("handouts", *arguments.split())
    assert (code, said in printed) == (2, True)
    assert Path("grades/index.html").read_bytes() == b"the class page"


def test_the_missing_extra_is_named_before_anything_is_written(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "weasyprint", None)
    code, printed = run_tester("handouts", str(tmp_path / "out"))
    assert (code, "extra `docs`" in printed, (tmp_path / "out").exists()) == (2, True, False)


def test_a_handout_that_quotes_the_solution_is_not_printed(course, pages, monkeypatch):
    quoting = b"```python\n" + (ROOT / "kvraft" / "clerk.py").read_bytes() + b"```\n"
    monkeypatch.setattr(command, "checked_tree", lambda *_: {**pages.tree, "docs/handouts/3a.md": quoting})
    code, printed = run_tester("handouts")
    assert (code, Path("handouts").exists()) == (2, False)
    assert re.search(r"3a\.html:\d+ contains a line of the solution", printed)


def test_every_link_of_the_website_and_of_the_booklet_leads_somewhere(pages):
    site = {name: Links(page) for name, page in pages.site([]).items()}
    site["booklet"] = Links(pages.booklet([file for file in pages.files if "/handouts/" in file]))
    assert {f"{page.stem}.html" for page in (ROOT / "docs/handouts").glob("*.md")} < site.keys()
    for name, links in site.items():
        for target in (target for target in links.targets if not target.startswith(("https://", "data:image/svg"))):
            file, _, anchor = target.partition("#")
            assert anchor in {"", *site[file or name].ids}, f"{name}: {target}"


def test_a_handout_that_is_handed_out_alone_links_to_no_other_file(pages):
    page = pages.on_paper("docs/handouts/2b.md")
    assert 'storm <span class="where">(docs/handouts/storms.md)</span>' in page
    assert all(target.startswith(("https://", "data:")) for target in Links(page).targets)


def test_a_picture_is_printed_in_its_light_colours():
    picture = (ROOT / "docs/handouts/vote-outlives-its-term-picture.svg").read_text(encoding="utf-8")
    printed = light(picture)
    for of_the_screen in ("var(", "@media", "#0d1117"):
        assert of_the_screen in picture
        assert of_the_screen not in printed
    assert "#ffffff" in printed


@pytest.mark.exhaustive
@pytest.mark.parametrize(("paper", "width"), [("a4", 595), ("letter", 612)])
def test_a_handout_is_a_pdf_on_the_chosen_paper(pages, paper, width):
    try:
        weasyprint = importlib.import_module("weasyprint")
    except ImportError:
        pytest.skip("there is no WeasyPrint here: pip install 'raftlab[docs]'")
    except OSError as error:
        pytest.skip(f"WeasyPrint does not find Pango: {error}")
    page = Pages(pages.tree, "", paper).on_paper("docs/handouts/2a.md")
    content = weasyprint.HTML(string=page).write_pdf(uncompressed_pdf=True)
    assert 2 <= len(re.findall(rb"/Type /Page\b", content)) <= 8, "pages"
    assert f"/MediaBox [0 0 {width}".encode() in content
