"""The HTML page of a run in a browser: what it draws, and how it reacts."""

from __future__ import annotations

import itertools
from typing import Any

import pytest

from labrpc.analysis.recording.recording import NOT_LEADER, Log, ServerState
from labrpc.base.verdict import ASSERTION
from labrpc.wire.codec import encode
from labrpc.wire.journal import (
    Annotated,
    Booted,
    Controlled,
    Delivered,
    Reported,
    Returned,
    Saving,
    Stopped,
)
from tester.judge.linearizability import LINEARIZABLE
from tester.porcupine import KvInput, KvOutput, Operation, check_operations_verbose, kv_model
from tester.report.drawings.html_page import write_page
from tester.trace.journal_reader import read
from tester.trace.run_elements import RunTrace
from tests.harness.journals import MS, sent
from tests.harness.pages import HOSTILE, IN_LIGHT_AND_DARK, chart_texts, settle
from tests.harness.tester.report.drawings.runs_for_pages import OPERATIONS, journal, lasting, synthetic

pytestmark = pytest.mark.slow


@pytest.fixture
def show(open_in_browser, tmp_path) -> Any:
    """Opens the page of a run."""
    count = itertools.count()

    def open_page(trace: RunTrace, link: str = "", **said: Any) -> Any:
        path = tmp_path / f"page{next(count)}.html"
        write_page(trace, path, title="a run", **said)
        page = open_in_browser(path, link)
        page.locator("html[data-ready]").wait_for()
        settle(page)
        return page

    return open_page


HOVER = """(text) => {
    const chart = document.getElementById("chart");
    const tip = document.getElementById("tip");
    const { left, top, width, height } = chart.getBoundingClientRect();
    for (const step of [50, 5]) { // what is long is found soon
        for (let y = 30; y < height; y += 7) {
            for (let x = 116; x < width; x += step) {
                chart.dispatchEvent(new PointerEvent("pointermove", { clientX: left + x, clientY: top + y }));
                if (!tip.hidden && tip.querySelector("strong").textContent.startsWith(text)) return [left + x, top + y];
            }
        }
    }
    return null;
}"""


def hover(page: Any, text: str) -> str:
    """Finds a place on the chart whose tooltip begins with `text`, points there, and returns the whole tooltip."""
    place = page.evaluate(HOVER, text)
    assert place, f"nothing shows {text}"
    page.mouse.move(0, 0)
    page.mouse.move(*place)
    assert page.locator("#tip strong").inner_text().startswith(text)
    said: str = page.locator("#tip").inner_text()
    return said


def states(page: Any) -> dict[str, list[str]]:
    """The side panel's row for each server."""
    rows = page.locator("#states tbody tr[data-host]")
    return {row.get_attribute("data-host"): row.locator("td").all_inner_texts()[1:] for row in rows.all()}


def picture(page: Any) -> bytes:
    settle(page)
    return page.locator("#chart").screenshot()


@IN_LIGHT_AND_DARK
def test_a_browser_shows_the_verdict_and_opens_before_it(show):
    page = show(read(journal()), verdict=ASSERTION.broken("server 2 lost an entry"), facts={"seed": "7"})
    assert page.locator("#verdict").inner_text() == "server 2 lost an entry"
    page.get_by_text("About this run").click()
    assert "seed" in page.locator("#facts").inner_text()
    assert page.locator("#cursor-time").inner_text() == "0.250000000 s"
    assert "messages in view" in page.locator("#in-view").inner_text()
    assert page.locator("#go-culprit").is_hidden()
    assert page.locator("#printed li").count() == 2
    assert "I lead" in page.locator("#printed").inner_text()


@pytest.mark.weekly
def test_pointing_at_a_message_shows_its_fields_and_its_reply(show):
    page = show(read(journal()))
    shown = hover(page, "2 → 0  append 1, term 1")
    for text in ("prev_log_index\n0", "1: term 1, 'put x'", "leader_commit\n0", "sent\n0.153000000 s", "after 7 ms"):
        assert text in shown.replace("\t", "\n")
    assert "its reply: ok, term 1" in shown
    assert "success" in shown
    lost = hover(page, "2 → 1  vote?, term 1")
    assert "✗ lost" in lost


