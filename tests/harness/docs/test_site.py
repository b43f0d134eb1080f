"""The site and its figures are made without a warning, and no link leads nowhere."""

from __future__ import annotations

import html
import importlib
import os
import re
import subprocess
import sys
from html.parser import HTMLParser
from pathlib import Path
from types import ModuleType
from unittest.mock import patch
from urllib.parse import unquote

import pytest

from tester.base.pages.document import chart_page
from tester.base.pages.markup import Markup
from tester.instructor.release import solution_lines
from tester.instructor.release.front_files import filled
from tester.instructor.release.page_checks import leaks_in_pages
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.students_tree import dead_links
from tests.harness.docs.documents import DOCS, ROOT
from tests.harness.pages import IN_LIGHT_AND_DARK, Page

FIGURES = DOCS / "figures"
TERMINALS = {FIGURES / "demo_report.svg", FIGURES / "scenario_screen.svg"}
DRAWINGS = sorted(set(FIGURES.glob("*.svg")) - TERMINALS)


def script(folder: Path, name: str, monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """A module of docs, which are no package."""
    monkeypatch.syspath_prepend(str(folder))
    return importlib.import_module(name)


# ------------------------------------------------------------------ the site


@pytest.fixture(scope="module")
def site(tmp_path_factory) -> Path:
    """The site, as `make docs` makes it."""
    out: Path = tmp_path_factory.mktemp("site")
    for module in ("sphinx", "furo", "myst_parser"):
        pytest.importorskip(module, reason=f"there is no {module} here: pip install 'raftlab[docs]'")
    made = subprocess.run(
        [sys.executable, "-m", "sphinx", "-q", "-n", "-W", "--keep-going", "-b", "html", str(DOCS), str(out)],
        env={**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT), *sys.path])},
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    assert made.returncode == 0, made.stderr
    return out


