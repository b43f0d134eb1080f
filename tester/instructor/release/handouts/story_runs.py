"""Repeats the failing runs that the handouts tell, and makes an interactive page of each.

    docs/stories.toml --run again--> timelines/NAME.html, and NAME-history.html where clerks ran

Runs are repeatable, so the pages need not be stored. They show no code, because most runs are those of a mutant.
"""

from __future__ import annotations

import contextlib
import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.base.course_parts import Declarations, activate, active_course
from tester.base.material import place_of, reference_root
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import GradedTest, graded_test, tests_in
from tester.instructor.samples import mutants
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_page import pages_of

TIMELINES = "timelines"
"""The folder of the runs' pages on a website."""

TOLD_REPORT = re.compile(r"<!-- story: (?P<name>[\w-]+)/report -->\n.*?<!-- end -->\n", re.DOTALL)
"""Matches the report of a story in a handout, as Markdown or as HTML."""

_PROGRAMS = "docs/handouts/programs"
_TO_FRONT_PAGE = '<a href="../index.html" target="_top" title="front page" aria-label="Front page">⌂</a>'
"""On a phone, the header of a run has no room for words."""


@dataclass(frozen=True)
class Story:
    """One failing run.

    Attributes:
        name: the name of a mutant in tests/mutants, or of a program beside the handouts.
        test: the name of a graded test; for a program, of the test in test_programs.py.
        rule: the name of the rule that must break, so that the run still shows the failure that the page explains.
    """

    name: str
    test: str
    seed: int
    rule: str

    @property
    def is_program(self) -> bool:
        return _material(f"{_PROGRAMS}/{self.name}").is_dir()

    def plant(self, folder: Path) -> Path:
        """Returns the folder with the code under test. A mutant is planted in `folder`."""
        if self.is_program:
            return _material(f"{_PROGRAMS}/{self.name}")
        return mutants.find(_material(mutants.FOLDER.as_posix()), self.name).plant(reference_root(), folder)

    def graded_test(self) -> GradedTest:
        """Returns the story's graded test, or the test beside the programs."""
        if not self.is_program:
            return graded_test(self.test)
        file = f"{_PROGRAMS}/test_programs.py"
        [test] = [test for test in tests_in(_material(file)) if test.name == self.test]
        return replace(test, file=file)

    def is_told_by(self, error: BaseException | None) -> bool:
        return isinstance(error, AssertionError) and Verdict.of(error).rule == self.rule

    @contextlib.contextmanager
    def failing(self) -> Iterator[Attempt]:
        """Makes the run, and yields it at its end. Raises `UsageError` if it does not fail as the story tells."""
        with TemporaryDirectory() as folder:
            run = Run(self.seed, Options(solution=self.plant(Path(folder))))
            with attempt(self.graded_test(), run) as ended:
                if not self.is_told_by(ended.error):
                    said = "passes" if ended.error is None else f"says: {Verdict.of(ended.error).text}"
                    raise UsageError(
                        f"story {self.name}: {self.test} with seed {self.seed} {said}; "
                        "find another seed with: python docs/stories.py --search"
                    )
                yield ended


def story_tables() -> list[dict[str, Any]]:
    """Returns the tables of docs/stories.toml."""
    tables: list[dict[str, Any]] = tomllib.loads(_material("docs/stories.toml").read_text(encoding="utf-8"))["story"]
    return tables


def story_pages(name: str) -> dict[str, bytes]:
    """Returns the `run_pages` of the story `name`. Raises `UsageError` if its run has changed."""
    [table] = [table for table in story_tables() if table["name"] == name]
    with _without_course(), Story(name, table["test"], table["seed"], table["rule"]).failing() as ended:
        return run_pages(name, ended)


@contextlib.contextmanager
def _without_course() -> Iterator[None]:
    """Sets the active course aside. Its own packages and its rule about data races are no part of a told run."""
    course = active_course()
    activate(Declarations())
    try:
        yield
    finally:
        activate(course)


def run_pages(name: str, ended: Attempt) -> dict[str, bytes]:
    """Returns the pages of a failed run by their paths on a website."""
    test, seed = ended.test.name, ended.run.seed
    report = Report.of(Evidence(ended.run, ended.error, test))
    report = replace(report, facts={"test": test, "seed": str(seed)}, detail="")  # a list of threads quotes the code
    pages = {}
    for file, content in pages_of(report, f"{name}: {test}, seed {seed}").items():
        page = content.replace(b'href="history.html"', f'href="{name}-history.html"'.encode())
        page = page.replace(b'href="timeline.html"', f'href="{name}.html"'.encode())
        page = page.replace(b"</h1>", f"</h1>{_TO_FRONT_PAGE}".encode(), 1)
        pages[f"{TIMELINES}/{name}-history.html" if file == "history.html" else f"{TIMELINES}/{name}.html"] = page
    return pages


def frame(name: str, title: str, *, has_history: bool, top: str = "") -> str:
    """Returns HTML that shows the page of the run `name`. `top` leads from the showing page to the website's top."""
    stem = f"{top}{TIMELINES}/{name}"
    history = f', <a href="{stem}-history.html">what its clients saw</a>' if has_history else ""
    return (
        f'<figure class="timeline"><iframe src="{stem}.html" title="{title}: {name}" loading="lazy"></iframe>'
        f'<figcaption>{title}: <a href="{stem}.html">on a page of its own</a>{history}.</figcaption></figure>\n\n'
    )


def _material(path: str) -> Path:
    return place_of(reference_root().resolve(), path)
