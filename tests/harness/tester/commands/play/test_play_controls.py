"""Each control of the page of `tester play` does what was asked, in a browser."""

from __future__ import annotations

import contextlib
import shutil

import pytest

from tests.harness.conftest import ROOT
from tests.harness.pages import LAPTOP, settle
from tests.harness.tester.commands.play.test_play_page import playing, request

pytestmark = pytest.mark.slow


class Player:
    """Uses the page, and waits for each answer."""

    def __init__(self, page):
        self.page = page
        self._waits = True

    def wait(self):
        if self._waits:
            self.page.locator("body[aria-busy=false]").wait_for()

    @contextlib.contextmanager
    def slow_server(self):
        """No request is answered before the block ends."""
        self.page.evaluate(
            """() => {
                const [gate, realFetch] = [Promise.withResolvers(), window.fetch];
                window.openGate = gate.resolve;
                window.fetch = (...request) => gate.promise.then(() => realFetch(...request));
            }"""
        )
        self._waits = False
        yield
        self._waits = True
        self.page.evaluate("() => openGate()")
        self.wait()

    def text(self, selector):
        return self.page.locator(selector).inner_text()

    def click(self, name, server=None, times=1):
        within = self.page if server is None else self.page.locator(f"tr[data-server='{server}']")
        place = within.get_by_role("button", name=name, exact=True).first
        place.hover()
        for count in range(1, times + 1):  # the pointer stays where it is, as in a double click
            self.page.mouse.down(click_count=count)
            self.page.mouse.up(click_count=count)
            self.wait()

    def elect(self, server):
        self.click("timer", server)
        self.click("+50 ms")
        assert self.roles()[server] == "L1"

    def choose(self, selector, label):
        self.page.locator(selector).select_option(label=label)
        self.wait()

    def roles(self):
        return self.page.locator("#servers .chip").all_inner_texts()

    def sides(self):
        return "".join(self.page.locator("#servers option:checked").all_text_contents())

    def steps(self):
        return self.page.locator("#steps").text_content().splitlines()

    def actions(self):
        return [step for step in self.steps() if not step.startswith("wait")]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The player's current folder, with a copy of the reference Raft."""
    path = tmp_path_factory.mktemp("play")
    shutil.copytree(ROOT / "raft", path / "raft")
    return path


@pytest.fixture(scope="module")
def address(folder):
    with playing(folder, "--solution", folder) as found:
        yield found


@pytest.fixture
def player(browser, folder, address):
    page, complaints = browser.new_page(viewport=LAPTOP), []
    page.on("pageerror", lambda error: complaints.append(str(error)))
    page.goto(address)
    player = Player(page)
    player.wait()
    yield player
    page.close()
    shutil.copy(ROOT / "raft" / "raft.py", folder / "raft")
    request(address, {"do": "reload"})
    request(address, {"do": "scene"})
    assert complaints == []


@pytest.mark.parametrize("back", ["◂ Go back to", "↶ Undo"], ids=["go back", "undo"])
def test_a_crash_that_is_taken_back_stays_away(player, back):
    player.elect(0)
    player.click("crash", 0)
    assert player.roles()[0] == "-"

    player.click(back)
    player.click("Step")
    player.click("+50 ms")

    assert (player.roles()[0], player.actions()) == ("L1", ["fire_timer(0)"])


def test_undo_takes_back_a_whole_run(player):
    assert player.page.locator("#undo").is_disabled()
    player.click("crash", 0)
    before = player.steps()
    player.click("▶ Run")
    player.page.wait_for_function("() => document.getElementById('instant').value > 0.01")  # after three frames
    player.click("Pause")

    player.page.keyboard.press("u")
    player.wait()

    assert player.steps() == before


def test_going_back_follows_the_selected_event_and_can_be_undone(player):
    page = player.page
    player.elect(0)
    player.click("crash", 1)
    before = player.steps()
    settle(page)
    arrival = page.locator("#events li", has_text="← 0  vote?").first
    arrives_at = float(arrival.locator("time").text_content())
    arrival.click()
    assert 0 <= arrives_at - float(page.locator("#instant").input_value()) <= 1e-4
    page.keyboard.press("p")
    assert page.locator("#instant").input_value() == "0.0010"
    page.keyboard.press("n")

    player.click("◂ Go back to")
    assert page.locator("#flights li", has_text="vote?").count() == 2
    assert player.actions() == ["fire_timer(0)"]
    player.click("↶ Undo")
    assert player.steps() == before


