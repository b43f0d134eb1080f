"""The page of `tester scenario` in a browser, after a run that passes and after one that hangs."""

import contextlib
import re
import shutil
from pathlib import Path
from typing import NamedTuple
from unittest import mock
from urllib.parse import urlparse
from urllib.request import url2pathname

import pytest

from tester.commands.scenario.stage import Stage
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.pages import LAPTOP, chart_texts, settle
from tests.harness.solutions import changed_reference

pytestmark = pytest.mark.slow

PRINTED = "<b>elected</b>"
ON_TIMEOUT = "    def _election_timeout_locked(self) -> None:\n"
NO_ELECTION = "if self.current_term: return self._reset_election_timer_locked()"


class Finished(NamedTuple):
    terminal: str
    page: Path


def finished(folder: Path, on_timeout: str, code: int, *options: str) -> Finished:
    """Runs a store whose Raft executes `on_timeout` at each election timeout. A failure is saved in `folder`."""
    changed_reference(folder / "mine", ON_TIMEOUT, f"{ON_TIMEOUT}        {on_timeout}\n")
    shutil.copytree(ROOT / "tests" / "labs", folder / "tests" / "labs")
    shutil.copy(ROOT / "tests" / "scenario.py", folder / "tests")
    shutil.copy(ROOT / "pyproject.toml", folder)
    command = "scenario", "leader-churn", "--fast", "--solution", "mine", "--nodes", "3", "--rate", "60", *options
    with contextlib.chdir(folder), mock.patch("tester.commands.scenario.command.material_root", return_value=folder):
        exit_code, terminal = run_tester(*command)
    assert exit_code == code, terminal
    return Finished(terminal, folder / ".raftlab/scenarios/leader-churn-1.html")


@pytest.fixture(scope="module")
def passed(tmp_path_factory):
    return finished(tmp_path_factory.mktemp("passed"), f"print({PRINTED!r})", 0, "--seconds", "7", "--clients", "1")


@pytest.fixture(scope="module")
def hung(tmp_path_factory):
    """Nobody is elected after the first leader has crashed. The run fails 31.5 s after that server's restart."""
    return finished(tmp_path_factory.mktemp("hung #1"), NO_ELECTION, 1, "--seconds", "10", "--clients", "2")


def cells_of(page, title: str) -> list[str]:
    return page.locator("tr", has_text=title).first.locator("td").all_inner_texts()[1:]


def right_end(page, selector: str) -> float:
    box = page.locator(selector).last.bounding_box()
    return box["x"] + box["width"]


@pytest.mark.parametrize(("name", "label"), [("passed", "PASSED"), ("hung", "FAILED")])
def test_the_page_has_the_words_and_figures_of_the_terminal(open_in_browser, request, name, label):
    run = request.getfixturevalue(name)
    page, terminal = open_in_browser(run.page), " ".join(run.terminal.split())

    rows = [" ".join(row.split()) for row in page.locator("tr, header .soft, .figures p").all_inner_texts()]

    assert page.inner_text("h1") == f"{label} leader-churn"
    assert f"{label} leader-churn" in terminal
    assert [row for row in rows if re.sub(r"^\d: ", "", row) not in terminal] == []  # only the page numbers the faults
    for title in ("whole run", "a put", "for each operation"):
        assert cells_of(page, title)
    assert "server 0" in page.inner_text("body")
    assert not re.search("node|1 clients", page.inner_text("body"))


def test_operations_that_hang_are_unanswered_and_slow(open_in_browser, hung):
    page = open_in_browser(hung.page)

    assert re.fullmatch(r"\d+ answered, 2 unanswered, \d+ never begun", *cells_of(page, "never begun"))
    assert re.fullmatch(r"> 3\d,\d{3} ms", cells_of(page, "whole run")[-1])
    assert re.fullmatch(r"> 2\d,\d{3} ms", cells_of(page, "whole run")[1]), "most operations were never begun"
    assert cells_of(page, "1: ")[-1] == "never"
    assert page.locator("figure", has_text="operations without an answer").count() == 1


