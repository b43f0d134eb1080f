"""Makes an HTML page for each run in the gallery and in the handouts' stories.

    docs/gallery/NAME.json, docs/stories.toml --run again--> FOLDER/NAME.html, and NAME-history.html where clerks ran

    python docs/timelines.py FOLDER

The site shows them in iframes (docs/conf.py). Runs are repeatable, so the pages need not be committed.
"""

from __future__ import annotations

import contextlib
import functools
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import stories

from labrpc.errors import HarnessError
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import graded_test
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.instructor.samples import mutants
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.saved.folder import write_run
from tests.tools.gallery.entries import load_entries

DOCS = Path(__file__).parent
ROOT = DOCS.parent
GALLERY = DOCS / "gallery"


def write(folder: Path, *, with_gallery: bool = True) -> None:
    """Writes the pages of all runs into `folder`.

    Raises:
        HarnessError: a run no longer fails.
    """
    folder.mkdir(parents=True, exist_ok=True)
    for name in names() if with_gallery else [story.name for story in stories.load_stories()]:
        with _failing(name) as made, TemporaryDirectory() as kept:
            test, seed = made.test.name, made.run.seed
            facts = {"test": test, "seed": str(seed)}
            evidence = Evidence(made.run, made.error, test)
            report = replace(Report.of(evidence), facts=facts, detail="")  # a list of threads quotes the solution
            write_run(Path(kept), evidence, report, f"{name}: {test}, seed {seed}")
            for page, file in (("timeline.html", f"{name}.html"), ("history.html", f"{name}-history.html")):
                if (Path(kept) / page).exists():
                    link = f'href="{name}-history.html"'.encode()
                    (folder / file).write_bytes((Path(kept) / page).read_bytes().replace(b'href="history.html"', link))


@functools.cache
def names() -> tuple[str, ...]:
    """The names of the runs: the gallery's mistakes, then the stories."""
    shown = [entry.mutant for entry in load_entries(GALLERY / "entries.toml")]
    return (*shown, *(story.name for story in stories.load_stories()))


@contextlib.contextmanager
def _failing(name: str) -> Iterator[Attempt]:
    """The run of that name, at its end."""
    with TemporaryDirectory() as folder:
        told = {story.name: story for story in stories.load_stories()}.get(name)
        if told is not None:
            test = stories.test_of(told)
            run = Run(told.seed, Options(solution=stories.plant(told, Path(folder))))
        else:
            kept = ShrunkRun.load(GALLERY / f"{name}.json")
            test = graded_test(kept.test)
            solution = mutants.find(ROOT / mutants.FOLDER, name).plant(ROOT, Path(folder))
            run = Run(kept.seed, Options(solution=solution), plan=kept.plan(recorded=True))
        with attempt(test, run) as made:
            if not isinstance(made.error, AssertionError):
                said = f"does not fail as it is told; {made.error!r}"
                raise HarnessError(f"{name}: {test.name} with seed {run.seed} {said}")
            yield made


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python docs/timelines.py FOLDER")
    write(Path(sys.argv[1]))
