"""Takes screenshots of the story on the page of the README's failure. `make figures` runs it; it needs Chromium.

the run of demo_report.py --its page--> timeline_page_light.png, timeline_page_dark.png
"""

from __future__ import annotations

import shutil
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from demo_report import MISTAKE, SEED, TEST
from playwright.sync_api import ViewportSize, sync_playwright

from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.instructor import mutants
from tester.report.failures.evidence import Evidence
from tester.report.failures.folder import write_run
from tester.report.failures.report import Report
from tester.report.failures.second_run import second_run

__all__ = ["photograph", "write_page"]

FOLDER = Path(__file__).parent
ROOT = FOLDER.parents[1]
SIZE = ViewportSize(width=1366, height=560)


def write_page(folder: Path) -> Path:
    """Repeats the run, writes its page into `folder`, and returns the page."""
    solution = mutants.find(ROOT / mutants.FOLDER, MISTAKE).plant(ROOT, folder / "planted")
    run = Run(SEED, Options(solution=solution))
    with attempt(graded_test(TEST), run) as made:
        if not isinstance(made.error, AssertionError):
            raise SystemExit(f"{TEST} under seed {SEED} does not fail as README tells: {made.error!r}")
        title, facts = f"{MISTAKE}: {TEST}, seed {SEED}", {"test": TEST, "seed": str(SEED)}
        evidence = Evidence(run, made.error, TEST, recorder=second_run(made).recorder)
        write_run(folder, evidence, replace(Report.of(evidence), facts=facts), title)
    return folder / "timeline.html"


def photograph(page: Path) -> None:
    """Takes the screenshots of `page`, one in light colours and one in dark ones."""
    names = "chromium", "chromium-browser", "google-chrome", "chromium-headless-shell"
    executable = next(filter(None, map(shutil.which, names)), None)
    with sync_playwright() as api:
        browser = api.chromium.launch(executable_path=executable, args=["--no-sandbox"])
        for scheme in ("light", "dark"):
            tab = browser.new_page(viewport=SIZE, color_scheme=scheme)
            tab.goto(page.as_uri())
            tab.locator("html[data-ready]").wait_for()
            tab.keyboard.press("2")  # the call with the mistake
            tab.screenshot(path=FOLDER / f"timeline_page_{scheme}.png")
        browser.close()


if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        photograph(write_page(Path(folder)))