class Links(HTMLParser):
    """What a page of the site links to and loads, and what in it can be linked to."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.targets: list[str] = []
        self.ids: set[str] = set()
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if name in ("href", "src") and value:
                self.targets.append(value)
            if name in ("id", "name") and value:
                self.ids.add(value)


@pytest.mark.weekly
def test_the_site_is_made_without_a_warning_and_all_its_links_lead_somewhere(site):
    pages = {page: Links(page.read_text(encoding="utf-8")) for page in site.rglob("*.html")}
    assert len(pages) > 60, "pages, and the runs in them"
    wrong = []
    for page, links in pages.items():
        for target in links.targets:
            if re.match(r"(https?|mailto|data|javascript):", target):
                continue
            file, _, anchor = unquote(target).partition("#")
            path = (page.parent / file.partition("?")[0]).resolve() if file else page
            is_there = path.exists() and (not anchor or path not in pages or anchor in pages[path].ids)
            if not is_there:
                wrong.append(f"{page.relative_to(site)}: {target}")
    assert not wrong


@pytest.mark.weekly
def test_the_sidebar_has_one_section_for_each_reader(site):
    assert (site / "index.html").read_text(encoding="utf-8").count('class="toctree-l1') == 5


@pytest.mark.weekly
def test_the_sidebar_has_six_entries_for_students_and_each_page_once(site):
    front = (site / "index.html").read_text(encoding="utf-8")
    rows = re.findall(r'<li class="toctree-l(\d)[^>]*><a [^>]*href="([^"]+)"', front)
    sections = "".join(depth for depth, _ in rows).split("1")[1:]
    pages = {page.relative_to(site).as_posix() for page in site.rglob("*.html")}
    unlisted = re.compile(r"(index|genindex|search|py-modindex)\.html|(timelines|print|_static)/.*")

    assert rows[0] == ("1", "guides/student.html")
    assert sections[0].count("2") == 6
    assert sorted(address for _, address in rows) == sorted(page for page in pages if not unlisted.fullmatch(page))
    assert "../handouts/2d.html" in Links(article_of(site / "menu" / "the-parts.html")).targets


def article_of(page: Path) -> str:
    return page.read_text(encoding="utf-8").partition("<article")[2].partition("</article>")[0]


@pytest.mark.slow
def test_each_group_of_the_students_menu_has_a_file_for_its_page(monkeypatch):
    released = [file for file in load_manifest(ROOT).released() if re.fullmatch(r"docs/.*\.md", file)]
    pages = [file.removeprefix("docs/").removesuffix(".md") for file in released]
    branch_by_page = script(DOCS, "navigation", monkeypatch).branches(pages, pages)
    groups = {DOCS / f"{page}.rst" for page, branch in branch_by_page.items() if branch.title}
    assert groups == {*DOCS.glob("menu/*")}


@pytest.mark.slow
def test_no_page_leads_students_to_a_solution_or_needs_a_page_that_they_lack():
    manifest = load_manifest(ROOT)
    released = manifest.released()
    pages = {file: manifest.text(file) for file in released if file.endswith(".md")} | {
        "README.md": filled(manifest, "README.md")
    }
    of_the_project = re.compile(r"make (?:demo|lab)\b|raftlab\.new|tester (?:demo|plant)")

    assert of_the_project.search(manifest.text("README.md"))
    assert [(file, found) for file, text in pages.items() for found in of_the_project.findall(text)] == []
    lacking = {Path(link["target"]).name for file, text in pages.items() for link in dead_links(file, text, released)}
    assert lacking == {"journal.md", "porcupine.md", "sandbox.md"}, "in a lab, these links become plain words"


@pytest.mark.weekly
def test_each_run_that_is_told_is_in_its_page(site, monkeypatch):
    timelines = script(DOCS, "timelines", monkeypatch)
    texts = [page.read_text(encoding="utf-8") for page in site.rglob("*.html")]
    for name in timelines.names():
        run = site / "timelines" / f"{name}.html"
        assert f"<title>{name}: test_" in run.read_text(encoding="utf-8")
        told = [text for text in texts if f'<iframe src="../timelines/{name}.html"' in text]
        assert len(told) == 1, f"{name} is shown in {len(told)} pages"
        if (site / "timelines" / f"{name}-history.html").exists():
            assert f"timelines/{name}-history.html" in told[0]
    assert (site / "timelines" / "never-maybe-history.html").exists()


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("page", "said"),
    [
        ("reference/raft", "raft.Raft.append_entries"),
        ("reference/kvraft", "kvraft.RSM.submit"),
        ("reference/mapreduce", "mapreduce.Coordinator"),
        ("reference/shardkv", "shardkv.Controller"),
        ("reference/txnkv", "txnkv.TxnClerk"),
        ("reference/labrpc", "labrpc.Persister.save"),
        ("reference/tester", "tester.clusters.raft_cluster.RaftCluster.one_leader"),
        ("reference/porcupine", "tester.porcupine.check_operations"),
    ],
)
def test_the_reference_has_all_packages(site, page, said):
    assert f'id="{said}"' in (site / f"{page}.html").read_text(encoding="utf-8")


@pytest.mark.weekly
@IN_LIGHT_AND_DARK
@pytest.mark.parametrize("width", [390, 1280], ids=["phone", "desktop"])
def test_pages_fit_and_their_runs_are_drawn(site, browser, width, color_scheme):
    context = browser.new_context(viewport={"width": width, "height": 850}, color_scheme=color_scheme)
    page = context.new_page()
    said: list[str] = []
    page.on("pageerror", lambda error: said.append(str(error)))
    for name in ("index", "handouts/3a", "gallery/double-vote", "reference/porcupine", "crosswalk", "service/index"):
        page.goto((site / f"{name}.html").as_uri())
        wider = page.evaluate("document.documentElement.scrollWidth - window.innerWidth")
        assert wider <= 0, f"{name} is {wider} px wider than {width} px"
    page.goto((site / "gallery" / "double-vote.html").as_uri())
    page.locator("figure.timeline").scroll_into_view_if_needed()
    run = page.frame_locator("figure.timeline iframe")
    run.locator("html[data-ready=true]").wait_for(state="attached", timeout=30_000)
    assert "server 0 voted for 6 and for 5" in run.locator("body").inner_text()
    assert said == []
    context.close()


def highlighted(lines: list[str]) -> bytes:
    return "".join(f"<span>{html.escape(word)}</span> " for line in lines for word in line.split(" ")).encode()


@pytest.mark.slow
def test_lines_of_the_solution_are_found_in_any_kind_of_file():
    source = (ROOT / "raft" / "raft.py").read_bytes()
    lines = [line.strip() for line in source.decode().splitlines() if "self." in line and len(line.strip()) > 60]
    packed = chart_page("", "", css=Markup(""), js=Markup(""), data=lines[:3]).encode()
    wrong = {
        "raft.py": source,
        "page.html": highlighted(lines[:3]),
        "run.html": packed,
        "long.html": highlighted(lines),
    }
    files = {**wrong, "short.html": highlighted(lines[:3]), "plain.html": b"<p>Raft</p>"}
    with patch.object(solution_lines, "Search", wraps=solution_lines.Search) as search:
        assert leaks_in_pages(ROOT, files, quoting=["short.html", "long.html"]).keys() == wrong.keys()
    assert search.call_count == 1, "the solution's lines must be indexed once, and not for each page"


# ------------------------------------------------------------------ figures


@pytest.mark.slow
def test_figures_are_what_their_scripts_draw(monkeypatch):
    made = script(FIGURES, "make", monkeypatch).made_files()
    assert {path.name for path in made} == {path.name for path in DRAWINGS}
    old = [path.name for path, text in made.items() if path.read_text(encoding="utf-8") != text]
    assert not old, f"make stories draws {', '.join(old)} anew"


@pytest.mark.slow
def test_the_readme_shows_the_report_that_the_demo_prints(monkeypatch):
    demo_report = script(FIGURES, "demo_report", monkeypatch)
    assert demo_report.FILE.read_text(encoding="utf-8") == demo_report.picture(), "run: make stories"
    first_picture = re.search(r"!\[.*?\]\((.+?)\)|<img", (ROOT / "README.md").read_text(encoding="utf-8"))
    assert ROOT / first_picture[1] == demo_report.FILE


@pytest.mark.parametrize("figure", DRAWINGS, ids=lambda path: path.stem)
def test_a_figure_is_text_in_both_schemes_and_fits_a_phone(figure):
    text = figure.read_text(encoding="utf-8")
    assert "prefers-color-scheme: dark" in text
    assert len(re.findall("<text ", text)) >= 10
    width = re.search(r'viewBox="0 0 (\d+) ', text)
    assert width is not None
    assert int(width[1]) <= 420
    assert "<title>" in text
    assert Page(text).loads == []
    light, dark = (set(re.findall(r"--([\w-]+):", each)) for each in text.split("@media")[:2])
    assert light == dark, "each colour is there in both"
    assert set(re.findall(r"var\(--([\w-]+)\)", text)) <= light


def test_a_text_that_does_not_fit_its_place_is_an_error(monkeypatch):
    drawing = script(FIGURES, "drawing", monkeypatch).Drawing(200, 100, "a figure")
    drawing.box(10, 10, 100, 40, "it fits")
    with pytest.raises(ValueError, match="of the 94 that its box has"):
        drawing.box(10, 10, 100, 40, "this is too long for a small box")
    with pytest.raises(ValueError, match="goes from 150"):
        drawing.text(150, 50, "off the edge")


def test_a_figure_that_is_too_wide_for_a_phone_is_an_error(monkeypatch):
    with pytest.raises(ValueError, match="700 wide"):
        script(FIGURES, "drawing", monkeypatch).Drawing(700, 100, "a figure")
