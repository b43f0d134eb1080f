"""The pages of real failures, in a laptop's browser: they name the verdict's operation, and keep the reader's view."""

from __future__ import annotations

import functools
import re

import pytest

from labrpc.base.host_names import host_title
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.engine.risks import assess_risk, earlier_sentence
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.report.saved.folder import write_run
from tests.harness.audit.failures import CATCHES
from tests.harness.pages import LAPTOP, chart_texts, settle
from tests.harness.solutions import changed_reference, plant_mutant

pytestmark = pytest.mark.slow

STALE_GET = "the leader answers from its own store"
GET_FROM_THE_LOG = """        err, reply = self.rsm.submit(args)
        return reply if err is Err.OK else GetReply("", 0, err)
"""
GET_FROM_THE_STORE = """        if self.rsm.raft.get_state()[1]:
            return self.rsm.state_machine.do_op(args)
        return GetReply("", 0, Err.WRONG_LEADER)
"""
LOST_PUT = "frozen-shard-takes-puts", "test_shards_answer_while_others_move"


@pytest.fixture(scope="module")
def failure(tmp_path_factory):
    """Returns the folder with the pages of a mutant's failure, and its report. A `test` runs with seed 1."""

    @functools.cache
    def of(mutant, test=""):
        folder = tmp_path_factory.mktemp("failure")
        if mutant == STALE_GET:
            file = "kvraft/replicated_server.py"
            solution = changed_reference(folder / "code", GET_FROM_THE_LOG, GET_FROM_THE_STORE, file)
            test, seed = "test_old_leader", 1
        else:
            solution = plant_mutant(mutant, folder / "code")
            test, seed = (test, 1) if test else CATCHES[mutant]
        with attempt(graded_test(test), Run(seed, Options(solution=solution))) as made:
            assess_risk(made)
            evidence = Evidence(made.run, made.error, test, recorder=second_run(made).recorder)
            report = Report.of(evidence)
            write_run(folder, evidence, report)
        return folder, report

    return of


@pytest.fixture
def show(open_in_browser, failure, tmp_path):
    (tmp_path / "empty.html").touch()
    open_in_browser(tmp_path / "empty.html").set_viewport_size(LAPTOP)

    def open_page(name, *run):
        page = open_in_browser(failure(*run or [STALE_GET])[0] / name)
        page.locator("html[data-ready]").wait_for()
        return page

    return open_page


def press(page, *keys):
    for key in keys:
        page.keyboard.press(key)
    settle(page)


def reload(page):
    page.reload()
    page.locator("html[data-ready]").wait_for()
    settle(page)


def culprit_in_the_tip(page):
    """Returns the client of the operation that the tooltip calls the culprit, and the time of its call in ns."""
    tip = page.locator("#tip", has_text="the culprit").inner_text()
    client, time, unit = re.search(r"client\n(.*)\ncalled\n([\d.]+) ?(\w*)\n", tip).groups()
    return client, round(float(time) * {"s": 1e9, "ms": 1e6, "": 0}[unit])


def is_uncovered(page, selector):
    """Whether the reader sees the first element that `selector` finds, from its top to its bottom."""
    return page.locator(selector).first.evaluate(
        """(it) => {
            const { left, top, bottom } = it.getBoundingClientRect();
            return [top + 2, bottom - 2].every((y) => it.contains(document.elementFromPoint(left + 20, y)));
        }"""
    )


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        (STALE_GET, "linearizable"),
        ("missing-key-refused-as-version", "right-result"),
        ("never-maybe", "certain-version"),
        ("participant-does-not-lock-reads", "serializable"),
    ],
)
def test_both_pages_go_to_the_operation_whose_result_the_verdict_blames(show, failure, mutant, rule):
    report = failure(mutant)[1]
    (call,) = [call for call in report.trace.calls if call.end_order == report.verdict.blamed_event]
    assert report.verdict.rule == rule

    page = show("timeline.html", mutant)
    page.locator("#show-chart").click()
    page.locator("#go-culprit").click()
    assert culprit_in_the_tip(page) == (host_title(call.host), call.start)

    page = show("history.html", mutant)
    page.locator("#culprit").click()
    assert culprit_in_the_tip(page) == (call.host, call.start)
    assert page.locator("#failure").text_content() == report.verdict.text


