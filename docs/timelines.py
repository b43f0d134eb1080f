"""Makes an HTML page for each run in the gallery and in the handouts' stories.

    docs/gallery/NAME.json, docs/stories.toml --run again--> FOLDER/timelines/NAME.html, and NAME-history.html

    python docs/timelines.py FOLDER

The site shows them in iframes (docs/conf.py). Runs are repeatable, so the pages need not be committed.
"""

from __future__ import annotations

import functools
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from labrpc.errors import HarnessError
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.instructor.release.handouts.story_runs import TIMELINES, run_pages, story_pages, story_tables
from tester.instructor.samples import mutants
from tests.tools.gallery.entries import load_entries

DOCS = Path(__file__).parent
ROOT = DOCS.parent
GALLERY = DOCS / "gallery"


def write(site: Path) -> None:
    """Writes the pages of all runs into the folder of a `site`.

    Raises:
        HarnessError, UsageError: a run no longer fails.
    """
    (site / TIMELINES).mkdir(parents=True, exist_ok=True)
    for name in names():
        pages = _gallery_pages(name) if (GALLERY / f"{name}.json").exists() else story_pages(name)
        for path, content in pages.items():
            (site / path).write_bytes(content)


@functools.cache
def names() -> tuple[str, ...]:
    """The names of the runs: the gallery's mistakes, then the stories."""
    shown = [entry.mutant for entry in load_entries(GALLERY / "entries.toml")]
    return (*shown, *(table["name"] for table in story_tables()))


def _gallery_pages(name: str) -> dict[str, bytes]:
    kept = ShrunkRun.load(GALLERY / f"{name}.json")
    test = graded_test(kept.test)
    with TemporaryDirectory() as folder:
        solution = mutants.find(ROOT / mutants.FOLDER, name).plant(ROOT, Path(folder))
        run = Run(kept.seed, Options(solution=solution), plan=kept.plan(recorded=True))
        with attempt(test, run) as ended:
            if not isinstance(ended.error, AssertionError):
                said = f"does not fail as it is told; {ended.error!r}"
                raise HarnessError(f"{name}: {test.name} with seed {run.seed} {said}")
            return run_pages(name, ended)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python docs/timelines.py FOLDER")
    write(Path(sys.argv[1]))
