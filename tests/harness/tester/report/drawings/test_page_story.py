"""The first view of a failure's page is the terminal's story, with the code of a call beside it."""

from __future__ import annotations

import itertools
from dataclasses import replace

import pytest

from labrpc.base.verdict import ASSERTION
from tester.report.causes.chain import ChainLine, Link
from tester.report.causes.find_causes import Causes
from tester.report.compose.remarks import Remark
from tester.report.compose.report_page import report_page
from tester.report.drawings.diagram_layout import Layout
from tester.report.drawings.html_page import page_html
from tester.report.drawings.page_cause import PageCause
from tester.report.drawings.page_story import MOST_COLUMNS
from tester.report.saved.folder import kept
from tester.report.story.events import Kind, Lane, Shape, Story, StoryEvent
from tester.trace.journal_reader import read
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.journals import MS
from tests.harness.own_pytest import run_tester
from tests.harness.pages import HOSTILE, IN_LIGHT_AND_DARK, LAPTOP, ChartText, assert_loads_nothing, overlaps, settle
from tests.harness.released.releases import WITH_SAMPLES, unpack
from tests.harness.solutions import plant_mutant
from tests.harness.tester.report.drawings.runs_for_pages import journal

pytestmark = pytest.mark.slow

VOTE = 9
"""The number of server 0's vote in `journal()`."""
LONG = "a label that is much longer than the room between two lanes, " + "x" * 70
CHAIN = [
    Link("0", 111 * MS, "Raft.vote", VOTE, "answers server 2", (ChainLine("raft.py:3", "if fresh:", "true"),)),
    Link("1", 135 * MS, "tick", 0, "", (ChainLine("raft.py:7", "due = 0", "due=0"),)),
]
RAISED = Link("2", 200 * MS, "Raft.apply", 0, "raises", (ChainLine("raft.py:20", "self.log[9]", "len(log)=2"),))


def event(kind, ms, host, text, **more):
    return StoryEvent(kind, ms * MS, more.pop("order", 0), host, text, **more)


STORY = Story(
    [Lane("0", "follower, term 0"), Lane("1"), Lane("2", "candidate, term 1", Shape.CANDIDATE)],
    [
        event(Kind.MESSAGE, 111, "0", "yes", target="2", order=VOTE, call=1, shapes={"2": Shape.CANDIDATE}),
        event(Kind.LOST, 120, "2", "heartbeat", target="1", shapes={"2": Shape.LEADER, "0": Shape.PAUSED}),
        event(Kind.CHANGE, 135, "1", "due = 0", call=2, shapes={"0": Shape.DOWN}),
        event(Kind.FOLD, 140, "", "heartbeats for 1 s"),
        event(Kind.LATE, 160, "1", "old vote", target="0"),
        event(Kind.ACTION, 200, "2", "applies index 9", is_failure=True),
    ],
)


def crowded_story():
    """Has more hosts than columns, long labels in all places, and more rows than fit into the window."""
    hosts = [str(number) for number in range(MOST_COLUMNS + 2)]
    events = [event(Kind.MESSAGE, 1, "2", LONG, target=host) for host in hosts if host != "2"]
    events += (event(Kind.FAULT, 50, host, LONG) for host in hosts)
    events += (event(Kind.ACTION, 100, host, LONG) for host in hosts)
    events += (event(Kind.LATE, 140, host, f"{LONG} {host}", target=hosts[-1]) for host in hosts[:-1])
    events += [event(Kind.ACTION, 200, "0", "fails", is_failure=True), event(Kind.REPEAT, 210, "", LONG)]
    return Story([Lane(host, "candidate, term 1000000") for host in hosts], events, LONG)


def html_of(story=STORY, raised=None, chain=CHAIN):
    cause = PageCause.of(Causes(chain=chain, raised=raised), story=story)
    return page_html(read(journal()), title="a run", verdict=ASSERTION.broken("wrong"), cause=cause)


@pytest.fixture
def show(open_in_browser, tmp_path):
    """Opens a page in a laptop's window, which must have its size before the page scrolls to the failure."""
    count = itertools.count()
    (tmp_path / "empty.html").touch()
    open_in_browser(tmp_path / "empty.html").set_viewport_size(LAPTOP)

    def open_page(html, link=""):
        path = tmp_path / f"page{next(count)}.html"
        path.write_text(html, encoding="utf-8")
        page = open_in_browser(path, link)
        page.locator("html[data-ready]").wait_for()
        settle(page)
        return page

    return open_page


_TEXTS = """(all) => all.map((each) => {
    const range = document.createRange();
    range.selectNodeContents(each);
    const { left, top, right, bottom } = range.getBoundingClientRect();
    return [each.textContent, left, top, right, bottom];
})"""


def covered_labels(page):
    page.locator("#diagram").evaluate("(it) => it.scrollTo(0, 0)")
    texts = page.locator("#diagram :is(p, .time, .label)").evaluate_all(_TEXTS)
    return overlaps([ChartText(*each) for each in texts if each[0]])