def test_what_arrives_twice_is_shown_twice_and_so_are_its_replies(show):
    refusal = sent(163, 90, "0", "2", "Raft.append_entries", 6, term=1, success=False)
    twice = [*journal(), Delivered(162 * MS, 6), refusal, Delivered(169 * MS, 90)]
    page = show(read(sorted(twice, key=lambda event: event.at)), "#t=0.1715&from=0.1715&to=0.1729")
    assert "1 message in view" in page.locator("#in-view").inner_text()
    page.keyboard.press("n")
    settle(page)
    assert page.locator("#cursor-time").inner_text() == "0.172000000 s"
    assert page.locator("#events .here span").inner_text() == "← 0 ok, term 1"
    page.keyboard.press("0")
    shown = hover(page, "2 → 0  append 1, term 1")
    assert "its reply: ok, term 1" in shown
    assert "its reply: refused, term 1" in shown


def test_pointing_at_an_operation_a_role_and_a_fault_shows_them(show):
    info = check_operations_verbose(kv_model(), OPERATIONS)[1]
    page = show(read(journal()), operations_verdict=(kv_model(), info))
    operation = hover(page, "put('x', '1', 0) → 'OK'")
    assert "in the order" in operation
    assert "state after" in operation
    assert "about 0.160000000 s" in operation  # between its call and its return
    assert "its messages, not its fields" in hover(page, "server 2: acts as leader, term 1")
    assert "the end of the run, 50 ms" in hover(page, "partition 0 1")
    assert "reaches nobody" in hover(page, "server 1: disconnected")


def test_the_state_at_the_cursor_is_that_of_its_time(show):
    page = show(read(journal()), "#t=0.115")
    assert states(page) == {
        "0": ["up", "1", "", "0"],
        "1": ["up", "", "", "0"],
        "2": ["C", "1", "", "0"],
    }
    page = show(read(journal()), "#t=0.24")
    assert states(page)["0"][0] == "-"
    assert states(page)["2"] == ["L", "1", "1 (t1)", "1"]
    assert page.locator("#states .status").all_inner_texts() == ["⚠ disconnected from all others"] * 3
    assert "partition 0 1" in page.locator("#network").inner_text()
    page = show(read(journal()), "#t=0.2005")
    assert page.locator("#states .status").all_inner_texts() == [
        "⚠ disconnected from 2",
        "⚠ disconnected from 2",
        "⚠ disconnected from all others",
    ]


def test_without_a_recording_the_chart_speaks_of_messages(show):
    page = show(read(journal()), "#t=0.19")
    visible_text = " ".join([page.locator("body").inner_text(), *(label.text for label in chart_texts(page))])
    assert "Entries sent or acknowledged" in visible_text
    assert "acts as leader" in page.locator("footer").inner_text()
    assert [word for word in ("follower", "candidate", "commit", "Logs") if word in visible_text] == []
    assert page.locator("#logs .entry").count() == 2
    assert page.locator("#logs .committed").count() == 0


def test_with_a_recording_no_guess_fills_in_what_is_unknown(show):
    trace = read(journal())
    trace.states = [
        ServerState(MS, 4, "0", "F", 7, 5, Log(5, ((6, 1), (7, 1)))),
        ServerState(MS, 4, "1", NOT_LEADER),
        ServerState(MS, 4, "2"),  # by its messages, it is the leader and has an entry
        ServerState(next(note.at for note in trace.notes if note.kind == "crash"), 0, "0"),
    ]
    page = show(trace, "#t=0.19")
    assert states(page) == {
        "0": ["F", "7", "6 (t7)", "5", "0"],
        "1": ["N", "", "", "", "0"],
        "2": ["up", "", "", "", "1"],
    }
    assert "not leader" in page.locator("footer").inner_text()
    assert [label.text for label in chart_texts(page) if "leader" in label.text] == ["not leader"]
    page = show(trace, "#t=0.24")
    rows = [" ".join(text.split()) for text in page.locator("#logs tr").all_inner_texts()]
    assert rows[1:] == ["server 0 6 7 before it stopped", "server 1 unknown", "server 2 unknown"]


COUNT_HEADS = """() => {
    const canvas = CanvasRenderingContext2D.prototype;
    const { closePath, moveTo } = canvas;
    let corner = "";
    window.heads = new Set(); // only the head of an arrow is a closed path
    canvas.moveTo = function (...point) { corner = String(point); moveTo.apply(this, point); };
    canvas.closePath = function () { window.heads.add(corner); closePath.call(this); };
}"""