def test_the_history_lists_the_verdicts_stale_get_and_not_an_earlier_one(show, failure):
    called_at = failure(STALE_GET)[1].verdict.facts["called_ns"] / 1e9

    put, get = show("history.html").locator("#contradiction p").all_inner_texts()

    assert ("culprit" in put, "culprit" in get) == (False, True)
    assert float(re.search(r"between ([\d.]+) s", get)[1]) == pytest.approx(called_at)


def test_a_legal_history_of_a_failed_test_is_headed_by_the_failure(show):
    page = show("history.html", "never-maybe")
    assert page.locator("h1.illegal").inner_text() == "✗ test_unreliable_put, seed 1 failed"
    assert "results are linearizable" in page.locator("#explanation").inner_text()


@pytest.mark.parametrize("opens_details", ["i", "1"])
def test_the_guilty_lane_and_the_marked_line_are_in_view(show, failure, opens_details):
    guilty_server = failure(STALE_GET)[1].causes.chain[0].host
    page = show("timeline.html")
    assert is_uncovered(page, "#calls .marked")
    # A higher verdict leaves less room than the lanes and the code would like.
    page.locator("#outcome").evaluate("(it) => { it.style.height = '170px'; }")

    press(page, "o")
    press(page, opens_details)

    texts = [each.text for each in chart_texts(page)]
    assert host_title(guilty_server) in texts
    assert "server 0" not in texts, "not all lanes fit"
    assert is_uncovered(page, "#code .marked")


def test_stepping_goes_on_when_the_selected_lane_is_hidden(show, failure):
    guilty_server = failure(STALE_GET)[1].causes.chain[0].host
    page = show("timeline.html")
    press(page, "o", "1")
    page.locator("#lanes summary").click()
    lane = page.locator(f"#lane-list input[data-host='{guilty_server}']")
    lane.uncheck()

    for key in "np":
        press(page, key)
        assert page.locator("#events .here b").inner_text() != guilty_server

    press(page, "1", "n")  # the call selects the lane again
    assert lane.is_checked()
    assert page.locator("#events .here b").inner_text() == guilty_server


@pytest.mark.parametrize(
    ("mutant", "late_task", "reduce_task"),
    [
        ("reduce-before-maps-end", "MAP, number=2", "REDUCE, number=0"),
        ("empty-queue-ends-the-phase", "'chorus.txt'", "task=(0,)"),
        ("reports-counted", "MAP, number=1", "REDUCE, number=0"),
    ],
)
def test_the_map_task_that_was_still_running_is_shown(show, mutant, late_task, reduce_task):
    labels = show("timeline.html", mutant).locator("#diagram .label").all_text_contents()

    assignments = [task for label in labels for task in (late_task, reduce_task) if "ask()" in label and task in label]
    assert assignments == [late_task, reduce_task]


def test_of_several_results_that_may_be_wrong_the_blamed_one_is_in_view(show):
    page = show("timeline.html", "get-ignores-locks", "test_groups_restart_in_a_commit")

    assert "commit(" in page.locator("li.failure").first.inner_text()
    assert is_uncovered(page, "li.failure:has-text('get(')")


@pytest.mark.parametrize(
    ("view", "control"),
    [("#show-chart", "#go-verdict"), ("#show-chart", "#chain button"), ("#show-story", "li.failure .time")],
)
def test_a_control_that_leads_to_a_hidden_lane_shows_that_lane(show, failure, view, control):
    blamed_clerk = failure(STALE_GET)[1].verdict.hosts[0]
    page = show("timeline.html")
    press(page, "o")
    page.locator("#lanes summary").click()
    page.locator(f"#lane-list input[data-host='{blamed_clerk}']").uncheck()
    press(page, "o")
    reload(page)
    assert page.locator("#lane-list input:not(:checked)").count() == 1, "a reload leaves the lane hidden"

    page.locator(view).click()
    page.locator(control).first.click()

    assert host_title(blamed_clerk) in [each.text for each in chart_texts(page)]


