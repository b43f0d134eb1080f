"""The command `tester timeline`: shows a kept run's timeline in the terminal, or writes it as an HTML page."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import closing
from pathlib import Path
from typing import Annotated, NamedTuple

import typer
from msgspec.structs import replace
from rich.console import Console
from rich.text import Text

from labrpc.base.output_paths import DASH_HELP, STDOUT, name_of, output_path
from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.base.terminal_excerpt import Excerpt
from tester.commands.saved_runs.failures import End, KeptSeed, Root, RunName, Start, open_run
from tester.report.case import Case
from tester.report.compose.report_sections import story_lines, title_line
from tester.report.drawings.html_page import write_page
from tester.report.drawings.pictures.choice import picture_of
from tester.report.drawings.pictures.picture import Picture
from tester.report.drawings.sequence_diagram import FAILURE, listing_lines
from tester.report.drawings.short_names import ShortNames
from tester.report.drawings.terminal_code import watch_lines
from tester.report.omissions import STORY, Omissions
from tester.report.saved.find_run import KeptRun, hosts_named, load, period_ns
from tester.report.saved.late_recording import record_if_missing
from tester.report.state.server_states import add_recording
from tester.report.story.events import Story
from tester.report.story.listing import LAST_EVENTS, listing_of
from tester.report.story.old_stories import without_guesses
from tester.report.story.selection import story_of
from tester.trace.journal_reader import read
from tester.trace.raft_exchanges import term_of
from tester.trace.run_elements import RunTrace

_NEAR_THE_END = 200_000
_MOST_EVENTS = 1_000_000
"""The most events that are read: the last ones of the run, or the last ones before `--to`.

If only the end of the run is shown, the limit is `_NEAR_THE_END`.
"""
_MOST_MARKED = 3
_NOTHING = "nothing but routine messages, replies and saves; `tester timeline --full` shows them"


def show_timeline(
    out: Console,
    err: Console,
    found: KeptRun,
    *,
    full: bool,
    start: float | None,
    end: float | None,
    servers: Sequence[str],
    html: Path | None,
    watched: Sequence[str] = (),
) -> None:
    """Prints the timeline, or writes it to `html`.

    Args:
        start, end: seconds of the run's clock.
        servers: host names as the user typed them. Only their actions and the messages to them are shown.
        watched: fields of the code under test. Their changes are printed in place of the timeline.

    Raises:
        UsageError: there is no such server, the journal cannot be read, or `html` cannot be written.
    """
    since, until = period_ns(start, end)
    if watched:
        _refuse_html_with_watch(html)
    record_if_missing(found, err)
    if watched:
        _watch(out, err, found, watched, servers, since or 0, until)
        return
    is_whole_run = not full and start is None and end is None
    trace = _read(found, err, until, _NEAR_THE_END if is_whole_run and html is None else _MOST_EVENTS)
    hosts = hosts_named(servers, [*trace.servers, *trace.clerks])
    _refuse_a_start_after_the_end(start, trace)
    # With --to, the trace ends before the failure.
    story, picture = _explanation(found, trace, err) if until is None else (Story(), None)
    if html is not None:
        _write_html(found, trace, html, story, picture)
        (err if html == STDOUT else out).print(Text(f"{name_of(html)} shows {found.title}"), soft_wrap=True)
        return
    view = _View(full, since or 0, until, hosts, is_whole_run)
    width = max(40, out.width)
    if view.is_whole_run and story.events and not view.hosts:
        _print_story(out, found, story, picture, ShortNames(trace), width)
    else:
        _print_timeline(out, found.headline if found.failure else "", _listing(found, trace, view, width), picture)


class _View(NamedTuple):
    """The part of a run that the user has asked for. See `listing_of` for the fields."""

    full: bool
    start: int
    end: int | None
    hosts: Collection[str]
    is_whole_run: bool


def _refuse_html_with_watch(html: Path | None) -> None:
    if html is not None:
        raise UsageError(
            "--watch and --html cannot be combined; the HTML page already shows all attributes of your servers"
        )


def _refuse_a_start_after_the_end(start: float | None, trace: RunTrace) -> None:
    if start is not None and start * 1e9 > trace.end:
        raise UsageError(f"--from {start:g} is after the end of the run ({trace.end / 1e9:.6f} s)")


def _listing(found: KeptRun, trace: RunTrace, view: _View, width: int) -> Iterable[Text]:
    verdict = found.failure.verdict if found.failure else None
    most = LAST_EVENTS if view.is_whole_run else None
    listing = listing_of(
        trace, full=view.full, start=view.start, end=view.end, hosts=view.hosts, verdict=verdict, most=most
    )
    return listing_lines(listing, width) if listing.events else [Text(_NOTHING, "dim")]


def _print_story(
    out: Console, found: KeptRun, story: Story, picture: Picture | None, names: ShortNames, width: int
) -> None:
    headline = names.in_text(found.headline)
    diagram = story_lines(names.in_story(story), width)
    _print_timeline(out, headline, diagram, picture and names.in_picture(picture))
    if names.legend:
        _print_rows(out, [Text(), Text.assemble(("names  ", "dim"), names.legend)])


def _print_timeline(out: Console, headline: str, diagram: Iterable[Text], picture: Picture | None) -> None:
    if headline:
        out.print(Text(headline, style=FAILURE), soft_wrap=not out.is_terminal)
    _print_rows(out, diagram)
    if picture is not None:
        _print_rows(out, [Text(), title_line(picture.title, picture.subtitle), *picture.fitted(out.width)])


def _read(found: KeptRun, err: Console, until: int | None, most_events: int) -> RunTrace:
    with closing(load(found, err)) as journal:
        events = journal if until is None else itertools.takewhile(lambda event: event.at <= until, journal)
        ended = round(found.failure.virtual_seconds * 1e9) if found.failure and until is None else 0
        trace = read(events, last=most_events, end=ended)
    add_recording(trace, found.recording())
    if not trace.is_whole:
        how = "--to T shows the part before T" if trace.left_out else "`tester replay --until T` shows any moment"
        err.print(Text(f"{trace.what_is_left_out}; {how}"), soft_wrap=True)
    return trace


def _explanation(found: KeptRun, trace: RunTrace, err: Console) -> tuple[Story, Picture | None]:
    """Returns the story and the picture of a saved failure. A bare journal has neither."""
    story, picture, omissions = Story(), None, Omissions()
    if found.failure is None:
        return story, picture
    with omissions.guard(STORY):
        cause = found.cause()
        # Older failures have no story, and their calls lack what would tie them to one.
        remarked = cause.marked[:_MOST_MARKED] or _sent_in_the_term(trace, found.failure.verdict)
        story = cause.story or story_of(Case(trace, found.failure.verdict), remarked=remarked)
        story = without_guesses(story, trace)
    with omissions.guard("the picture"):
        picture = picture_of(trace, found.failure.verdict, story)
    for line in omissions.lines():
        err.print(Text(line), soft_wrap=True)
    return story, picture


def _sent_in_the_term(trace: RunTrace, verdict: Verdict) -> list[int]:
    """Returns the last messages of a verdict's server and term, if the verdict is an old one that names no events."""
    if verdict.events or verdict.term is None:
        return []
    own = (sent for sent in trace.messages.values() if sent.source in verdict.hosts[:1])
    return [sent.order for sent in own if term_of(sent) == verdict.term][-_MOST_MARKED:]