@pytest.mark.parametrize(
    ("arrivals", "is_unread", "heads"),
    [(1, False, 2), (1, True, 1), (0, False, 1), (2, False, 2)],
    ids=["read", "unread", "under way", "duplicated"],
)
def test_a_reply_has_a_head_only_if_it_was_read(show, arrivals, is_unread, heads):
    events = [
        *(Booted(0, host, 1, 0, 0) for host in "01"),
        sent(10, 1, "0", "1", "KV.get"),
        Delivered(20 * MS, 1),
        sent(30, 2, "1", "0", "KV.get", 1),
        *(Delivered((40 + number) * MS, 2) for number in range(arrivals)),
    ]
    trace = read(events)
    trace.messages[2].is_unread = is_unread
    page = show(trace, "#from=0&to=0.05", verdict=ASSERTION.broken("a wrong reply", events=(5,)))
    page.evaluate(COUNT_HEADS)
    chart_texts(page)  # draws a frame
    assert page.evaluate("window.heads.size") == heads


def test_where_nobody_sends_a_message_of_raft_no_role_is_shown(show):
    without = [event for event in journal() if not getattr(event, "method", "").startswith("Raft.")]
    page = show(read(without), link="#t=0.1")
    assert [states(page)[server][:2] for server in "012"] == [["up", ""]] * 3
    page = show(read(without), link="#t=0.24")
    assert [states(page)[server][0] for server in "012"] == ["-", "up", "up"]
    assert "follower" not in page.locator("#events").inner_text()


def test_a_link_opens_at_its_time_and_lane_and_the_cursor_writes_it(show):
    page = show(read([*journal(), Stopped(1001 * MS, "2", 1, "crash")]), "#t=0.12&server=2&from=0.1&to=0.2")
    assert page.locator("#cursor-time").inner_text() == "0.120000000 s"
    assert page.locator("#in-view").inner_text().startswith("100 ms")
    assert page.locator("#states tr.chosen").get_attribute("data-host") == "2"
    assert page.locator("#events-of").inner_text() == "of server 2"
    page.keyboard.press("ArrowRight")
    settle(page)
    assert page.evaluate("location.hash").startswith("#t=0.121&server=2&from=0.1&to=0.2")
    page.evaluate("location.hash = '#t=0.05&clerk=0'")
    settle(page)
    assert page.locator("#cursor-time").inner_text() == "0.050000000 s"
    assert page.locator("#events-of").inner_text() == "of clerk 0"
    page.evaluate("location.hash = '#t=1.001'")  # times 1e9 that is a little less than 1001 ms
    settle(page)
    assert states(page)["2"][0] == "-"


def test_search_finds_texts_fields_and_operations(show):
    page = show(read(journal()))
    page.keyboard.press("/")
    for text, hits in (("I LEAD", 2), ("leader_commit=0", 2), ("put x", 2), ("partition", 1), ("no such", 0)):
        page.locator("#search").fill(text)
        found = page.locator("#hits").inner_text()
        assert found == {0: "no hit", 1: "1 hit"}.get(hits, f"{hits} hits")
    page.locator("#search").fill("i lead")
    page.keyboard.press("Enter")
    settle(page)
    assert page.locator("#hits").inner_text() == "1 of 2"
    assert page.locator("#cursor-time").inner_text() == "0.121000000 s"
    assert "I lead" in page.locator("#tip").inner_text()
    page.keyboard.press("Enter")
    page.keyboard.press("Enter")
    page.keyboard.press("Shift+Enter")
    assert page.locator("#hits").inner_text() == "2 of 2"


@pytest.mark.weekly
def test_filters_and_lanes_hide(show):
    page = show(read(journal()))
    assert page.locator("#in-view").inner_text().endswith("8 messages in view")
    page.keyboard.press("h")
    settle(page)
    assert page.locator("#in-view").inner_text().endswith("7 messages in view")
    assert page.locator("[data-filter=heartbeat]").get_attribute("aria-pressed") == "false"
    for name, left in (("reply", 4), ("lost", 3), ("client", 2), ("append", 1), ("vote", 0)):
        page.locator(f"[data-filter={name}]").click()
        settle(page)
        assert f" {left} message" in page.locator("#in-view").inner_text()
    assert page.locator("[data-filter=snapshot]").count() == 0  # there is none in this run
    page.locator("[data-filter=vote]").click()
    with_lane = picture(page)
    page.locator("#lanes summary").click()
    page.locator("#lane-list input[data-host='0']").uncheck()
    page.keyboard.press("Escape")
    assert picture(page) != with_lane
    assert " 0 messages" in page.locator("#in-view").inner_text()


