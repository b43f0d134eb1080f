"""The command `tester logs`: what servers printed, logged and annotated, in time order.

    journal --log_lines--> lines --chosen by server, topic, time and text--> log_layout --> terminal

The start of a line shows its kind: a topic in brackets is an annotation's, a thread's name means that the line was
printed or logged, and an exclamation mark means a diagnosis by the lab.
"""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Annotated, NamedTuple

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import UsageError
from tester.base.terminal_excerpt import Excerpt, clipped
from tester.commands.saved_runs.failures import End, KeptSeed, Root, RunName, Start, open_run
from tester.commands.saved_runs.log_layout import choose_layout
from tester.report.compose.log_lines import LogLine, Survey, log_lines
from tester.report.saved.find_run import KeptRun, hosts_named, load, period_ns

_HINT = (
    "to see lines here, use print(...), the logging module, or "
    'labrpc.annotate("topic", "text") in your code; a `with annotate(...):` block also shows how long it took'
)


class _Filter(NamedTuple):
    """The lines that the user has asked for. An empty or missing field admits all lines. Times are in ns."""

    hosts: Collection[str]
    topics: Collection[str]
    since: int | None
    until: int | None
    pattern: re.Pattern[str] | None

    def admits(self, line: LogLine) -> bool:
        if self.hosts and line.host not in self.hosts:
            return False
        if self.topics and line.topic_name not in self.topics:
            return False
        return self._is_in_period(line) and (self.pattern is None or self.pattern.search(line.text) is not None)

    def _is_in_period(self, line: LogLine) -> bool:
        # An annotation that has a duration only needs to overlap the period.
        ends_too_early = self.since is not None and line.end < self.since
        begins_too_late = self.until is not None and line.at > self.until
        return not ends_too_early and not begins_too_late


def show_logs(
    out: Console,
    err: Console,
    found: KeptRun,
    *,
    servers: Sequence[str] = (),
    topics: Sequence[str] = (),
    grep: str | None = None,
    start: float | None = None,
    end: float | None = None,
    columns: bool = False,
    list_topics: bool = False,
) -> None:
    """Prints the lines of the run `found` that pass the filters.

    Args:
        servers: host names as the user typed them. If it is empty, all hosts are shown.
        topics: tags of annotations, kinds of diagnoses, or `print` for printed and logged lines. Empty means all.
        grep: a regular expression that must match somewhere in a line's text.
        start, end: seconds of the run's clock.
        columns: show a column for each server, if the terminal has room for that.
        list_topics: show only the topics, and how many lines each has.

    Raises:
        UsageError: there is no such server or topic, `grep` is invalid, or `start` is after `end`.
    """
    since, until = period_ns(start, end)
    pattern = _pattern(grep)
    with closing(load(found, err)) as journal:
        survey = Survey.of(journal)
        hosts = hosts_named(servers, survey.hosts)
        survey.check(topics)
        if found.headline:
            err.print(Text(found.headline, style="bold"), soft_wrap=True)
        wanted = _Filter(hosts, topics, since, until, pattern)
        lines: Iterable[LogLine] = filter(wanted.admits, log_lines(journal, survey))
        try:
            if list_topics:
                shown = _write_all(out, _topic_list(lines))
            else:
                if out.is_terminal:
                    lines = (replace(line, text=clipped(line.text)) for line in lines)
                layout = choose_layout(out, err, survey, hosts, columns)
                shown = _write_all(out, (row for line in lines for row in layout.rows(line)), layout.header())
        except BrokenPipeError:  # the reader, such as `head`, has closed the pipe
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
            return
    if not survey.count:
        err.print(Text(f"the servers printed nothing in this run; {_HINT}"), soft_wrap=not err.is_terminal)
    elif not shown:
        err.print(Text(f"none of the run's {survey.count:,} lines matches the filters"), soft_wrap=True)


def _pattern(grep: str | None) -> re.Pattern[str] | None:
    try:
        return None if grep is None else re.compile(grep)
    except re.error as error:
        raise UsageError(f"--grep {grep!r} is not a regular expression: {error}") from None


def _topic_list(lines: Iterable[LogLine]) -> Iterator[str]:
    """Yields a row for each topic with its number of lines, the most frequent first."""
    kinds = Counter((line.topic_name, line.kind) for line in lines)
    words = {"print": "  printed and logged lines", "report": "  diagnoses"}
    for (topic, kind), count in sorted(kinds.items(), key=lambda item: (-item[1], item[0])):
        yield f"{count:>9,}  {topic}{words.get(kind, '')}"


def _write_all(out: Console, rows: Iterable[str], header: str = "") -> int:
    """Streams `header` and `rows` to `out`, and returns the row count. On a terminal, a long list loses its middle."""
    shown = Excerpt[str](
        lambda row: _write(out, row),
        lambda count: _write(out, f"… {count:,} rows are left out: use --from, --to or --grep, or pipe into less"),
        is_bounded=out.is_terminal,
    )
    for row in rows:
        if header and not shown.count:
            _write(out, header)
        shown.add(row)
    shown.close()
    out.file.flush()
    return shown.count


def _write(out: Console, row: str) -> None:
    out.file.write(f"{row.rstrip()}\n")


def register(app: typer.Typer) -> None:
    app.command(
        "logs", epilog="Exit codes: 0 on success, 2 for a usage error, and 3 for an internal error of raftlab."
    )(logs_command)


def logs_command(
    run: RunName = None,
    seed: KeptSeed = None,
    server: Annotated[
        list[str] | None,
        typer.Option(
            help="Show only the lines of this server (such as 2) or client (such as c0). You can repeat this option.",
            metavar="NAME",
            show_default=False,
        ),
    ] = None,
    topic: Annotated[
        list[str] | None,
        typer.Option(
            help="Show only the annotations that have this topic. Use --topic print to see the lines that your code "
            "printed or logged. You can repeat this option.",
            metavar="TOPIC",
            show_default=False,
        ),
    ] = None,
    grep: Annotated[
        str | None,
        typer.Option(
            metavar="REGEX", help="Show only the lines whose text matches this regular expression.", show_default=False
        ),
    ] = None,
    start: Start = None,
    end: End = None,
    columns: Annotated[
        bool,
        typer.Option(
            "--columns", help="Show each server in its own column. The terminal must be at least 80 characters wide."
        ),
    ] = False,
    topics: Annotated[
        bool, typer.Option("--topics", help="Instead of the lines, list the topics and how many lines each topic has.")
    ] = False,
    root: Root = Path(),
) -> None:
    """Show what the servers printed and logged during a run.

    The output has three kinds of lines. A line that your code printed or logged
    begins with the name of its thread. An annotation, which your code adds by
    calling labrpc.annotate, begins with its topic, such as \\[election]. A problem
    that the simulator detected begins with an exclamation mark.

    For example:

      tester logs test_many_elections --seed 2 --topic election
    """
    show_logs(
        *open_run(run, seed, root),
        servers=server or (),
        topics=topic or (),
        grep=grep,
        start=start,
        end=end,
        columns=columns,
        list_topics=topics,
    )