@pytest.mark.parametrize(("name", "mistake"), [("at_the_start", "def broken(:"), ("on_the_way", "Raft.start = None")])
def test_no_step_is_lost_to_code_that_fails(player, folder, name, mistake):
    page, source = player.page, folder / "raft" / "raft.py"
    player.elect(0)
    player.click("submit", 0)
    player.click("+50 ms")
    player.click("crash", 1)
    steps, roles, correct = player.steps(), player.roles(), source.read_text()

    source.write_text(f"{correct}\n{mistake}\n")
    for _ in range(2):
        player.click("Reload code")
        assert f"of {len(steps)}" in page.locator("#said .bad").inner_text()
    page.locator("#test-name").fill(name)
    player.click("Save as test")
    source.write_text(correct)
    player.click("Reload code")

    assert (player.steps(), player.roles(), page.locator("#verdict").inner_text()) == (steps, roles, "")
    assert "".join(f"    story.{step}\n" for step in steps) in (folder / f"test_{name}.py").read_text()


def test_servers_keep_the_sides_that_they_are_given(player):
    for server, side, sides in ((0, "C", "CAA"), (1, "C", "CCA"), (2, "B", "CCB")):
        player.choose(f"tr[data-server='{server}'] select", side)
        assert player.sides() == sides
    assert player.actions()[1] == "partition([2], [], [0, 1])"
    player.click("Reload code")
    assert player.sides() == "CCB"
    player.click("heal")
    assert player.sides() == "AAA"


def test_starting_over_asks_before_it_discards_steps(player):
    player.choose("#scene", "A split vote")  # there is nothing to discard yet
    player.click("crash", 0)

    player.page.once("dialog", lambda dialog: dialog.dismiss())
    player.choose("#scene", "From the beginning")
    assert player.actions()[-1] == "crash(0)"
    player.page.once("dialog", lambda dialog: dialog.accept())
    player.choose("#scene", "From the beginning")
    assert player.actions() == []


@pytest.mark.parametrize("is_slow", [False, True], ids=["quick server", "slow server"])
def test_each_of_several_quick_clicks_acts(player, is_slow):
    player.elect(0)
    before = player.steps()
    server = player.slow_server if is_slow else contextlib.nullcontext

    with server():
        player.click("submit", 0, times=3)
        player.click("slow timers", times=2)
    submits = [f'submit(0, "{command}")' for command in "abc"]
    assert player.steps() == [*before, *submits, "slow_timers()", "slow_timers(False)"]

    with server():
        player.click("↶ Undo", times=4)
    assert player.steps() == [*before, submits[0]]


def test_a_button_that_an_earlier_action_enables_works_at_once(player):
    with player.slow_server():
        player.click("crash", 0)
        player.click("↶ Undo")
        player.page.locator("#waiting", has_text="2 actions").wait_for()

    assert (player.actions(), player.roles()[0], player.text("#said")) == ([], "F0", "")


def test_an_action_that_an_earlier_one_has_made_impossible_is_named(player):
    player.click("timer", 0)

    with player.slow_server():
        player.click("crash", 2, times=2)
        player.click("drop", times=2)
        player.click("↶ Undo", times=5)
        player.click("◂ Go back to")
        player.click("+50 ms")  # its answer must not replace the earlier ones

    reasons = player.page.locator("#said .bad").all_inner_texts()
    for reason, expected in zip(reasons, ["is down", "no longer in flight", "nothing to undo", "already"], strict=True):
        assert expected in reason


def test_a_queued_action_finds_its_message_after_an_older_one_is_dropped(player):
    player.click("timer", 0, times=3)
    requests = player.page.locator("#flights li", has_text="0 → 1")

    with player.slow_server():
        for nth in (0, 2):
            requests.nth(nth).get_by_role("button", name="drop").click()

    assert player.actions()[3:] == ['drop("request_vote", 0, to=1)', 'drop("request_vote", 0, to=1, nth=1)']
    assert requests.count() == 1


