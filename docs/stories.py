"""Writes generated parts of the pages in docs: the output of runs that they tell, and the reference's line counts.

    python docs/stories.py              write all pages (make stories)
    python docs/stories.py --readme     write only the README
    python docs/stories.py --check      exit with 1 if a page is out of date
    python docs/stories.py --search     for a story whose run now passes: find a new seed, and print it for stories.toml

stories.toml defines each story. A page marks the place of a part with two comments:

    <!-- story: NAME/BLOCK -->  ...  <!-- end -->
    <!-- lines: 2A -->  ...  <!-- end -->
    <!-- demo: report -->  ...  <!-- end -->     in the README

The text around a block is written by hand: read it again after runs have changed. A test checks that each time that it
names, such as `0.1234`, is in a block of its page.
"""

from __future__ import annotations

import argparse
import ast
import functools
import io
import os
import re
import sys
import tokenize
import tomllib
import traceback
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest import mock

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.base.text import clauses
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import GradedTest, graded_test, tests_in
from tester.instructor import mutants
from tester.instructor.matrix.report_figures import printed_report
from tester.judge.trace.journal_reader import read
from tester.judge.trace.run_elements import RunTrace
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import Report
from tester.report.failures.report_text import report_text
from tester.report.timeline import terminal
from tester.report.timeline.terminal_svg import svg
from tester.tools.shrink.delta_debugging import parse_budget
from tester.tools.shrink.run import shrink_run

__all__ = ["DOCS", "WIDTH", "Story", "load_stories", "made_files", "plant", "test_of"]

DOCS = Path(__file__).parent
ROOT = DOCS.parent
PROGRAMS = DOCS / "handouts" / "programs"

WIDTH = 100
"""Width in characters of the terminal output that the pages show."""

SEEDS = 60
"""How many seeds `--search` tries."""

_PLACE = re.compile(r"(<!-- (story|lines|demo): ([\w./-]+) -->\n).*?(<!-- end -->)", re.DOTALL)
_FACT = re.compile(r" *(test|rule|seed|virtual time|journal|code|replay)  \S")
_CONTINUATION = re.compile(r"[ ┃]{11}")
"""Matches the later lines of a wrapped timeline row, which leave the column of times empty."""

_COMMENTS = (tokenize.COMMENT, tokenize.NL, tokenize.NEWLINE, tokenize.INDENT, tokenize.DEDENT, tokenize.ENDMARKER)


@dataclass(frozen=True)
class Block:
    """A command, and the part of its output that the page shows.

    Attributes:
        name: names the block's place in the page.
        rows: how many of the last timeline rows of a report to show; None for output of `tester timeline`.
        start, end: `--from` and `--to` of `tester timeline`, in seconds.
        servers: its `--server` options.
        full: whether it has `--full`.
        without: leaves out the rows that match this pattern.
        picture: whether to draw the rows as a picture.
        shrunk: whether the report is that of `--shrink`. Such a block must be the story's last.
        only: leaves out the rows that do not match this pattern.
        facts: whether a report keeps its list of facts, from the test's name to the replay command.
        diagram: whether a report keeps its diagram of roles, logs or operations.
    """

    name: str
    rows: int | None = None
    start: float | None = None
    end: float | None = None
    servers: Sequence[str] = ()
    full: bool = False
    without: str = ""
    picture: bool = False
    shrunk: bool = False
    only: str = ""
    facts: bool = False
    diagram: bool = False

    def shows(self, row: str) -> bool:
        return bool(re.search(self.only, row)) and not (self.without and re.search(self.without, row))

    @property
    def command(self) -> str:
        """`tester timeline` with its options."""
        words = ["tester timeline"]
        words += [f"--from {self.start:g}"] if self.start is not None else []
        words += [f"--to {self.end:g}"] if self.end is not None else []
        words += [f"--server {server}" for server in self.servers]
        return " ".join([*words, *(["--full"] if self.full else [])])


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
    blocks: Sequence[Block] = field(default_factory=list)

    @property
    def is_program(self) -> bool:
        return (PROGRAMS / self.name).is_dir()


def load_stories() -> list[Story]:
    """The stories of stories.toml.

    Raises:
        TypeError: a field is missing or unknown.
    """
    tables = tomllib.loads((DOCS / "stories.toml").read_text(encoding="utf-8"))["story"]
    return [Story(**{**table, "blocks": [Block(**block) for block in table["blocks"]]}) for table in tables]