def _write_html(found: KeptRun, trace: RunTrace, html: Path, story: Story, picture: Picture | None) -> None:
    note = found.changes()
    try:
        write_page(
            trace,
            html,
            title=found.title,
            verdict=found.failure and found.failure.verdict,
            facts={"note": note} if note else {},
            cause=replace(found.cause(), story=story),
            recording=found.recording(),
            picture=picture,
        )
    except OSError as error:
        raise UsageError(f"cannot write {name_of(html)}: {error.strerror or error}") from None


def _watch(
    out: Console,
    err: Console,
    found: KeptRun,
    names: Sequence[str],
    servers: Sequence[str],
    start: int,
    end: int | None,
) -> None:
    recording = found.recording()
    if recording is None:
        raise UsageError(
            f"{found.title} has no recorded attributes for --watch to show; run the failing test again under pytest, "
            "with -v, on the virtual clock and with --servers threads"
        )
    hosts = hosts_named(servers, sorted({change.origin.host for change in recording.changes}))
    if start < recording.begin:
        err.print(
            f"the run is long, so your servers' attributes are recorded only from {recording.begin / 1e9:.3f} s on"
        )
    if recording.end is not None and (end is None or end > recording.end):
        err.print(f"the run is long, so your servers' attributes are recorded only up to {recording.end / 1e9:.3f} s")
    _print_rows(out, watch_lines(recording, names, width=out.width, hosts=hosts, start=start, end=end))


def _print_rows(out: Console, lines: Iterable[Text]) -> None:
    shown = Excerpt[Text](
        _printer(out),
        lambda count: out.print(Text(f"… {count:,} rows are left out: use --from and --to, or pipe into less")),
        is_bounded=out.is_terminal,
    )
    for line in lines:
        shown.add(line)
    shown.close()


def _printer(out: Console) -> Callable[[Text], None]:
    """Returns a function that prints a line. Files and pipes get plain text, because printing through rich is slow."""
    if out.is_terminal:
        return lambda line: out.print(line, soft_wrap=True)
    file = out.file
    return lambda line: print(line.plain, file=file)


def register(app: typer.Typer) -> None:
    app.command(
        "timeline", epilog="Exit codes: 0 on success, 2 for a usage error, and 3 for an internal error of raftlab."
    )(timeline_command)


def timeline_command(
    run: RunName = None,
    seed: KeptSeed = None,
    full: Annotated[
        bool,
        typer.Option(
            "--full", help="Show every event, including heartbeats, replies, writes to disk and lost messages."
        ),
    ] = False,
    start: Start = None,
    end: End = None,
    server: Annotated[
        list[str] | None,
        typer.Option(
            help="Show only what this server (such as 2) or client (such as c0) did or received. You can repeat this "
            "option.",
            metavar="NAME",
            show_default=False,
        ),
    ] = None,
    html: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help="Instead of printing the timeline, write the whole run to this file as an interactive HTML page. "
            f"{DASH_HELP}",
            show_default=False,
        ),
    ] = None,
    watch: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="Instead of the timeline, list each change of this attribute of your servers (such as current_term). "
            "The list shows which line of code made each change. You can repeat this option.",
            show_default=False,
        ),
    ] = None,
    root: Root = Path(),
) -> None:
    """Show the events of a run, as a sequence diagram.

    By default, the diagram shows the events that led to the failure, as the
    report does. If the run has passed, it shows the last events. Use --from and
    --to to choose a period yourself, or --full to see every event.

    For example:

      tester timeline test_many_elections --seed 2 --from 0.4
    """
    opened = open_run(run, seed, root)
    show_timeline(*opened, full=full, start=start, end=end, servers=server or (), html=html, watched=watch or ())
