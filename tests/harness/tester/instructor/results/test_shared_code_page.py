"""In Chromium, an instructor gets from the class page to the code that two submissions share."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tester.instructor.grade import command as grade
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.similar.test_similar import OTHER, OWN, disguised

pytestmark = pytest.mark.slow

MARKUP = b"  # </pre><script>alert(1)</script>"
COPY = {path: disguised(source).replace(b"  # mine", MARKUP) for path, source in OTHER.items()}
CLASS = {"<b>ann": OTHER, "bo": COPY, **{f"twin-{number:02}": OWN for number in range(11)}}


def grade_in(folder: Path) -> Path:
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setattr(grade, "_make_missing_runs", lambda *_: None)
        Path("seeds").write_text("1")
        code, printed = run_tester("grade", "class", "--parts=2A", "--seeds=seeds", "--out=g", "--allow-unsandboxed")
    assert code in (0, 1), printed
    return folder / "g"


@pytest.fixture(scope="module")
def results(tmp_path_factory) -> Path:
    folder = tmp_path_factory.mktemp("course")
    for name, files in CLASS.items():
        make_folder(folder / "class" / name, files)
    return grade_in(folder)


@pytest.mark.parametrize("width", [390, 1366], ids=["phone", "laptop"])
def test_a_row_leads_to_the_shared_passages_with_their_files_and_lines(results, browser, width):
    with browser.new_page(viewport={"width": width, "height": 768}) as page:
        page.goto((results / "index.html").as_uri())
        twins, pair = page.locator("section:has(#similar) tbody tr").all()
        assert twins.inner_text().count("twin-") == 11

        pair.get_by_role("link").click()

        first, second = page.locator(".passage").first.locator("figure").all()
        for side, name in ((first, "<b>ann"), (second, "bo")):
            assert side.locator("strong").inner_text() == name
            lines = CLASS[name][side.locator("figcaption code").inner_text()].decode().split("\n")
            line = side.locator("mark").first
            assert line.text_content().strip() == lines[int(line.get_attribute("data-line")) - 1].strip()
        assert MARKUP.decode() in second.text_content()
        assert (first.bounding_box()["y"] == second.bounding_box()["y"]) == (width > 390), "side by side"
        assert page.evaluate("document.documentElement.scrollWidth") <= width

        page.get_by_role("link").click()
        assert page.url.endswith("/g/index.html#similar")


def test_git_does_not_take_the_pages_and_a_page_goes_with_its_pair(tmp_path):
    for name in ("ann", "bo"):
        make_folder(tmp_path / "class" / name, OWN)
    [page] = grade_in(tmp_path).glob("similar-code/*")
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    assert subprocess.run(["git", "check-ignore", "-q", page], cwd=tmp_path, check=False).returncode == 0

    make_folder(tmp_path / "class" / "bo", OTHER)
    assert not (grade_in(tmp_path) / "similar-code").exists()