@pytest.mark.weekly
@IN_LIGHT_AND_DARK
def test_intervals_are_bars_that_say_how_long_they_were(show):
    page = show(read(lasting()), "#t=0.25&from=0.19&to=0.25")
    first = hover(page, "¶ index 1").replace("\t", "\n")
    for text in ("server 2", "tag\ncommit", "lasted\n5 ms", "from\n0.201000000 s", "to\n0.206000000 s"):
        assert text in first
    assert "lasted\n7 ms, to the crash" in hover(page, "¶ index 3").replace("\t", "\n")
    assert "lasted\n47 ms, to the end of the run" in hover(page, "¶ the lock").replace("\t", "\n")
    rows = [page.evaluate(HOVER, f"¶ index {index}")[1] for index in (1, 2)]
    assert rows[0] < rows[1]  # they overlap in time: one below the other


@IN_LIGHT_AND_DARK
def test_who_holds_a_lock_is_a_bar_that_says_when_another_does_too(show):
    hosts = [Booted(0, host, 1, 0, 0) for host in ("0", "c0", "c1")]
    calls = [(10, 20, "c0", "acquire"), (50, 60, "c1", "acquire"), (80, 90, "c0", "release")]
    events = [
        event
        for number, (at, end, host, name) in enumerate(calls, 1)
        for event in (Controlled(at * MS, host, number, name, encode(("l",))), Returned(end * MS, host, number, b""))
    ]
    page = show(read([*hosts, *events]))
    held = hover(page, "clerk 0 holds 'l'").replace("\t", "\n")
    for text in (
        "from\n0.020000000 s",
        "to\n0.080000000 s, 60 ms",
        "✗ another too\nfrom 0.060000000 s to 0.080000000 s",
    ):
        assert text in held
    assert "to\nthe end of the run, 30 ms" in hover(page, "clerk 1 holds 'l'").replace("\t", "\n")


def test_the_page_opens_on_the_last_moments_that_can_be_read(show):
    end = Stopped(5000 * MS, "0", 1, "crash")
    page = show(read([*journal(), end]), verdict=ASSERTION.broken("wrong"))
    assert page.locator("#in-view").inner_text() == "5.2 s, 8 messages in view"  # spaced by events, all of them fit
    requests = [sent(4000 + 2 * n, 100 + n, "0", "1", "Raft.request_vote", term=1 + n) for n in range(500)]
    page = show(read([*journal(), *requests, end]), verdict=ASSERTION.broken("wrong"))
    span, unit = page.locator("#in-view").inner_text().split(",")[0].split()
    assert unit == "ms"
    assert float(span) == pytest.approx(177, abs=1)
    page.locator("#whole").click()
    settle(page)
    assert page.locator("#in-view").inner_text().startswith("5.2 s")


@pytest.mark.weekly
def test_intervals_are_found_filtered_stepped_to_and_listed(show):
    page = show(read(lasting()), "#t=0.2&server=2")
    page.locator("#search").fill("INDEX 2")
    assert page.locator("#hits").inner_text() == "1 hit"
    page.keyboard.press("Enter")
    settle(page)
    assert page.locator("#cursor-time").inner_text() == "0.202000000 s"
    assert "index 2" in page.locator("#tip").inner_text()
    assert page.locator("#printed li span").last.inner_text() == "[commit] index 2 (20 ms)"
    page.keyboard.press("Escape")
    page.keyboard.press("Escape")
    texts = []
    for _ in range(3):
        page.keyboard.press("n")
        settle(page)
        texts.append(page.locator("#events .here span").inner_text())
    assert texts == ["¶ begins commit: index 2", "¶ begins hold: the lock", "¶ ends, after 5 ms, commit: index 1"]
    with_bars = picture(page)
    page.locator("[data-filter=annotate]").click()
    assert picture(page) != with_bars
    assert page.evaluate(HOVER, "¶ index") is None


def test_more_intervals_at_once_than_rows_are_still_reached(show):
    events = [Annotated(n * MS, "0", "many", f"number {n}", n + 1, True) for n in range(10)]
    page = show(read([Booted(0, "0", 1, 0, 0), *events, Stopped(90 * MS, "0", 1, "crash")]))
    for n in (0, 3, 9):
        assert "to the crash" in hover(page, f"¶ number {n}")