@pytest.mark.parametrize(("name", "line"), [("timeline.html", "#remarks .earlier"), ("history.html", "#earlier")])
def test_the_rule_that_was_violated_earlier_stands_below_the_verdict(show, failure, name, line):
    page = show(name, *LOST_PUT)

    assert page.locator(line).inner_text() == f"Earlier: {earlier_sentence(failure(*LOST_PUT)[1].verdict)}"
    assert is_uncovered(page, line)


@pytest.mark.parametrize("window", [LAPTOP, {"width": 390, "height": 760}], ids=["laptop", "phone"])
def test_each_warning_about_a_lock_that_is_held_during_a_call_is_in_view(show, window):
    page = show("timeline.html", "lock-held-across-a-call")
    page.set_viewport_size(window)

    for method in ("request_vote", "append_entries"):
        assert is_uncovered(page, f"#remarks p:has-text('Raft.{method} is made while holding')")


def test_both_pages_go_to_the_operation_whose_reply_the_verdict_blames(show, failure):
    get = [call for call in failure(*LOST_PUT)[1].trace.calls if call.name == "get"][-1]
    assert get.end is None, "the run has ended before the reply arrived"

    page = show("timeline.html", *LOST_PUT)
    press(page, "o", "c")
    assert culprit_in_the_tip(page) == (host_title(get.host), get.start)

    page = show("history.html", *LOST_PUT)
    [marked_text] = [each.text for each in chart_texts(page) if each.text.startswith("✗")]
    assert marked_text.startswith(f"✗ get({get.args[0]!r})")
    assert "another reason" not in page.locator("#explanation").inner_text()
    page.locator("#culprit").click()
    assert culprit_in_the_tip(page) == (get.host, get.start)


def test_the_two_pages_lead_to_each_other(show):
    history = show("history.html").url
    page = show("timeline.html")
    timeline = page.url

    for link, address in (("The clients' history", history), ("The timeline of the run", timeline)):
        page.get_by_role("link", name=link).click()
        page.wait_for_url(address)


_COLOURS = "(all) => all.map((it) => [it.textContent.trim(), getComputedStyle(it).backgroundColor])"


def test_a_term_has_the_same_colour_in_both_views(show):
    page = show("timeline.html", "no-consistency-check")
    in_the_picture = dict(page.locator("#picture [class^=on-]").evaluate_all(_COLOURS))

    press(page, "o", "i")

    in_the_chart = dict(page.locator("#logs td.entry:not(.unknown, .compacted)").evaluate_all(_COLOURS))
    assert in_the_picture
    assert in_the_chart == in_the_picture


_TIMELINE = """() => [
    [...document.querySelectorAll(":is(#toolbar, main) [aria-pressed=true]")].map((it) => it.textContent),
    [...document.querySelectorAll("#lane-list input")].map((it) => it.checked),
    ["#panel", "#insides", "#story-view"].map((it) => document.querySelector(it).checkVisibility()),
    ["#hits", "#events .here", "#code-of"].map((it) => document.querySelector(it)?.textContent),
    getComputedStyle(document.body).backgroundColor,
]"""


def test_a_reload_keeps_the_view_of_the_timeline(show):
    page = show("timeline.html")
    press(page, "o", "2", "h", "d", "n")
    page.locator("[data-filter=save]").click()
    page.locator("#search").fill("vote & 100%")
    page.locator("#lanes summary").click()
    page.locator("#lane-list input[data-host='1']").uncheck()
    page.locator("#fields button").first.dispatch_event("click")
    settle(page)
    before = page.evaluate(_TIMELINE)

    reload(page)
    assert page.evaluate(_TIMELINE) == before

    press(page, "s", "i")
    reload(page)
    assert page.locator("#panel:visible, #insides:visible").count() == 0

    press(page, "o")
    reload(page)
    assert page.locator("#calls [data-number='2']").is_visible()
    assert page.locator("[data-filter=heartbeat]").get_attribute("aria-pressed") == "false"


def test_a_reload_keeps_the_view_of_the_history(show):
    page = show("history.html")
    first_view = chart_texts(page)
    press(page, "t", "n", "n", "+", "d")
    before = chart_texts(page), page.evaluate("location.hash")
    assert before[0] != first_view

    reload(page)

    assert (chart_texts(page), page.evaluate("location.hash")) == before