def rows_of(page):
    return [
        (row.locator(".time").text_content(), row.locator(".label").all_text_contents())
        for row in page.locator("#diagram li").all()
    ]


def assert_has_rows_of(page, story):
    rows = list(Layout(story, MOST_COLUMNS).rows())
    shown = rows_of(page)
    assert [time for time, _ in shown] == [row.time for row in rows]
    for row, (_, labels) in zip(rows, shown, strict=True):
        assert labels
        assert all(label.startswith(row.marks) and label.endswith(row.text) for label in labels)


def is_in_view(page, selector):
    """Whether the element can be seen, which one that is scrolled away or under the lanes' titles cannot."""
    return page.locator(selector).first.evaluate("""(it) => {
        const box = it.getBoundingClientRect();
        return it.contains(document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2));
    }""")


def shown_calls(page):
    return [int(call.get_attribute("data-number")) for call in page.locator("#calls article:visible").all()]


def style_of(page, selector, name, part=None):
    script = "(it, [name, part]) => getComputedStyle(it, part)[name]"
    return page.locator(selector).first.evaluate(script, [name, part])


def middle_of(locator):
    box = locator.bounding_box()
    return box["x"] + box["width"] / 2


@pytest.mark.parametrize("mutant", ["double-vote", "never-maybe"])
def test_a_real_failure_opens_on_its_story_with_the_first_call_beside_it(mutant, show, tmp_path):
    with failure_of(plant_mutant(mutant, tmp_path / "code"), *CATCHES[mutant]) as failure:
        report = failure.report
    page = show(report_page(report))

    assert_has_rows_of(page, report.story)
    assert covered_labels(page) == []
    first = report.causes.chain[0]
    assert page.locator("#calls article:visible code").all_text_contents() == [
        line.text.lstrip() for line in first.lines
    ]
    assert page.locator("#calls").bounding_box()["x"] > LAPTOP["width"] / 2
    assert page.locator("#chart").is_hidden()


def test_the_clues_of_the_terminals_box_stand_below_the_verdict(show, tmp_path):
    with failure_of(plant_mutant("never-maybe", tmp_path / "code"), *CATCHES["never-maybe"]) as failure:
        obstacles = [Remark("fault", "server 0 is down"), Remark("clue", "a task raised KeyError")]
        report = replace(failure.report, obstacles=obstacles)
    page = show(report_page(report))

    assert page.locator("#remarks p").all_text_contents()[:2] == [f"{each.title}: {each.text}" for each in obstacles]
    assert is_in_view(page, "#remarks p")


def test_a_race_that_is_the_terminals_best_clue_is_not_folded_away(show, tmp_path):
    with failure_of(plant_mutant("vote-without-lock", tmp_path / "code"), *CATCHES["vote-without-lock"]) as failure:
        report = replace(failure.report, remarks=[remark for remark in failure.report.remarks if not remark.events])
    page = show(report_page(report))

    title, text, _ = report.remarks[0]
    assert text.startswith("data race")
    assert page.locator("#remarks").text_content().startswith(f"{title}: {text}")
    assert is_in_view(page, "#remarks b")
    assert page.locator("#outcome").text_content().count(text) == 1


def test_an_older_saved_failure_shows_its_best_remark_once(show):
    cause = PageCause(clues=["it is late", "it is lost"], best_remark=("clue", "it is late"))

    page = show(page_html(read(journal()), title="a run", verdict=ASSERTION.broken("wrong"), cause=cause))

    assert page.locator("#notices p").all_text_contents() == ["clue: it is late", "it is lost"]


def test_a_call_without_a_row_is_only_in_the_chart(show):
    page = show(html_of(chain=[*CHAIN, CHAIN[1]]))
    assert (page.locator("#call-choices button").count(), page.locator("#chain button").count()) == (2, 3)
    for key, number in (("3", 1), ("k", 2)):
        page.keyboard.press(key)
        assert shown_calls(page) == [number]


def test_no_label_of_a_crowded_story_covers_another_and_the_failure_is_in_view(show):
    page = show(html_of(crowded_story()))

    assert page.locator("#diagram").evaluate("(it) => it.scrollTop") > 0
    assert all(is_in_view(page, part) for part in ("#verdict", "li.failure .label", "#lane-titles p", "#calls code"))
    assert_has_rows_of(page, crowded_story())
    for width in (1366, 950, 390):
        page.set_viewport_size({"width": width, "height": 768})
        assert covered_labels(page) == []
        assert page.evaluate("document.documentElement.scrollWidth") <= width


def test_a_broadcast_has_a_head_at_each_receiver(show):
    page = show(html_of(crowded_story()))
    row = page.locator("#diagram li").first

    lanes = [middle_of(lane) for lane in row.locator(".lane").all()]
    heads = sorted(middle_of(tip) for tip in row.locator(".tip").all())

    assert heads == pytest.approx([*lanes[:2], *lanes[3:]], abs=10)


