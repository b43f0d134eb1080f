"""A run that sent messages without end until it was stopped: what is kept of it is small, and says what it did."""

from __future__ import annotations

import re

import pytest
from typer.testing import CliRunner

from labrpc.base.verdict import ASSERTION
from labrpc.errors import CodeFault
from labrpc.wire.journal import (
    Annotated,
    AnnotationEnded,
    Booted,
    Controlled,
    Delivered,
    Dropped,
    Faulted,
    Journal,
    Reported,
    Returned,
    Saved,
    Stopped,
)
from tester.cli import app
from tester.engine.interrupts import TookTooLong
from tester.report.compose import evidence
from tester.report.compose.evidence import Evidence
from tester.report.compose.shortened_journal import shortened
from tester.report.drawings.html_page import write_page
from tester.report.saved import folder
from tester.trace.journal_reader import read
from tester.trace.run_elements import LEFT_OUT
from tests.harness.journals import MS, journal_of, sent, written
from tests.harness.pages import settle

FLOOD = """
class Server:
    def __init__(self, ends, me, persister):
        self.ends, self.me = ends, me
        if me == 0:
            threading.Thread(target=self.flood).start()
    def flood(self):
        number = 0
        while True:
            number += 1
            threading.Thread(target=self.ends[1].call, args=("Server.echo", Ping(number))).start()
    @rpc
    def echo(self, ping: Ping) -> Pong:
        return Pong(ping.number)
"""

BYTES = 40_000