def test_an_answer_during_a_press_does_not_lose_the_click(player):
    page = player.page
    player.click("timer", 0)

    with player.slow_server():
        player.click("+50 ms")  # all messages arrive
        page.get_by_role("button", name="drop").first.hover()
        page.mouse.down()
        with page.expect_request_finished():
            page.evaluate("() => openGate()")
        settle(page)
        page.mouse.up()

    assert "no longer in flight" in player.text("#said .bad")


def test_a_typed_time_outlasts_an_answer(player):
    with player.slow_server():
        player.click("+50 ms")
        player.page.locator("#instant").fill("0.02")
    player.click("◂ Go back to")

    assert player.steps() == ["wait(0.02)"]


def test_no_button_moves_when_a_message_or_a_verdict_appears(player, folder):
    def places():
        return [player.page.locator(each).first.bounding_box() for each in ("#undo", "#servers button", "#heal")]

    before = places()
    player.click("submit", 0)
    assert player.text("#said")
    assert places() == before

    reload_with(player, folder, "def broken(:")
    assert player.text("#verdict")
    assert places() == before


def test_a_refused_command_is_named_also_after_a_reload(player):
    player.click("submit", 1)
    assert "server 1 refused 'a'" in player.text("#said .bad")
    player.click("+50 ms")
    assert player.text("#said") == ""

    player.click("Reload code")

    assert "server 1 refused 'a'" in player.text("#said .bad")


def reload_with(player, folder, mistake):
    """Appends `mistake` to the Raft, and reloads it. Returns the site of the line that ends in `# here`, or ""."""
    source = folder / "raft" / "raft.py"
    text = f"{source.read_text()}\n{mistake}\n"
    source.write_text(text)
    player.click("Reload code")
    numbers = (number for number, line in enumerate(text.splitlines(), 1) if line.endswith("# here"))
    return next((f"raft/raft.py:{number} " for number in numbers), "")


ENDLESS_START = """
def start(self, command):
    while True:  # here
        command = [command]
        command = command[0]
Raft.start = start"""


@pytest.mark.parametrize(
    "mistake",
    [
        ENDLESS_START,
        "import time\nwhile True:  # here\n    time.sleep(1)",
        "import tiem  # here",
    ],
    ids=["a call spins", "the start sleeps for ever", "a misspelt import"],
)
def test_a_reload_names_the_line_of_a_mistake_that_has_no_verdict(player, folder, mistake):
    player.click("submit", 0)

    site = reload_with(player, folder, mistake)

    assert site in player.text("#troubles")
    assert "reloaded" in player.text("#said .bad")


def test_time_stops_in_a_loop_until_the_user_lets_it_run_on(player, folder):
    player.click("submit", 0)
    player.click("+50 ms")
    player.click("crash", 1)
    steps = player.steps()

    site = reload_with(player, folder, ENDLESS_START)
    halted_at = float(player.page.locator("#instant").input_value())
    assert site in player.text("#troubles")
    assert player.steps()[-1] == "crash(1)  # not reached"
    player.click("Step")
    assert "time has stopped" in player.text("#said .bad")
    player.click("Let it run on")
    assert halted_at < float(player.page.locator("#instant").input_value()) < 0.05

    shutil.copy(ROOT / "raft" / "raft.py", folder / "raft")
    player.click("Reload code")
    assert (player.steps(), player.text("#troubles"), player.page.locator("#halt").is_visible()) == (steps, "", False)


def test_keys_work_after_a_lane_is_hidden_and_a_reload_keeps_the_settings(player):
    page = player.page
    player.elect(0)
    player.choose("#speed", "real time")
    page.locator("[data-filter=heartbeat]").click()
    page.locator("#lanes summary").click()
    page.locator("#lane-list input[data-host='1']").uncheck()
    before = player.steps()
    page.keyboard.press(".")
    player.wait()
    assert player.steps() != before

    page.reload()
    player.wait()

    assert page.locator("#speed").input_value() == "1"
    assert page.locator("[data-filter=heartbeat]").get_attribute("aria-pressed") == "false"
    assert not page.locator("#lane-list input[data-host='1']").is_checked()
