"""`tester play` as a user meets it: the command, its page in a browser, and whom its server refuses."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
from urllib.parse import urlsplit

import pytest

from tester.commands.play.server import _Handler, _Http
from tests.harness.conftest import ROOT
from tests.harness.pages import chart_texts, overlaps
from tests.harness.report_reading import flattened
from tests.harness.solutions import plant_mutant


def environment():
    """Makes a command in another folder use this checkout, whichever copy is installed."""
    return {**os.environ, "PYTHONPATH": str(ROOT)}


@contextlib.contextmanager
def playing(folder, *arguments):
    """The address of the page. Ctrl-C must end the command well."""
    command = [sys.executable, "-m", "tester", "play", "--no-browser", *map(str, arguments)]
    with subprocess.Popen(
        command, cwd=folder, env=environment(), stdout=subprocess.PIPE, text=True, process_group=0
    ) as process:
        try:
            yield next(line for line in process.stdout if "http://" in line).split()[-1]
        finally:
            os.killpg(process.pid, signal.SIGINT)
        assert process.wait(60) == 0


def request(address, order=None, *, path=None, **headers):
    parts = urlsplit(address)
    with contextlib.closing(http.client.HTTPConnection(parts.netloc)) as connection:
        body = order if isinstance(order, bytes | None) else json.dumps(order)
        connection.request("GET" if order is None else "POST", path or parts.path, body, headers)
        response = connection.getresponse()
        return response.status, response.read()


def run_pytest(folder, *arguments):
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *map(str, arguments)]
    return subprocess.run(command, cwd=folder, env=environment(), capture_output=True, text=True, check=False)


@pytest.mark.weekly
def test_figure_8_is_played_by_clicks_and_saved_as_a_test(browser, tmp_path):
    solution = plant_mutant("older-term-committed", tmp_path / "planted")
    page, complaints, asked = browser.new_page(viewport={"width": 1400, "height": 900}), [], set()
    page.on("pageerror", lambda error: complaints.append(str(error)))
    page.on("request", lambda each: asked.add(each.url))

    def idle():
        page.locator("body[aria-busy=false]").wait_for()

    def click(*buttons, server=None):
        for name in buttons:
            within = page if server is None else page.locator(f"tr[data-server='{server}']")
            within.get_by_role("button", name=name, exact=True).click()
            idle()

    def put_on_side(side, *servers):
        for server in servers:
            page.locator(f"tr[data-server='{server}'] select").select_option(label=side)
            idle()

    def elect(server):
        while not page.locator(f"tr[data-server='{server}'] .chip-L").count():
            click("timer", server=server)
            click("+50 ms")

    with playing(tmp_path, "--size", 5, "--solution", solution) as address:
        page.goto(address)
        idle()
        click("slow timers")
        elect(0)
        put_on_side("B", 0, 1)
        click("submit", server=0)
        click("+50 ms")
        click("crash", server=0)
        elect(4)
        put_on_side("C", 4)
        click("submit", "crash", server=4)
        page.locator("#logs tr:last-child td.entry").wait_for()
        assert page.locator("#logs td.entry").all_inner_texts() == ["1", "1", "2"]
        assert overlaps(chart_texts(page)) == []
        click("restart", server=0)
        put_on_side("B", 2)
        elect(0)
        while not page.locator("#verdict").inner_text():
            click("Step")
        assert "Figure 8" in page.locator("#verdict").inner_text()
        assert page.locator("#run").is_disabled()
        for _ in range(2):
            click("Projector")
            texts = chart_texts(page)
            assert overlaps(texts) == []
            assert any(each.text.startswith("✗") and each.text != "✗ verdict" for each in texts)

        failed_at = float(page.locator("#instant").input_value())
        page.locator("#instant").fill(f"{failed_at - 0.03:.4f}")
        click("◂ Go back to")
        assert page.locator("#verdict").inner_text() == ""
        assert page.locator("#flights li").count()
        page.locator("#speed").select_option("1")
        click("▶ Run")
        page.locator("#verdict", has_text="Figure 8").wait_for()
        page.locator("#test-name").fill("figure 8")
        click("Save as test")
        assert "pytest test_figure_8.py" in page.locator("#said").inner_text()
        page.close()
    assert (complaints, asked) == ([], {address})

    on_the_mutant = run_pytest(tmp_path, "test_figure_8.py", f"--solution={solution}")
    assert (on_the_mutant.returncode, "rule own-term" in flattened(on_the_mutant.stdout)) == (1, True), (
        on_the_mutant.stdout
    )
    on_the_reference = run_pytest(tmp_path, "test_figure_8.py", f"--solution={ROOT}")
    assert (on_the_reference.returncode, "warning" in on_the_reference.stdout) == (0, False), on_the_reference.stdout


@pytest.mark.slow
def test_a_kept_failure_opens_and_what_is_done_there_is_saved(tmp_path):
    solution = f"--solution={plant_mutant('double-vote', tmp_path / 'planted')}"
    test = f"{ROOT}/tests/labs/test_2a_election.py::test_many_elections"
    assert run_pytest(tmp_path, test, "--seed", 2, solution, f"--rootdir={tmp_path}").returncode == 1
    with playing(tmp_path, "test_many_elections", "--at", 0.8695) as address:

        def ask(**order):
            return json.loads(request(address, order)[1])

        view = ask(do="look")["view"]
        assert (view["now"], view["verdict"]) == (869_500_000, "")
        flight = next(each for each in view["flights"] if each["source"] == 1 and each["to"] == 2)
        ask(do="act", step={"name": "deliver", "args": [flight["kind"], 1], "options": {"to": 2}})
        assert "voted for" in ask(do="advance", seconds=0.1)["view"]["verdict"]
        assert "saved" in ask(do="save", name="votes")["said"]
    assert "rule one-vote" in flattened(run_pytest(tmp_path, "test_votes.py", solution).stdout)
    assert run_pytest(tmp_path, "test_votes.py", f"--solution={ROOT}").returncode == 0


def test_the_server_does_not_ask_for_the_name_of_its_address(monkeypatch):
    monkeypatch.setattr("socket.gethostbyaddr", pytest.fail)
    with _Http(("127.0.0.1", 0), _Handler) as http:
        assert (http.server_name, http.server_port) == http.socket.getsockname()


@pytest.mark.smoke("tester play")
def test_the_server_answers_only_its_own_page_and_outlives_bad_requests(tmp_path):
    with playing(tmp_path, "--solution", ROOT) as address:
        look, own = {"do": "look"}, f"http://{urlsplit(address).netloc}"
        assert address.startswith("http://127.0.0.1:")
        assert request(address, path="/")[0] == 403
        assert request(address, look, Origin="http://example.org")[0] == 403
        assert request(address, look, Origin="null")[0] == 403
        assert request(address, Host=f"example.org:{urlsplit(address).port}")[0] == 403
        assert request(address, b"{")[0] == request(address, {"do": "advance", "seconds": -1})[0] == 400
        for order in (
            {"do": "act", "step": {"name": "wait", "args": ["long"]}},
            {"do": "act", "step": {"name": "partition", "args": [1, 2]}},
            {"do": "back", "seconds": 99},
            {"do": "scene", "name": "figure-9"},
            {"do": "save", "name": "?"},
        ):
            assert json.loads(request(address, order)[1])["error"]
        status, body = request(address, look, Origin=own)
        assert (status, len(json.loads(body)["view"]["servers"])) == (200, 3)