def flood(start: int, count: int) -> list[object]:
    """`count` messages from 0 to 1, one each ms, each of which arrives half a millisecond later."""
    numbers = range(start, start + count)
    return [
        event
        for number in numbers
        for event in (sent(number, number, "0", "1", "Raft.ping", term=1), Delivered(number * MS + MS // 2, number))
    ]


MIDDLE = [
    Faulted(2000 * MS, "disconnect", "2"),
    Stopped(2000 * MS, "1", 1, "crash"),
    Booted(2000 * MS, "1", 2, 0, 0),
    Delivered(2000 * MS, 7),
    Dropped(2000 * MS, 8, "lost"),
    AnnotationEnded(2000 * MS, "0", 1),
    Returned(2000 * MS, "0", 1, b""),
]
"""What happens in the middle of a flood, and shows to its end."""


def long_run() -> Journal:
    first = [
        *(Booted(0, host, 1, 0, 0) for host in "012"),
        Annotated(0, "0", "vote", "it lasts", 1, True),
        Controlled(0, "0", 1, "start", b""),
        sent(1, 7, "0", "2", "Raft.ping"),
        sent(1, 8, "0", "2", "Raft.ping"),
    ]
    return journal_of([*first, *flood(10, 1990), Saved(2000 * MS, "0", 1), *MIDDLE, *flood(2001, 2000)])


@pytest.mark.slow
def test_beginning_and_end_are_kept_with_a_note_between_them():
    whole = long_run()
    events, kept = list(whole), list(shortened(whole, BYTES))
    (place,) = (number for number, event in enumerate(kept) if isinstance(event, Reported))
    note = kept[place]
    first = next(number for number, event in enumerate(events) if event not in kept)
    last = kept[place + 1 :]
    assert first > 100
    assert kept[:first] == events[:first]
    assert len(last) > 200
    assert last == events[-len(last) :]
    assert (note.host, note.kind, note.at, int(note.detail)) == ("", LEFT_OUT, last[0].at, events[first].at)
    assert note.text.startswith(f"{len(events) - len(kept) + 1:,} events from {events[first].at / 1e9:.4f} s to ")
    assert [event.at for event in kept] == sorted(event.at for event in kept)


@pytest.mark.slow
def test_what_shows_later_is_kept_from_the_middle():
    kept = list(shortened(long_run(), BYTES))
    assert [event for event in kept if event in MIDDLE] == MIDDLE
    assert Saved(2000 * MS, "0", 1) not in kept
    trace = read(kept)
    assert [(band.kind, band.end_order) for band in trace.bands] == [("disconnected", None)]
    assert [interval.ended_by for interval in trace.intervals] == ["code"]
    assert trace.calls[0].end == 2000 * MS


@pytest.mark.slow
@pytest.mark.parametrize("size", [10_000, 40_000, 100_000])
@pytest.mark.parametrize("before", [[], long_run()], ids=["calls", "messages and calls"])
def test_it_has_at_most_the_wanted_size(size, before):
    calls = [Controlled(5000 * MS, "0", number, "get_state", b"x" * 50) for number in range(9000)]
    journal = journal_of([*before, *calls])
    assert len(written(journal)) > 5 * size
    assert len(written(shortened(journal, size))) < 1.2 * size


def test_a_short_journal_stays_as_it_is():
    journal = journal_of(flood(1, 100))
    assert shortened(journal, BYTES) is journal


def test_a_server_cannot_say_that_events_are_left_out():
    trace = read([Booted(0, "0", 1, 0, 0), Reported(1, "0", LEFT_OUT, "all of it", "", "not a time")])
    assert trace.is_whole
    assert trace.notes[-1].text == "all of it"


# ------------------------------------------------------------------ a run that was stopped


@pytest.fixture
def stopped(lab, monkeypatch, tmp_path):
    """A run whose server 0 sends without end, as it is kept when its time is over."""
    monkeypatch.setattr(evidence, "_MOST_BYTES_STOPPED", BYTES)
    cluster = lab(FLOOD)
    cluster.sleep(0.05)
    cluster.run.close()
    found = Evidence(cluster.run, TookTooLong("the test took more than 300 s of wall time"), "test_flood")
    return found, folder.keep(tmp_path, found, "")


@pytest.mark.slow
def test_the_verdict_says_what_the_run_did(stopped):
    _, kept = stopped
    said = re.fullmatch(
        r"the test took more than 300 s of wall time; "
        r"in the last (0\.0\d+) s of the run server 0 sent ([\d,]+) Server\.echo requests",
        kept.failure.text,
    )
    assert said is not None, kept.failure.verdict
    assert int(said[2].replace(",", "")) > 5000 * float(said[1])


@pytest.mark.slow
def test_a_grading_says_it_of_servers_that_took_the_time(stopped):
    found, _ = stopped
    fault = CodeFault("server 0: the run's servers took more than 300 s of wall time", is_of_the_machine=True)
    assert "s of the run server 0 sent" in Evidence(found.run, fault, "test_flood").verdict.text
    assert Evidence(found.run, CodeFault("a thread died"), "test_flood").verdict.text == "a thread died"


@pytest.mark.weekly
def test_the_events_of_a_verdict_are_numbered_as_in_what_is_kept(stopped, monkeypatch):
    found, _ = stopped
    monkeypatch.setattr(evidence, "_MOST_BYTES", BYTES)
    whole = list(found.run.clusters[-1].journal)
    late = Evidence(found.run, ASSERTION.broken("late", events=[len(whole) // 2, len(whole) - 5]).error(), "test")
    assert [list(late.journal)[order - 1] for order in late.verdict.events] == [whole[-6]]


@pytest.mark.slow
def test_what_is_kept_is_small_and_opens(stopped, tmp_path):
    found, kept = stopped
    whole = found.run.clusters[-1].journal
    assert (kept.folder / "run.journal").stat().st_size < 1.2 * BYTES < len(written(whole)) / 5
    assert kept.failure.journal_hash == whole.digest()
    done = CliRunner().invoke(app, ["timeline", "test_flood", "--root", str(tmp_path)])
    assert done.exit_code == 0
    listing = CliRunner().invoke(app, ["timeline", "test_flood", "--root", str(tmp_path), "--from", "0"])
    for text in done.stderr, listing.stdout:
        assert re.search(r"[\d,]+ events from 0\.\d+ s to 0\.\d+ s are left out", text)
    assert "`tester replay --until T` shows any moment" in done.stderr


@pytest.mark.slow
def test_the_page_shows_where_events_are_left_out(open_in_browser, tmp_path):
    trace = read(shortened(long_run(), BYTES))
    write_page(trace, tmp_path / "page.html", title="a run", facts={"note": trace.what_is_left_out})
    page = open_in_browser(tmp_path / "page.html", "#t=2")
    page.locator("html[data-ready]").wait_for()
    settle(page)
    assert "the run is long: " in page.inner_text("dl")
    assert re.fullmatch(r"⚠ [\d,]+ events from 0\.\d+ s to 3\.\d+ s are left out", page.inner_text("#network"))