@IN_LIGHT_AND_DARK
def test_roles_and_the_fates_of_messages_differ_in_shape_and_only_the_failure_is_red(show):
    page = show(html_of())

    lanes = {
        (style_of(page, f".lane.{shape}", "borderLeftStyle"), style_of(page, f".lane.{shape}", "borderLeftWidth"))
        for shape in Shape
    }
    assert len(lanes) == len(Shape)
    shafts = [style_of(page, f"li.{kind} .arrow", "borderTopStyle", "::after") for kind in (Kind.MESSAGE, Kind.LATE)]
    assert shafts == ["solid", "dashed"]
    assert "✕" in style_of(page, "li.lost .tip", "content", "::before")
    colours = page.locator("#diagram .label").evaluate_all("(all) => all.map((it) => getComputedStyle(it).color)")
    assert [colour == style_of(page, "#verdict", "color") for colour in colours] == [False] * 5 + [True]


@pytest.mark.parametrize(("raised", "always"), [(None, []), (RAISED, [0])], ids=["no exception", "an exception"])
def test_rows_buttons_and_keys_choose_the_call_with_their_number(show, raised, always):
    page = show(html_of(raised=raised))
    assert shown_calls(page) == [*always, 1]

    page.locator("#diagram").get_by_role("button", name="[2] due = 0").press("Enter")
    assert shown_calls(page) == [*always, 2]
    assert page.locator("#calls article:visible .values").last.inner_text() == "due=0"
    page.locator("#call-choices button").first.click()
    assert shown_calls(page) == [*always, 1]
    for key, number in (("2", 2), ("j", 1), ("k", 2)):
        page.keyboard.press(key)
        assert shown_calls(page) == [*always, number]

    page.locator("#calls article:visible h2 button").last.click()
    settle(page)
    assert page.locator("#chain [aria-pressed=true] b").inner_text() == "2"
    assert page.locator("#code mark").inner_text() == "due=0"


def test_a_time_leads_to_its_moment_in_the_chart_and_only_the_chart_has_an_address(show):
    page = show(html_of())
    assert page.evaluate("location.hash") == ""

    page.locator("#diagram .time").first.click()
    settle(page)
    assert page.locator("#chart").bounding_box()["width"] == LAPTOP["width"]
    assert "vote yes" in page.locator("#tip strong").inner_text()
    assert page.evaluate("location.hash").startswith("#t=0.111&")
    page.keyboard.press("o")
    settle(page)
    assert page.evaluate("location.hash") == ""
    page.locator("li.change .time").press("Enter")  # the journal does not have this event
    settle(page)
    assert page.evaluate("location.hash").startswith("#t=0.135&")
    assert page.evaluate("document.activeElement.id") == "chart"

    assert show(html_of(), "#t=0.12").locator("#story").is_hidden()


def test_the_keys_of_the_hidden_chart_are_left_to_the_browser(show):
    page = show(html_of(crowded_story()))
    diagram = page.locator("#diagram")
    diagram.evaluate("(it) => it.scrollTo(0, 0)")

    diagram.press("ArrowDown")

    # The browser scrolls smoothly, and the page's security policy rules out `wait_for_function`.
    for _ in range(300):
        if diagram.evaluate("(it) => it.scrollTop") > 0:
            break
        page.wait_for_timeout(100)
    assert diagram.evaluate("(it) => it.scrollTop") > 0


@pytest.mark.parametrize("story", [None, Story()], ids=["none", "empty"])
def test_a_page_without_a_story_opens_on_the_chart(show, story):
    page = show(html_of(story))
    page.keyboard.press("o")
    assert page.locator("#chart").is_visible()
    assert page.locator("#views").is_hidden()


def test_a_story_without_hosts_and_calls_is_shown(show):
    story = Story([], [event(Kind.ACTION, 200, "", "the test fails", is_failure=True)])
    page = show(html_of(story, chain=[]))
    for key in "jk1":
        page.keyboard.press(key)
    assert is_in_view(page, "li.failure .label")


def test_the_texts_of_users_are_not_read_as_markup(show):
    text = " ".join(HOSTILE.values())
    story = Story([Lane(text, text)], [event(Kind.ACTION, 1, text, text, call=1)], text)
    html = html_of(story, chain=[Link("0", 0, text, 0, text, (ChainLine(text, text, text),), text)])
    page = show(html)

    assert_loads_nothing(html)
    assert page.locator("#story-view script").count() == 0
    for part in ("#story h2", "#lane-titles", "#diagram .label", "#calls h2", "#calls code", "#calls .values"):
        assert HOSTILE["markup"] in page.locator(part).text_content()


def test_the_failures_of_all_releases_open_on_their_story(show, tmp_path):
    for release in WITH_SAMPLES:
        unpack(release, tmp_path / release)
    failures = [(tmp_path / release, failure) for release in WITH_SAMPLES for failure in kept(tmp_path / release)]
    assert failures
    for root, failure in failures:
        html = tmp_path / "stored.html"
        code, said = run_tester("timeline", failure.folder.name, "--root", str(root), "--html", str(html))
        assert code == 0, said
        page = show(html.read_text(encoding="utf-8"))
        assert is_in_view(page, "li.failure .label")
        assert covered_labels(page) == []