# ------------------------------------------------------------------ runs


def plant(story: Story, folder: Path) -> Path:
    """The folder with the code under test. A mutant is planted in `folder`."""
    if story.is_program:
        return PROGRAMS / story.name
    return mutants.find(ROOT / mutants.FOLDER, story.name).plant(ROOT, folder)


def test_of(story: Story) -> GradedTest:
    """The story's graded test, or the test beside the programs."""
    if not story.is_program:
        return graded_test(story.test)
    path = PROGRAMS / "test_programs.py"
    [test] = [each for each in tests_in(path) if each.name == story.test]
    return replace(test, file=path.relative_to(ROOT).as_posix())


def _fails(story: Story, error: Exception | None) -> bool:
    return isinstance(error, AssertionError) and Verdict.of(error).rule == story.rule


def told(story: Story) -> dict[str, str]:
    """The Markdown of each block by its name, and the text of each picture by its file.

    Raises:
        UsageError: the run does not fail as the story tells.
    """
    test = test_of(story)
    with TemporaryDirectory() as folder:
        run = Run(story.seed, Options(solution=plant(story, Path(folder))))
        with attempt(test, run) as ended:
            error = ended.error
            if error is None or not _fails(story, error):
                said = "passes" if error is None else f"says: {Verdict.of(error).text}"
                raise UsageError(
                    f"story {story.name}: {story.test} with seed {story.seed} {said}; "
                    "find another seed with: python docs/stories.py --search"
                )
            trace = read(run.clusters[-1].journal)
            made = {}
            for block in story.blocks:
                if block.shrunk:
                    text = _shrunk(story, test, ended, block)
                elif block.rows is not None:
                    text = _report(story, test, ended.run, error, block)
                else:
                    text = _timeline(trace, error, block)
                made[f"{story.name}/{block.name}"] = text
                if block.picture:
                    file = f"handouts/{story.name}-{block.name}.svg"
                    title = f"Timeline of {story.test}, seed {story.seed}: {Verdict.of(error).text}"
                    made[file] = svg(_rows(trace, error, block), width=WIDTH, title=title)
                    made[f"{story.name}/{block.name}"] = f"![{title}]({Path(file).name})\n"
            return made


def _report(story: Story, test: GradedTest, run: Run, error: Exception, block: Block) -> str:
    """What `pytest -v` prints of the run, from the verdict to the timeline and the picture."""
    folder = f"docs/handouts/programs/{story.name}" if story.is_program else ""
    solution = f" --solution {folder}" if folder else ""
    command = f"pytest {test.file}::{story.test}{solution} --seed {story.seed} -v"
    frames = traceback.extract_tb(error.__traceback__)
    line = max(frame.lineno or 0 for frame in frames if frame.filename.endswith(test.file))
    replay = f"pytest {test.file}::{story.test} --seed {story.seed}{solution}"
    code = [("code", f"in {folder}")] if folder else []
    place = f"{test.file}:{line}"
    report = Report.of(Evidence(run, error, story.test, replay), checks_history=False)
    with mock.patch.dict(os.environ, COLUMNS=str(WIDTH)):
        lines = report_text(report, place=place, notes=code).rstrip().splitlines()
    picture: list[str] = []
    if report.picture is not None:
        title = next(number for number, each in enumerate(lines) if each.startswith(report.picture.title))
        lines, picture = lines[: title - 1], lines[title - 1 : title + 1 + len(report.picture.lines)]
    # Findings and later symptoms come from a second run, and pytest adds to the test's own assertion.
    after = len(clauses(Verdict.of(error).text))
    lines.insert(after + lines[after].startswith("in "), "…")  # after the line that names the round, if there is one
    begins = next(number for number, each in enumerate(lines) if each.startswith("timeline: "))
    head = ["…" if _FACT.match(line) and not block.facts else line for line in lines[: begins - 1]]
    timeline = ["", *_last_rows(lines[begins:], block.rows)] if block.rows else ["…"]
    shown = (line if block.shows(line) else "…" for line in (*head, *timeline))
    return _console(command, ["…", *shown, *(picture if block.diagram else ()), "…"])