def test_a_hang_is_not_blamed_on_the_rate(open_in_browser, hung, passed):
    assert "Rate missed" in open_in_browser(passed.page).inner_text("body")  # its only client falls behind
    assert "Rate missed" not in open_in_browser(hung.page).inner_text("body")


def test_the_charts_reach_the_failure_and_show_no_latency_without_answers(open_in_browser, hung):
    page = open_in_browser(hung.page)
    failure_x = right_end(page, "line.failure")

    assert "failure at 34.5 s" in page.inner_text(".legend")
    assert right_end(page, "line.grid") == pytest.approx(failure_x, abs=4)
    assert right_end(page, "[aria-label^='availability'] polyline") == pytest.approx(failure_x, abs=4)
    assert right_end(page, "[aria-label^='time of'] polyline") < right_end(page, "line.end")


def test_only_the_page_of_a_silent_cluster_says_that_clients_were_paused(open_in_browser, hung, passed):
    assert "all clients but one, and waited 30.0 s" in open_in_browser(hung.page).inner_text("body")
    assert "The tester paused" not in open_in_browser(passed.page).inner_text("body")


def test_the_page_is_there_before_the_failure_is_explained(open_in_browser, tmp_path):
    with mock.patch("tester.commands.scenario.plugin.conclude", side_effect=KeyboardInterrupt):
        run = finished(tmp_path, "raise ValueError", 2, "--seconds", "7", "--clients", "1")

    page = open_in_browser(run.page)

    assert page.inner_text("h1") == "FAILED leader-churn"
    assert " FAILED  leader-churn" in run.terminal
    assert page.locator("a").count() == 0


def test_a_run_keeps_the_page_of_another_run_that_has_ended_meanwhile(open_in_browser, tmp_path):
    play = Stage.play

    def play_beside_another_run(stage):
        Path(".raftlab/scenarios").mkdir(parents=True, exist_ok=True)
        Path(".raftlab/scenarios/leader-churn-1.html").write_text("<h1>the other run</h1>")
        play(stage)

    with mock.patch.object(Stage, "play", play_beside_another_run):
        run = finished(tmp_path, "pass", 0, "--seconds", "7", "--rate", "2", "--clients", "1")

    assert open_in_browser(run.page).inner_text("h1") == "the other run"
    assert open_in_browser(run.page.with_stem("leader-churn-2")).inner_text("h1") == "PASSED leader-churn"
    assert "leader-churn-2.html" in run.terminal


def test_only_a_failure_links_to_its_own_page(open_in_browser, hung, passed):
    assert open_in_browser(passed.page).locator("a").count() == 0
    url = open_in_browser(hung.page).locator("a").evaluate("link => link.href")

    failure = open_in_browser(Path(url2pathname(urlparse(url).path)))

    failure.get_by_text("did not return from").first.wait_for()


def test_the_page_has_what_the_code_printed(open_in_browser, passed):
    lines = open_in_browser(passed.page).inner_text("pre").splitlines()

    assert all(line.endswith(PRINTED) for line in lines)
    assert f"Your code printed {len(lines)} lines" in passed.terminal


def test_the_page_fits_a_phone(open_in_browser, hung):
    page = open_in_browser(hung.page)

    page.set_viewport_size({"width": 380, "height": 800})

    assert page.evaluate("document.documentElement.scrollWidth") == 380


def test_the_verdicts_clerk_is_in_view_with_the_servers_among_many_clerks(open_in_browser, tmp_path):
    run = finished(tmp_path, NO_ELECTION, 1, "--seconds", "7", "--clients", "30", "--seed", "2")
    guilty_clerk = re.search(r"clerk \d+(?= did not return)", run.terminal)[0]
    page = open_in_browser(next(tmp_path.glob(".raftlab/failures/*/timeline.html")))
    page.set_viewport_size(LAPTOP)
    page.locator("html[data-ready]").wait_for()

    page.keyboard.press("o")
    settle(page)

    lanes = [each.text for each in chart_texts(page) if re.fullmatch(r"(server|clerk) \d+", each.text)]
    assert guilty_clerk != "clerk 0", "its lane would come first anyway"
    assert lanes[lanes.index("server 2") + 1] == guilty_clerk