def test_keys_step_through_the_events_of_the_chosen_lane(show):
    page = show(read(journal()), "#t=0")
    page.keyboard.press("ArrowDown")
    texts = []
    for _ in range(5):
        page.keyboard.press("n")
        settle(page)
        texts.append(page.locator("#events .here span").inner_text())
    assert texts == [
        "▲ starts",
        "← 2 vote?, term 1",
        "has sent or received term 1",
        "→ 2 vote yes, term 1",
        "← 2 heartbeat, term 1",
    ]
    assert page.locator("#tip strong").inner_text() == "2 → 0  heartbeat, term 1"
    page.keyboard.press("p")
    settle(page)
    assert page.locator("#cursor-time").inner_text() == "0.111000000 s"
    page.keyboard.press("Escape")
    assert page.locator("#tip").is_hidden()


def test_what_happens_at_one_instant_is_listed_as_the_journal_has_it(show):
    events = [
        Booted(0, "0", 1, 0, 0),
        Booted(1 * MS, "1", 1, 0, 0),
        Controlled(10 * MS, "c0", 1, "get", encode(("x",))),
        Returned(20 * MS, "c0", 1, encode("1")),
        Controlled(20 * MS, "c0", 2, "get", encode(("y",))),
        sent(20, 1, "0", "1", "Raft.request_vote", term=1, candidate_id=0),
        Saving(20 * MS, "0", 1, 80, -1, 7),  # too late
    ]
    page = show(read(events))
    page.locator("[data-filter=save]").click()
    settle(page)
    assert page.locator("#events span").all_inner_texts() == [
        "▲ starts",
        "▲ starts",
        "▸ get('x')",
        "◂ get('x') → '1'",
        "▸ get('y')",
        "asks for votes, term 1",
        "→ 1 vote?, term 1",
        "▿ saves 80 bytes",
    ]
    page.evaluate("location.hash = '#t=0&server=1'")
    settle(page)
    page.keyboard.press("n")
    settle(page)
    assert page.locator("#events .here").count() == 1  # the only one of its lane
    page.locator("#search").fill("80 bytes")
    page.keyboard.press("Enter")
    settle(page)
    assert page.locator("#events .here span").inner_text() == "▿ saves 80 bytes"  # of another lane


def test_keys_zoom_choose_the_theme_and_help(show):
    page = show(read(journal()))
    whole = picture(page)
    page.keyboard.press("+")
    assert picture(page) != whole
    page.keyboard.press("0")
    assert picture(page) == whole
    page.keyboard.press("d")
    assert picture(page) != whole
    page.keyboard.press("d")
    assert picture(page) == whole
    page.keyboard.press("s")
    assert page.locator("#panel").is_hidden()
    page.keyboard.press("?")
    assert page.locator("#help").is_visible()
    page.keyboard.press("Escape")
    assert page.locator("#help").is_hidden()


def test_the_pointer_moves_and_boxes(show):
    page = show(read(journal()))
    box = page.locator("#chart").bounding_box()
    middle = box["x"] + 500, box["y"] + 300
    page.mouse.move(*middle)
    page.keyboard.down("Shift")
    page.mouse.down()
    page.mouse.move(middle[0] + 80, middle[1], steps=4)
    page.mouse.up()
    settle(page)
    boxed = page.evaluate("location.hash")
    assert float(page.locator("#in-view").inner_text().split()[0]) < 40  # ms, of 260
    page.mouse.move(box["x"] + 20, middle[1])
    page.mouse.down()
    page.mouse.move(box["x"] + 90, middle[1], steps=4)
    page.mouse.up()
    page.keyboard.up("Shift")
    settle(page)
    assert page.evaluate("location.hash") == boxed  # over the names there is no time
    page.locator("#overview").click(button="right", position={"x": 300, "y": 10})
    settle(page)
    assert page.evaluate("location.hash") == boxed
    page.mouse.move(*middle)
    page.mouse.down()
    page.mouse.move(middle[0] - 100, middle[1], steps=4)
    page.mouse.up()
    settle(page)
    assert page.evaluate("location.hash") != boxed
    page.mouse.wheel(0, 2000)
    settle(page)
    assert float(page.locator("#in-view").inner_text().split()[0]) > 200


