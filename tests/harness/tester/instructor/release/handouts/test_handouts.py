"""`tester handouts` prints a course's handouts, and makes a website of them."""

from __future__ import annotations

import base64
import importlib
import re
import subprocess
import sys
import textwrap
from pathlib import Path
from types import ModuleType

import pytest

from tester.base.course_parts import use_course
from tester.course.update.changes import Release
from tester.instructor.release.handouts import command, website
from tester.instructor.release.handouts.pages import Pages, light
from tester.instructor.release.handouts.pdf_files import Printout, pdf_files, weasy_printer
from tester.instructor.release.handouts.story_runs import Story, story_pages
from tester.instructor.release.release_rules import load_manifest
from tester.parts import PARTS
from tests.harness.conftest import ROOT
from tests.harness.docs.test_site import Links
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder

OWN_PAGE = "docs/handouts/ours.md"
PICTURE = b"\x89PNG\xff\0"


@pytest.fixture(scope="module")
def pages() -> Pages:
    manifest = load_manifest(ROOT)
    files = [file for file in manifest.released() if file.startswith("docs/") or file == "pyproject.toml"]
    return Pages({file: manifest.places[file].read_bytes() for file in files}, "", "a4")


@pytest.fixture
def course(tmp_path, monkeypatch):
    """A course's folder. The command makes no runs, and writes the HTML that it would convert in place of a PDF."""
    monkeypatch.setattr(website, "story_pages", lambda name: {f"timelines/{name}.html": b""})
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "weasy_printer", lambda: lambda html: Printout(html.encode, end=1.0))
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
        assert "&lt;b&gt;A &amp; B&lt;/b&gt;" in text
        assert "<b>" not in text
    assert "size: letter" in printed["2b"]
    assert f"data:image/png;base64,{base64.b64encode(PICTURE).decode()}" in printed["2b-ours"]
    assert "to do" not in printed["2b-ours"]

    make_folder(Path("handouts"), {"slides.pdf": b"", "static/logo.png": b""})
    Path("course.toml").write_text(Path("course.toml").read_text().replace('["2B"]', '["2A"]'))
    assert len([*Path("handouts").rglob("no-consistency-check.html")]) == 1
    assert run_tester("handouts", "--no-pdf")[0] == 0
    assert [file.name for file in Path("handouts").glob("*.pdf")] == ["slides.pdf"]
    assert Path("handouts/static/logo.png").exists()
    assert [*Path("handouts").rglob("no-consistency-check.html"), *Path("handouts").glob("2b*")] == []


@pytest.mark.parametrize(
    ("arguments", "said"),
    [("grades", "might be overwritten"), ("course.toml", "is a file"), ("--paper a5", "use a4 or letter")],
)
def test_a_mistake_is_named(course, arguments, said):
    make_folder(Path(), {"grades/index.html": b"the class page"})
    code, printed = run_tester("handouts", *arguments.split())
    assert (code, said in printed) == (2, True)
    assert Path("grades/index.html").read_bytes() == b"the class page"


@pytest.mark.parametrize(("module", "option"), [("weasyprint", "--pdf"), ("furo", "--no-pdf")])
def test_the_missing_extra_is_named_before_anything_is_written(tmp_path, monkeypatch, module, option):
    monkeypatch.setitem(sys.modules, module, None)
    code, printed = run_tester("handouts", str(tmp_path / "out"), option)
    assert (code, "extra `docs`" in printed, (tmp_path / "out").exists()) == (2, True, False)


@pytest.mark.slow
def test_a_handout_that_quotes_the_solution_is_not_printed(course, pages, monkeypatch):
    quoting = b"```python\n" + (ROOT / "kvraft" / "clerk.py").read_bytes() + b"```\n"
    release = Release((), {**pages.tree, "docs/handouts/3a.md": quoting})
    monkeypatch.setattr(command, "unpacked_release", lambda *_: release)
    code, printed = run_tester("handouts")
    assert (code, Path("handouts").exists()) == (2, False)
    assert re.search(r"3a\.html:\d+ contains a line of the solution", printed)


@pytest.mark.slow
def test_private_text_that_only_the_website_shows_in_one_piece_is_found(course):
    Path("secret").write_text("0123456789abcdef" * 2)
    Path("docs/handouts/2b-ours.md").write_text("# Ours\n\n## 0123456789abcdef**0123456789abcdef**\n")
    code, printed = run_tester("handouts")
    assert (code, Path("handouts").exists()) == (2, False)
    assert re.findall(r"(\S+) contains your secret", printed) == ["2b-ours.html", "searchindex.js"]


@pytest.mark.slow
def test_a_told_run_is_the_same_in_a_course_with_a_part_of_its_own():
    without_course = story_pages("no-consistency-check")
    use_course(ROOT / "docs/examples/own_part/course.toml")
    assert story_pages("no-consistency-check") == without_course
    assert "7A" in PARTS


