"""The page opens on a failure's cause, its chain can be walked, and no two of its labels overlap."""

from __future__ import annotations

from random import Random

import pytest
from msgspec.structs import replace
from rich.console import Console

from labrpc.analysis.recording.recording import Origin, Recording
from labrpc.base.verdict import ASSERTION
from labrpc.wire.codec import encode
from labrpc.wire.journal import Delivered, Printed, Returned, Saving, Sent
from labrpc.wire.races import Access, Race
from tester.clusters.run import Options, Run
from tester.commands.saved_runs.timeline import show_timeline
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.report.causes.chain import ChainLine, Finding, Link
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.report.drawings.html_page import write_page
from tester.report.drawings.page_cause import PageCause
from tester.report.saved.find_run import find_run
from tester.report.saved.folder import CAUSE, keep
from tester.trace.journal_reader import read
from tests.harness.journals import MS, sent
from tests.harness.pages import HOSTILE, chart_texts, data_of, overlaps, settle
from tests.harness.solutions import plant_mutant
from tests.harness.tester.report.drawings.runs_for_pages import journal, lasting

pytestmark = pytest.mark.slow

WIDTHS = 1300, 420
SOURCE = """\
class Raft:
    def vote(self, args):
        if (args.term >= self.term
                and self.is_fresh(args)):
            a = 1
            b = 2
            c = 3
            d = 4
            self.voted_for = args.candidate_id

    def persist(self):
        self.persister.save(self.log)
"""
VOTE = 9
SAVE = next(number for number, event in enumerate(journal(), 1) if isinstance(event, Saving))
GRANTS = ChainLine("raft.py:3", "if …:", "true"), ChainLine("raft.py:9", "self.voted_for = …", "voted_for = 2")
RACE = Race("Raft.log", Access("raft.py", 12, "Raft.persist", False), Access("raft.py", 6, "Raft.vote", True), host="2")
MADE_UP = PageCause(
    chain=[
        Link("0", 111 * MS, "Raft.vote", VOTE, "answers request_vote of server 2: granted", GRANTS),
        Link("1", 135 * MS, "tick", 0, "resets its timer", (ChainLine("gone.py:7", "due = 0", HOSTILE["markup"]),)),
        Link("2", 151 * MS, "Raft.persist", SAVE, "saves", (ChainLine("raft.py:12", "self.persister.save(…)"),)),
    ],
    findings=[Finding("server 0 has lost its vote", (Origin(105 * MS, "0", "main", ("raft.py:5",), 0, 0),), (5,))],
    races=[RACE],
    clues=["it voted late"],
)


@pytest.fixture
def show(open_in_browser, tmp_path):
    def open_page(events, named=(VOTE,), cause=MADE_UP):
        path, verdict = tmp_path / "page.html", ASSERTION.broken("wrong", events=named)
        recording = Recording(sources={"raft.py": SOURCE})
        write_page(read(events), path, title="a run", verdict=verdict, cause=cause, recording=recording)
        page = open_in_browser(path)
        page.locator("html[data-ready]").wait_for()
        return page

    return open_page


def label(page, text):
    (found,) = [each for each in chart_texts(page) if text in each.text]
    return found


def click_label(page, text):
    found = label(page, text)
    page.locator("#chart").click(position={"x": found.left + 9, "y": found.top + 4})


def highlighted(page):
    settle(page)
    return [int(number) for number in page.locator("#code .here b").all_inner_texts()]


def test_a_kept_double_vote_opens_on_both_votes_and_so_do_its_later_pages(open_in_browser, tmp_path):
    run = Run(2, Options(solution=plant_mutant("double-vote", tmp_path / "planted")))
    with attempt(graded_test("test_many_elections"), run) as made:
        evidence = Evidence(run, made.error, "test_many_elections", recorder=second_run(made).recorder)
        report = Report.of(evidence, races=[replace(RACE, variable=HOSTILE["lone surrogate"])])
        folder = keep(tmp_path, evidence, "", report=report).folder

    def later():
        path, out = tmp_path / "later.html", Console(quiet=True)
        show_timeline(out, out, find_run(None, tmp_path), full=False, start=None, end=None, servers=(), html=path)
        return data_of(path.read_text(encoding="utf-8"))["cause"]

    first = data_of((folder / "timeline.html").read_text(encoding="utf-8"))["cause"]
    assert first["chain"]
    assert later() == first
    (folder / CAUSE).write_text('{"chain": 3}')
    assert later()["chain"] == []
    (folder / CAUSE).unlink()  # as in the folders of earlier versions
    assert later()["named"] == first["named"]

    for path in (folder / "timeline.html", tmp_path / "later.html"):
        page = open_in_browser(path)
        page.locator("html[data-ready]").wait_for()  # until then, the page ignores keys
        page.keyboard.press("o")
        page.keyboard.press("i")
        page.locator("#code .here").first.wait_for()
        for width in WIDTHS:
            page.set_viewport_size({"width": width, "height": 800})
            assert overlaps(chart_texts(page)) == []
            assert [label(page, f"2 → {to}: vote yes, term 2").text[0] for to in (1, 6)] == ["✗", "✗"]