def test_an_illegal_history_has_its_culprit(show):
    unwritten = Operation("c0", KvInput("get", "x"), 240 * MS, KvOutput("OK", "7", 3), 250 * MS)
    info = check_operations_verbose(kv_model(), [OPERATIONS[0], unwritten])[1]
    page = show(read(journal()), operations_verdict=(kv_model(), info))
    page.keyboard.press("c")
    settle(page)
    assert "✗ the culprit" in page.locator("#tip").inner_text()
    assert "nowhere" in page.locator("#tip").inner_text()
    assert page.locator("#remarks").inner_text().startswith("Also: the clerks' history is not linearizable: ")
    assert "; client c0's get" in page.locator("#remarks").inner_text()
    page = show(read(journal()), operations_verdict=(kv_model(), info), verdict=LINEARIZABLE.broken("illegal"))
    assert page.locator("#remarks").is_hidden()


def test_a_browser_shows_hostile_texts_as_they_are(show):
    value = "".join(HOSTILE.values())
    page = show(read(journal(value)), verdict=ASSERTION.broken(value))
    shown = page.locator("#printed li span").first.evaluate("element => element.textContent")
    assert shown == value


def test_a_run_of_nothing_is_shown(show):
    page = show(RunTrace())
    page.keyboard.press("n")
    page.keyboard.press("+")
    assert page.locator("#events").inner_text() == "nothing"


DRAWN = """async () => {
    const chart = document.getElementById("chart");
    const drawing = CanvasRenderingContext2D.prototype;
    const calls = [];
    const kept = new Map();
    for (const name of ["fillRect", "strokeRect", "fillText", "moveTo", "lineTo", "arc", "stroke", "fill"]) {
        const draw = drawing[name];
        kept.set(name, draw);
        drawing[name] = function (...where) { calls.push([name, ...where]); return draw.apply(this, where); };
    }
    chart.dispatchEvent(new WheelEvent("wheel", { deltaX: 30, cancelable: true }));
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    for (const [name, draw] of kept) drawing[name] = draw;
    return calls;
}"""
"""What the next frame is drawn with: method and arguments."""


def drawn(page: Any, method: str) -> list[list[Any]]:
    """The arguments with which `method` draws the next frame."""
    calls: list[list[Any]] = page.evaluate(DRAWN)
    return [where for name, *where in calls if name == method]


def test_every_operation_has_its_dot_whatever_its_key(show):
    events: list[Any] = [Booted(0, "c0", 1, 0, 0)]
    history = []
    for number, key in enumerate("xyxyx", 1):
        call, back = 20 * number * MS, (20 * number + 10) * MS
        events += Controlled(call, "c0", number, "get", encode((key,))), Returned(back, "c0", number, encode(""))
        history.append(Operation("c0", KvInput("get", key), call, KvOutput("NO_KEY"), back))
    info = check_operations_verbose(kv_model(), history)[1]
    page = show(read(events), operations_verdict=(kv_model(), info))
    assert len(drawn(page, "arc")) == 5


def test_a_report_on_a_phone_begins_beside_the_names(show):
    page = show(read([Booted(0, "0", 1, 0, 0), Reported(250 * MS, "0", "died", "what died " * 9, "raft.py:3", "")]))
    page.set_viewport_size({"width": 390, "height": 800})
    settle(page)
    (left,) = [where[1] for where in drawn(page, "fillText") if where[0].startswith("what died")]
    assert left >= 114


def test_a_long_verdict_is_not_cut_off_on_a_phone(show):
    page = show(read([Booted(0, "0", 1, 0, 0)]))
    page.set_viewport_size({"width": 390, "height": 800})
    hidden = "(it) => { it.textContent = 'a long verdict '.repeat(40); return it.scrollHeight - it.clientHeight }"
    assert page.locator("#verdict").evaluate(hidden) == 0


def test_a_run_of_a_hundred_thousand_events_pans(show):
    """A frame never takes too long, however much is in view: dense events are drawn as one."""
    page = show(synthetic(100_000))
    for span in (0.5, 5, 60, 1000):
        page.evaluate(f"location.hash = '#t=10&from=10&to={10 + span}'")
        settle(page)
        calls = page.evaluate(f"async () => (await ({DRAWN})()).length")
        print(f"{span} s in view: {calls} strokes, texts and the like in a frame")
        assert 100 < calls < 50_000
    page.locator("#search").fill("applies")
    last = max(left for left, _, _, high in drawn(page, "fillRect") if high == 9)
    assert last > 0.95 * page.locator("#overview").bounding_box()["width"]  # hits are marked to the run's end
