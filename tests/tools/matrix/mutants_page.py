"""Renders the results of the tool `mutants`: a table for the terminal, and a Markdown page for `--out`.

The same results always give the same text. benchmarks/mutant_list.md is such a page.
"""

from __future__ import annotations

from collections.abc import Sequence

from rich.table import Table
from rich.text import Text

from tester.parts import PARTS
from tests.tools.markdown import escaped, markdown_table
from tests.tools.matrix.measurement import Measurement
from tests.tools.matrix.mutant_result import MutantResult
from tests.tools.matrix.report_figures import COLUMNS, ReportSummary

SURVIVES = "survives"

_MOST_TESTS = 3

_PAGE = """\
# {count} mutants, and how many the tests catch

A *mutant* is a correct solution with one planted bug. It is *caught* if it fails a test of its own part.

{how}

{rates}

{measurement}

Whenever the tests missed a mutant, we tried to improve the tests. The table therefore overstates the share of bugs that
the tests catch in new code. The manual's page `docs/about/quality.md` measures that share with bugs that we did not use
to develop the tests.

Each mutant is defined by a file in `tests/mutants`. To try one yourself, run `tester plant NAME DIR`, which writes a
solution with the bug of the mutant `NAME` to the folder `DIR`.
{reports}"""

_REPORTS = """
## Whether reports cite the faulty line

For each mutant that was caught, the first failing run was repeated under pytest to measure its default report. A report
cites the faulty line if it gives the `file:line` of a statement that the mutant changes. If the mutant removes code,
the report must cite the function from which the code is missing.

The length of a report is measured in a terminal with {columns} columns, without pytest's summary. A function counts as
mentioned if the report contains one of its lines, or its name together with the name of its class.

{rows}
"""

_REPORT_COLUMNS = "cites", "lines", "functions"

_FIRST_ONLY = """\
For each mutant, we ran the tests of its part until one test failed. We first ran these tests with seed 1. If they all
passed, we repeated them with seed 2, and so on up to seed {seeds}."""

_FULL = """\
On each mutant, every test of its part ran with {seeds} seeds. In the lists of mutants, “seeds” is the number of seeds
with which at least one test failed. “Caught by” names the tests that failed most often, and how often each of them
failed. “First” is the earliest failure when all the tests run with seed 1, then with seed 2, and so on."""


def rates(findings: Sequence[MutantResult]) -> list[tuple[str, int, int, int]]:
    """Returns a row for each part that has mutants: (part, number of mutants, number caught, caught under seed 1).

    If there are several parts, a last row "all" has the totals.
    """
    groups = [(part, [each for each in findings if each.mutant.part == part]) for part in PARTS]
    groups = [(part, found) for part, found in groups if found]
    rows = [] if len(groups) == 1 else [("all", list(findings))]
    return [
        (name, len(found), sum(each.catch is not None for each in found), sum(_seed(each) == 1 for each in found))
        for name, found in (*groups, *rows)
    ]


def report_summaries(findings: Sequence[MutantResult]) -> dict[str, ReportSummary]:
    """Maps each part to a summary of its mutants' failure reports. The key "all" covers all parts.

    Returns {} if no report was measured.
    """
    caught = [each for each in findings if each.catch] if _has_reports(findings) else []
    groups = {name: [each.report for each in caught if name in ("all", each.mutant.part)] for name in (*PARTS, "all")}
    return {name: ReportSummary.of(reports) for name, reports in groups.items() if reports}


def table(findings: Sequence[MutantResult]) -> Table:
    full = any(finding.full for finding in findings)
    has_reports = _has_reports(findings)
    shown = Table(box=None, pad_edge=False, header_style="bold")
    for title in ("part", "mutant", *(["seeds"] if full else []), "first", "caught by", "CPU s"):
        shown.add_column(title, no_wrap=title in ("part", "mutant"), overflow="fold")
    if has_reports:
        for title in _REPORT_COLUMNS:
            shown.add_column(title)
    for finding in findings:
        cells = _terminal_cells(finding, with_seeds=full)
        if has_reports:
            cells += _report_cells(finding)
        shown.add_row(*cells)
    return shown