def test_buttons_keys_and_callouts_walk_the_chain(show):
    page = show(journal())
    assert highlighted(page) == [3, 9]
    assert page.locator("[data-filter=save]").get_attribute("aria-pressed") == "false"
    assert label(page, "[3]").text.endswith("saves 80 bytes")

    page.locator("#chain button").first.click()
    assert highlighted(page) == [3, 9]
    assert page.locator("#code mark").all_inner_texts() == ["true", "voted_for = 2"]
    assert page.locator("#cursor-time").inner_text() == "0.111000000 s"
    page.locator("#code").get_by_role("button", name="3").click()
    assert highlighted(page) == [3, 4]
    assert "c = 3" in page.locator("#code").inner_text()

    for key, lines in (("j", [7]), ("k", [3, 9]), ("3", [12])):
        page.keyboard.press(key)
        assert highlighted(page) == lines
    click_label(page, "[2] resets its timer")
    assert highlighted(page) == [7]
    assert page.locator("#code mark").inner_text() == HOSTILE["markup"]
    assert page.locator("#chain [aria-pressed=true] code").inner_text() == "tick"


def test_findings_and_races_lead_to_their_lines(show):
    page = show(journal(), cause=replace(MADE_UP, chain=[]))
    assert highlighted(page) == [5]
    assert "has lost its vote" in page.locator(".finding").inner_text()
    assert label(page, "2 → 0: vote?")
    assert page.locator("#clues p").is_visible()
    page.locator("#races summary").click()
    page.locator(".race").get_by_role("button", name="Raft.vote:6").click()
    assert highlighted(page) == [6]
    assert page.locator("#code-of").inner_text() == "server 2 writes Raft.log"


@pytest.mark.weekly
@pytest.mark.parametrize(("later", "start"), [(300, "✗"), (2000, "◂")], ids=["in view", "at the edge"])
def test_a_named_event_long_before_the_verdict_is_labelled(show, later, start):
    page = show([*journal(), *(Printed((300 + n) * MS, "1", "main", "tick") for n in range(later))])
    assert label(page, "0 → 2: vote yes").text[0] == start
    click_label(page, "0 → 2: vote yes")
    assert label(page, "0 → 2: vote yes").text[0] == "✗"


def test_the_results_of_calls_can_be_named(show):
    returns = [number for number, event in enumerate(journal(), 1) if isinstance(event, Returned)]
    page = show(journal(), returns, PageCause())
    assert label(page, "✗ ▸ get_state() → (1, False)")
    assert label(page, "✗ ◂ put(")


_ARROWS = """async () => {
    const chart = document.getElementById("chart");
    const [c, drawing] = [chart.getContext("2d"), CanvasRenderingContext2D.prototype];
    const lines = [];
    let start = null;
    c.moveTo = (x, y) => { start = [x, y]; drawing.moveTo.call(c, x, y); };
    c.lineTo = (x, y) => { lines.push([...start, x, y]); drawing.lineTo.call(c, x, y); };
    chart.dispatchEvent(new WheelEvent("wheel", { altKey: true }));
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    delete c.moveTo;
    delete c.lineTo;
    return lines.filter(([x0, y0, x1, y1]) => x0 !== x1 && Math.abs(y1 - y0) > 30);
}"""
"""The long, slanted lines of the next frame. In a run without hatched faults, these are the messages."""


def hides(text, arrow):
    x0, y0, x1, y1 = arrow
    points = ((x0 + (x1 - x0) * step / 300, y0 + (y1 - y0) * step / 300) for step in range(301))
    return any(text.left < x < text.right and text.top < y < text.bottom for x, y in points)


@pytest.mark.parametrize("apart_ms", [1, 4, 9])
def test_neither_callouts_nor_labels_hide_an_arrow_and_callouts_stay_below_the_lanes(show, apart_ms):
    events = [event for event in journal() if event.at < 190 * MS]
    for number in range(12):
        at, source, target = 190 + number * apart_ms, str(number % 3), str((number + 1) % 3)
        events += (
            sent(at, 100 + number, source, target, "Raft.request_vote", term=7),
            Delivered((at + 5) * MS, 100 + number),
        )
    page = show(sorted(events, key=lambda event: event.at), cause=replace(MADE_UP, findings=[]))
    page.set_viewport_size({"width": 1366, "height": 1000})

    texts, arrows = chart_texts(page), page.evaluate(_ARROWS)

    callouts = [text for text in texts if "[" in text.text]
    labels = [text for text in texts if text.text.startswith(("vote", "append", "ok", "heartbeat"))]
    assert len(callouts) == len(MADE_UP.chain)
    assert labels
    assert [text.text for text in (*callouts, *labels) for arrow in arrows if hides(text, arrow)] == []
    assert min(text.top for text in callouts) > label(page, "clerk 0").bottom


def test_no_labels_overlap_in_a_crowded_run_with_sockets(show):
    random, events = Random(1), lasting()
    for number in range(100, 220, 2):
        at, (source, target) = random.randrange(190, 225), random.sample(["0", "1", "2", "c0"], 2)
        packet = encode((1, 80, b"GET /" + b"path/" * random.randrange(8)))
        events += [
            Sent(at * MS, number, 0, source, 1, target, "Socket.data", packet),
            Delivered((at + 2) * MS, number),
            sent(at, number + 1, "1", "0", "Raft.request_vote", term=at),
            Printed(at * MS + number * 1000, source, "main", "sends a request"),
        ]
    page, seen = show(sorted(events, key=lambda event: event.at)), ""
    for width in WIDTHS:
        page.set_viewport_size({"width": width, "height": 1000})
        for key in "v0++e+e":
            page.keyboard.press(key)
            texts = chart_texts(page)
            assert overlaps(texts) == []
            seen += " ".join(each.text for each in texts)
    assert "GET /" in seen