def _last_rows(timeline: Sequence[str], count: int) -> list[str]:
    """Returns the headings of a report's timeline and its last `count` rows, of which the legend is one."""
    headings = 2 if timeline[1].endswith("what happens") else 1  # a timeline without lanes has only a title
    rows = _whole_rows(timeline[headings:])
    return [*timeline[:headings], *(["…"] if len(rows) > count else []), *rows[-count:]]


def _whole_rows(lines: Iterable[str]) -> list[str]:
    """Joins the lines of each wrapped row, so that an excerpt has either all of them or none."""
    rows: list[str] = []
    for line in lines:
        if rows and _CONTINUATION.match(line):
            rows[-1] += f"\n{line.rstrip()}"
        else:
            rows.append(line.rstrip())
    return rows


def _shrunk(story: Story, test: GradedTest, ended: Attempt, block: Block) -> str:
    """What pytest prints with --shrink, from the decisions that remain on."""
    shrunk = shrink_run(ended, budget=parse_budget("300runs"))
    report = Report.of(Evidence(ended.run, shrunk.error, story.test), shrunk_from=shrunk.before)
    with mock.patch.dict(os.environ, COLUMNS=str(WIDTH)):
        lines = report_text(replace(report, picture=None), place="").splitlines()
    begins = next(number for number, each in enumerate(lines) if " remain" in each)
    shown = [row if block.shows(row) else "…" for row in _whole_rows(lines[begins:])]
    return _console(f"pytest {test.file}::{story.test} --seed {story.seed} --shrink -v", ["…", *shown, "…"])


def _rows(trace: RunTrace, error: Exception, block: Block) -> list[Any]:
    rows = terminal.lines(
        trace,
        width=WIDTH,
        full=block.full,
        start=None if block.start is None else round(block.start * 1e9),
        end=None if block.end is None else round(block.end * 1e9),
        hosts=block.servers,
        verdict=Verdict.of(error),
    )
    return list(rows)


def _timeline(trace: RunTrace, error: Exception, block: Block) -> str:
    rows = _whole_rows(line.plain for line in _rows(trace, error, block))
    return _console(block.command, ["…", *(row if block.shows(row) else "…" for row in rows)])


def _console(command: str, lines: Sequence[str]) -> str:
    shown: list[str] = []
    for line in lines:
        if line == "…" and shown[-1:] == [""]:
            shown.pop()
        if line != "…" or shown[-1:] != ["…"]:
            shown.append(line.rstrip())
    return "\n".join(["```console", f"$ {command}", *shown, "```", ""])


# ------------------------------------------------------------------ lines of the reference


def lines_of(part: str, table: Mapping[str, Mapping[str, Sequence[str]]]) -> str:
    """Returns a sentence that gives the total length of the reference's functions for `part`.

    It names no files, because the reference has modules that are not in the starter code.
    """
    total = 0
    for file, names in table[part].items():
        functions = functions_of(ROOT / file)
        for name in names:
            if name not in functions:
                raise UsageError(f"stories.toml, lines of {part}: {file} has no {name} any more")
            total += functions[name]
    return (
        f"The instructor's solution has {total} lines of code for this part, "
        "not counting comments, docstrings and blank lines.\n"
    )


@functools.cache
def functions_of(path: Path) -> dict[str, int]:
    """Function, by its qualified name -> its lines of code: without its docstring, comments and blank lines."""
    source = path.read_text(encoding="utf-8")
    code: set[int] = set()
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type not in _COMMENTS:
            code |= set(range(token.start[0], token.end[0] + 1))
    found = {}
    for name, node in _functions(ast.parse(source), ""):
        first = min([node.lineno, *(each.lineno for each in node.decorator_list)])
        mine = code & set(range(first, (node.end_lineno or first) + 1))
        if ast.get_docstring(node, clean=False) is not None:
            mine -= set(range(node.body[0].lineno, (node.body[0].end_lineno or 0) + 1))
        found[name] = len(mine)
    return found


def _functions(node: ast.AST, prefix: str) -> Iterator[tuple[str, ast.FunctionDef]]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.ClassDef):
            yield from _functions(child, f"{prefix}{child.name}.")
        elif isinstance(child, ast.FunctionDef):
            yield f"{prefix}{child.name}", child