@pytest.mark.slow
def test_building_the_website_prints_nothing_and_turns_no_logging_on():
    program = """
        import logging
        from tester.instructor.release.handouts.sphinx_site import WebPage, built_site
        built_site("a", {"index": WebPage("<h1>a</h1>")})
        logging.getLogger("weasyprint.progress").info("a step")
    """
    ended = subprocess.run([sys.executable, "-c", textwrap.dedent(program)], capture_output=True, check=True)
    assert ended.stdout + ended.stderr == b""


@pytest.mark.slow
def test_a_run_that_cannot_be_made_is_left_out_with_a_warning(pages, monkeypatch):
    monkeypatch.setattr(Story, "is_told_by", lambda *_: False)
    one_page = Pages({path: pages.tree[path] for path in ["docs/handouts/3a.md"]}, "", "a4")
    files, [warning] = website.told_runs(one_page)
    assert (files, warning.startswith("3a.html lacks")) == ({}, True)


@pytest.mark.slow
def test_every_link_of_the_booklet_leads_somewhere(pages):
    links = Links(pages.booklet({file: 1.4 for file in pages.files if "/handouts/" in file}))
    targets = {target for target in links.targets if not target.startswith(("https://", "data:image/svg"))}
    assert "#2a" in targets
    assert targets <= {f"#{anchor}" for anchor in links.ids}


@pytest.mark.slow
def test_a_handout_that_is_handed_out_alone_links_to_no_other_file(pages):
    page = pages.on_paper("docs/handouts/2b.md", 1.4)
    assert all(target.startswith(("https://", "data:")) for target in Links(page).targets)


def with_page(pages: Pages, text: str) -> Pages:
    return Pages({**pages.tree, OWN_PAGE: f"# Ours\n\n{text}\n".encode()}, "", "a4")


@pytest.mark.parametrize("tag", ['<img width="9" src="{}">', "<IMG alt='a > b'\nSRC='{}'/>", "<img src={} width=9>"])
def test_a_picture_in_html_is_embedded(pages, tag):
    page = with_page(pages, tag.format("../figures/preemption.svg")).on_paper(OWN_PAGE, 1.4)
    assert [target.partition(",")[0] for target in Links(page).targets] == ["data:image/svg+xml;base64"]


@pytest.mark.weekly
def test_a_file_is_on_the_website_while_a_page_links_to_it(course):
    page = Path("docs/handouts/2b-ours.md")
    page.write_text("<a class=x href='2b.pdf'>slides</a>")
    Path("docs/handouts/2b.pdf").write_bytes(b"%PDF")

    run_tester("handouts")
    [target] = re.findall(r'href="([^"]+)">slides', Path("handouts/2b-ours.html").read_text())
    assert Path("handouts", target).read_bytes() == b"%PDF"

    page.write_text("no slides")
    run_tester("handouts")
    assert not Path("handouts", target).exists()


@pytest.mark.slow
def test_another_course_file_does_not_replace_the_handouts(course):
    Path("monday.toml").write_text("")
    run_tester("handouts", "--no-pdf")
    code, printed = run_tester("handouts", "--no-pdf", "--course", "monday.toml")
    assert (code, "belong to course.toml" in printed) == (2, True)


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["index", "search"])
def test_a_linked_page_does_not_replace_a_page_of_the_website(course, name):
    make_folder(Path(), {"docs/handouts/0-ours.md": f"[a](../{name}.md)".encode(), f"docs/{name}.md": b""})
    code, printed = run_tester("handouts")
    assert (code, "would have the same name" in printed) == (2, True)


def test_on_paper_a_link_is_a_number_that_a_list_at_the_end_explains(pages):
    text = "[a](storms.md), [b](https://example.org/?x&y), [c](storms.md#top)"
    self_evident = "[above](#ours), [docs/rules.md](../rules.md), [part 2B](2b.md#requirements)"
    page = with_page(pages, f"{text}, {self_evident}").on_paper(OWN_PAGE, 1.4)
    assert re.findall(r"(\w)(?:</a>)?<sup>(\d)</sup>", page) == [("a", "1"), ("b", "2"), ("c", "1")]
    assert re.findall(r"<li>(.*?)</li>", page) == ["docs/handouts/storms.md", "https://example.org/?x&amp;y"]


@pytest.mark.slow
def test_the_website_needs_no_numbers_for_the_links_that_work(pages):
    page = with_page(pages, "[a](storms.md), [b](https://example.org), [c](../../raft/raft.py)").on_screen(OWN_PAGE)
    assert re.findall(r"(\w)(?:</a>)?<sup>(\d)</sup>", page) == [("c", "1")]


@pytest.mark.parametrize(("line", "is_wide"), [("<" * 90, False), ("x" * 100, True)])
def test_only_a_block_with_long_lines_extends_into_the_margins(pages, line, is_wide):
    page = with_page(pages, f"```console\n{line}\n```").on_paper(OWN_PAGE, 1.4)
    assert ('<pre class="wide">' in page) == is_wide


def test_a_command_stays_in_one_line_if_it_fits(pages):
    page = with_page(pages, f"`pytest --seed 1`, `a - b`, `pytest --seed 1 -k {'x' * 70}`").on_paper(OWN_PAGE, 1.4)
    assert re.findall(r'<code class="command">(.*?)</code>', page) == ["pytest --seed 1"]