def _terminal_cells(finding: MutantResult, *, with_seeds: bool) -> list[str | Text]:
    part, name, catch = finding.mutant.part, finding.mutant.name, finding.catch
    seeds = [f"{finding.seeds_caught} of {finding.runs}"] if with_seeds else []
    if catch is None:
        survives = Text(SURVIVES, style="bold red")
        return [part, Text(name, style="bold red"), *seeds, "", survives, f"{finding.cpu_s:.1f}"]
    return [part, Text(name), *seeds, str(catch.trial.seed), Text(_tests(finding)), f"{catch.cpu_s:.1f}"]


def page(findings: Sequence[MutantResult], measurement: Measurement) -> str:
    """Returns the page as Markdown."""
    seeds, full = findings[0].runs, findings[0].full
    rows = [(name, count, _share(caught, count), at_once) for name, count, caught, at_once in rates(findings)]
    how = (_FULL if full else _FIRST_ONLY).format(seeds=seeds)
    text = _PAGE.format(
        count=len(findings),
        how=how,
        rates=markdown_table(["part", "mutants", "caught", "caught with seed 1"], rows),
        measurement=measurement.markdown(),
        reports=_reports(findings),
    )
    has_reports = _has_reports(findings)
    for part, title in PARTS.items():
        found = [finding for finding in findings if finding.mutant.part == part]
        if found:
            text += f"\n## {part}: {title}\n\n{_page_table(found, with_seeds=full, with_reports=has_reports)}\n"
    return text


def _page_table(findings: Sequence[MutantResult], *, with_seeds: bool, with_reports: bool) -> str:
    columns = ["mutant", "misconception", *(["seeds"] if with_seeds else []), "caught by", "first"]
    if not with_reports:
        return markdown_table(columns, map(_row, findings))
    return markdown_table([*columns, *_REPORT_COLUMNS], (_row(each) + _report_cells(each) for each in findings))


def _has_reports(findings: Sequence[MutantResult]) -> bool:
    return any(finding.report for finding in findings)


def _reports(findings: Sequence[MutantResult]) -> str:
    """Returns the page's section on failure reports, or "" if no report was measured."""
    titles = ["part: reports", "cite the faulty line", "median lines", "median functions"]
    rows = [
        (f"{name}: {it.reports}", _share(it.citing, it.reports), f"{it.median_lines:g}", f"{it.median_functions:g}")
        for name, it in report_summaries(findings).items()
    ]
    return _REPORTS.format(columns=COLUMNS, rows=markdown_table(titles, rows)) if rows else ""


def _report_cells(finding: MutantResult) -> list[str]:
    report = finding.report
    return ["yes" if report.cites else "no", str(report.lines), str(report.functions)] if report else ["", "", ""]


def _row(finding: MutantResult) -> list[str]:
    mutant, catch = finding.mutant, finding.catch
    cells = [
        f"`{mutant.name}`: {escaped(mutant.title)} ({escaped(mutant.section)})",
        f"“{escaped(mutant.misconception)}”",
    ]
    if finding.full:
        cells.append(f"{finding.seeds_caught} of {finding.runs}")
    if catch is None:
        cells += [f"**{SURVIVES}**", escaped(mutant.survives)]
    else:
        cells += [_tests(finding, code="`"), f"seed {catch.trial.seed}: {escaped(catch.verdict.text)}"]
        if finding.full:
            cells[-1] = f"seed {catch.trial.seed}, `{catch.trial.test}`: {escaped(catch.verdict.text)}"
    return cells


def _tests(finding: MutantResult, code: str = "") -> str:
    found = finding.tests
    named = [f"{code}{test}{code}{f' {failed}' if failed > 1 else ''}" for test, (failed, _) in found.items()]
    more = len(named) - _MOST_TESTS
    parts = [f"{part}: {len(tests)}" for part, tests in finding.tests_of_other_parts.items()]
    others = [f"tests of other parts ({', '.join(parts)})"] if parts else []
    return ", ".join([*named[:_MOST_TESTS], *([f"{more} more"] if more > 0 else []), *others])


def _seed(finding: MutantResult) -> int:
    return finding.catch.trial.seed if finding.catch else 0


def _share(part: int, whole: int) -> str:
    return f"{part} ({100 * part // whole} %)"