# ------------------------------------------------------------------ pages


def readme() -> dict[Path, str]:
    """The README -> its text, with the whole report of the demo's failure, and a picture of logs."""
    solution = mutants.find(ROOT / mutants.FOLDER, "double-vote").solution(ROOT)
    test = graded_test("test_many_elections")
    report = printed_report(solution, test, "--seed=2", planted_in=".raftlab/demo/double-vote")
    if not report:
        raise UsageError(f"the demo's mutant passes {test.name} with seed 2")
    made, page = {"report": f"```text\n{report}\n```\n"}, ROOT / "README.md"
    made["logs"] = _picture(next(story for story in load_stories() if story.name == "no-consistency-check"))
    return {page: _PLACE.sub(lambda place: _filled(place, made), page.read_text(encoding="utf-8"))}


def _picture(story: Story) -> str:
    with TemporaryDirectory() as folder:
        run = Run(story.seed, Options(solution=plant(story, Path(folder))))
        with attempt(test_of(story), run) as ended:
            picture = ended.error and Report.of(Evidence(run, ended.error, story.test)).picture
    if picture is None:
        raise UsageError(f"story {story.name}: {story.test} with seed {story.seed} has no picture")
    return "\n".join(["```text", picture.title, *(line.plain.rstrip() for line in picture.lines), "```", ""])


def made_files() -> dict[Path, str]:
    """File -> its text, as the code makes it today: all pages with places, and pictures.

    Raises:
        UsageError: a story's run fails no more, a page has no place for a block, or a place has no block.
    """
    made: dict[str, str] = {}
    for story in load_stories():
        made |= told(story)
    table = tomllib.loads((DOCS / "stories.toml").read_text(encoding="utf-8"))["lines"]
    made |= {f"lines {part}": lines_of(part, table) for part in table}
    files = {DOCS / name: text for name, text in made.items() if name.endswith(".svg")}
    wanted = made.keys() - {name for name in made if name.endswith(".svg")}
    for page in sorted(DOCS.rglob("*.md")):
        text = page.read_text(encoding="utf-8")
        places = {(f"lines {name}" if kind == "lines" else name) for _, kind, name, _ in _PLACE.findall(text)}
        unknown = places - made.keys()
        if unknown:
            raise UsageError(
                f"{page.relative_to(ROOT)} has a place for {', '.join(sorted(unknown))}, which is in no story"
            )
        wanted -= places
        if places:
            files[page] = _PLACE.sub(lambda place: _filled(place, made), text)
    if wanted:
        raise UsageError(f"no page has a place for {', '.join(sorted(wanted))}")
    return files


def _filled(place: re.Match[str], made: Mapping[str, str]) -> str:
    begin, kind, name, end = place.groups()
    return begin + made[f"lines {name}" if kind == "lines" else name] + end


def _search() -> None:
    for story in load_stories():
        for seed in [story.seed, *range(1, SEEDS + 1)]:
            with TemporaryDirectory() as folder:
                run = Run(seed, Options(solution=plant(story, Path(folder))))
                error = test_of(story).attempt(run)
                run.close()
            if _fails(story, error):
                print(f"{story.name}: seed {seed}{'' if seed == story.seed else ', which is new'}")
                break
        else:
            print(f"{story.name}: no seed up to {SEEDS} breaks the rule {story.rule}")


def main() -> int:
    """Returns the exit code: 0 if all pages are written or, with --check, up to date."""
    parser = argparse.ArgumentParser(description="Write what tools print into the pages of docs.")
    parser.add_argument("--check", action="store_true", help="compare only")
    parser.add_argument("--search", action="store_true", help="look for seeds only")
    parser.add_argument("--readme", action="store_true", help="only the README")
    options = parser.parse_args()
    if options.search:
        _search()
        return 0
    changed = 0
    for file, text in (readme() | ({} if options.readme else made_files())).items():
        if not file.exists() or file.read_text(encoding="utf-8") != text:
            changed += 1
            print(f"{file.relative_to(ROOT)} {'is not what its runs show today' if options.check else 'is written'}")
            if not options.check:
                file.write_text(text, encoding="utf-8")
    return 1 if options.check and changed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except UsageError as mistake:
        sys.exit(f"error: {mistake}")