@pytest.mark.parametrize(
    ("ends", "chosen"),
    [
        ({"1.4": 0.7}, "1.4"),
        ({"1.4": 0.5, "1.34": 0.9}, "1.34"),
        ({"1.4": 0.2, "1.34": 0.15, "1.28": 0.1, "1.48": 0.25, "1.22": 0.1, "1.56": 0.2}, "1.48"),
    ],
    ids=["full enough", "a page is saved", "nothing is enough"],
)
def test_the_lines_are_spaced_so_that_no_page_is_half_empty(pages, ends, chosen, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def printer(html: str) -> Printout:
        [line_height] = re.findall(r'style="line-height: ([\d.]+)"', html)
        return Printout(line_height.encode, ends[line_height])

    made = pdf_files(with_page(pages, "text"), [OWN_PAGE], printer)
    assert made == {"ours.pdf": chosen.encode(), "all.pdf": chosen.encode()}


@pytest.mark.parametrize(
    ("text", "usual_end", "laid_out"),
    [
        ("text", 0.2, ["1.4", "1.48"]),
        ("other text", 0.2, ["1.4", "1.34", "1.28", "1.48"]),
        ("text", 0.3, ["1.4", "1.34", "1.28", "1.48"]),
    ],
    ids=["nothing has changed", "another text", "other fonts"],
)
def test_the_spacing_is_searched_again_only_after_a_change(pages, text, usual_end, laid_out, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    ends, line_heights = {"1.4": 0.2, "1.34": 0.1, "1.28": 0.1, "1.48": 0.9}, []

    def printer(html: str) -> Printout:
        line_heights.extend(re.findall(r'style="line-height: ([\d.]+)"', html))
        return Printout(line_heights[-1].encode, ends[line_heights[-1]])

    pdf_files(with_page(pages, "text"), [OWN_PAGE], printer)
    line_heights.clear()
    ends["1.4"] = usual_end
    made = pdf_files(with_page(pages, text), [OWN_PAGE], printer)
    assert (line_heights[:-1], made["ours.pdf"]) == (laid_out, b"1.48")  # the last layout is that of all.pdf


def test_a_picture_is_printed_in_its_light_colours():
    picture = (ROOT / "docs/handouts/vote-outlives-its-term-picture.svg").read_text(encoding="utf-8")
    printed = light(picture)
    for of_the_screen in ("var(", "@media", "#0d1117"):
        assert of_the_screen in picture
        assert of_the_screen not in printed
    assert "#ffffff" in printed


@pytest.fixture
def weasyprint() -> ModuleType:
    try:
        return importlib.import_module("weasyprint")
    except ImportError:
        pytest.skip("there is no WeasyPrint here: pip install 'raftlab[docs]'")
    except OSError as error:
        pytest.skip(f"WeasyPrint does not find Pango: {error}")


@pytest.mark.weekly
def test_the_printer_measures_where_the_text_ends(pages, weasyprint):
    short, long = (with_page(pages, "A line.\n\n" * count).on_paper(OWN_PAGE, 1.4) for count in (2, 25))
    printer = weasy_printer()
    assert printer(short).end < 0.3 < printer(long).end < 1


@pytest.mark.weekly
def test_the_printer_notices_the_gap_before_a_report_that_moves_to_the_next_page(pages, weasyprint):
    report = "```text\n" + "a row\n" * 55 + "```\n"
    alone, moved = (with_page(pages, "A line.\n\n" * count + report).on_paper(OWN_PAGE, 1.4) for count in (0, 12))
    printer = weasy_printer()
    assert printer(moved).end < 0.5 < printer(alone).end


@pytest.mark.weekly
@pytest.mark.parametrize(("paper", "width"), [("a4", 595), ("letter", 612)])
def test_a_handout_is_a_pdf_on_the_chosen_paper(pages, weasyprint, paper, width):
    page = Pages(pages.tree, "", paper).on_paper("docs/handouts/2a.md", 1.4)
    content = weasyprint.HTML(string=page).write_pdf(uncompressed_pdf=True)
    assert 2 <= len(re.findall(rb"/Type /Page\b", content)) <= 8, "pages"
    assert f"/MediaBox [0 0 {width}".encode() in content


@pytest.mark.slow
def test_no_word_gets_a_line_of_its_own_because_the_space_after_it_does_not_fit(pages, weasyprint):
    paragraphs = [f"{'word ' * 12}{'l' * count} If `code` and more words" for count in range(1, 70)]
    own = Pages({**pages.tree, OWN_PAGE: "\n\n".join(paragraphs).encode()}, "", "a4")

    printed = weasyprint.HTML(string=own.on_paper(OWN_PAGE, 1.4)).render()

    boxes = (box for page in printed.pages for box in page._page_box.descendants())
    line_counts = {len(box.children) for box in boxes if (box.element_tag, type(box).__name__) == ("p", "BlockBox")}
    assert line_counts == {2}
