"""The default report shows who wrote a wrong value, who woke a thread and what raised, and folds the other calls."""

from __future__ import annotations

import contextlib

import pytest

from tester.clusters.own_cluster import ClassCluster
from tester.report.compose.short_report import short_report
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.solutions import plant_mutant
from tests.harness.tester.report.causes.test_first_call import report_of


class WrongAnswer:
    """A test that calls `methods` one after the other, and blames the last. "restart" restarts the server."""

    name = "test_wrong_answer"

    def __init__(self, *methods):
        self.methods = methods

    def attempt(self, run):
        cluster = ClassCluster(run, "desk:Server", 1)
        for method in self.methods:
            if method == "restart":
                cluster.crash(0)
                cluster.start(0)
            else:
                getattr(cluster.server(0), method)()
        try:
            with cluster.examining(cluster.latest_call()):
                raise AssertionError("the answer is wrong")
        except AssertionError as error:
            return error


def rows(*links):
    return [line.text.strip() for link in links for line in link.lines]


def names(links):
    return [link.name for link in links]


@pytest.fixture
def causes(tmp_path):
    """A function that returns the causes of a wrong answer of the class `Server` in `source`."""
    return lambda source, *methods: report_of(WrongAnswer(*methods), "desk", source, tmp_path).causes


@pytest.fixture
def failure(tmp_path):
    """A function that returns the causes of a mutant's failure."""
    with contextlib.ExitStack() as stack:

        def make(mutant):
            solution = plant_mutant(mutant, tmp_path / "code")
            return stack.enter_context(failure_of(solution, *CATCHES[mutant])).report.causes

        yield make


WAITER = """\
import concurrent.futures, queue, threading, time

class Server:
    def __init__(self):
        self.bell = {make}

    def ring(self):
        time.sleep(1)
        if time.monotonic() > 0:
            {wake}

    def ask(self):
        threading.Thread(target=self.ring, daemon=True).start()
        {wait}
        return "early"
"""
WAITS = {
    "event": ("threading.Event()", "self.bell.set()", "self.bell.wait()"),
    "queue": ("queue.Queue()", "self.bell.put(1)", "self.bell.get()"),
    "future": ("concurrent.futures.Future()", "self.bell.set_result(1)", "self.bell.result()"),
    "semaphore": ("threading.Semaphore(0)", "self.bell.release()", "self.bell.acquire(timeout=5)"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("make", "wake", "wait"), WAITS.values(), ids=WAITS)
def test_a_thread_that_waited_is_followed_by_the_one_that_woke_it(causes, make, wake, wait):
    found = causes(WAITER.format(make=make, wake=wake, wait=wait), "ask").brief_chain
    assert names(found) == ["ask", "ring"]
    assert rows(found[1])[-2:] == ["if time.monotonic() > 0:", wake]


def test_a_thread_that_only_released_a_lock_has_woken_nobody(causes):
    hold = "with self.bell:\n                time.sleep(2)"
    source = WAITER.format(make="threading.Lock()", wake=hold, wait="time.sleep(2)\n        self.bell.acquire()")
    assert names(causes(source, "ask").brief_chain) == ["ask"]


def test_an_except_clause_comes_with_the_line_that_raised(causes):
    wait = "try:\n            self.bell.get(timeout=0.5)\n        except queue.Empty:\n            return 'late'"
    found = causes(WAITER.format(make="queue.Queue()", wake="pass", wait=wait), "ask")
    assert rows(found.brief_chain[0])[-2:] == ["self.bell.get(timeout=0.5)", "return 'late'"]


DESK = """\
import time

class Server:
    def __init__(self):
        self.limit = 0
        self.stock, self.visits, self.seen_at = 5, 0, 0.0
        self.limit = 2 * 3

    def store(self, count):
        self.stock = count

    def spoil(self):
        if self.stock > 1:
            self.store(-1)

    def visit(self):
        self.visits += 1
        self.seen_at = time.monotonic()

    def ask(self):
        return self.stock if self.seen_at < 100 else None

    def ask_limit(self):
        return self.limit
"""


def test_the_last_write_is_shown_with_the_caller_that_decided_on_it_and_later_calls_are_folded(causes):
    found = causes(DESK, "spoil", "visit", "visit", "ask")
    assert names(found.brief_chain) == ["ask", "spoil"]
    assert rows(found.brief_chain[1]) == ["if self.stock > 1:", "self.store(-1)", "self.stock = count"]
    assert names(found.chain[:2]) == names(found.brief_chain)


def test_the_last_write_of_each_field_that_no_call_shows_has_a_row_below_the_calls(tmp_path):
    report = report_of(WrongAnswer("spoil", "visit", "visit", "ask"), "desk", DESK, tmp_path)
    [write] = report.causes.last_writes
    assert (write.line.site, write.line.text) == ("desk.py:18", "self.seen_at = time.monotonic()")
    last_visit = [call for call in report.trace.calls if call.name == "visit"][-1]
    assert last_visit.start <= write.at <= last_visit.end
    [section] = [text for text in short_report(report, place="").split("\n\n") if "self.seen_at = " in text]
    assert section.startswith("Last writes")


BOARD = """\
import threading, time

class Server:
    def __init__(self):
        self.marks, self.level = [], 0

    def reset(self):
        self.marks = [0] * 3

    def mark(self):
        self.marks[1] = 7

    def lift(self):
        self.level = len(self.marks) + len("a long statement, whose mistake is at its very end") + len(self.marks) - 99

    def lower(self):
        self.level = -1

    def hum(self):
        self.noise = 1

    def ring(self):
        self.echo = 1

    def ask(self):
        return self.noise + self.echo + (self.marks[1] or self.level)

    def ask_slowly(self):
        level = self.level
        threading.Timer(1, self.lower).start()
        time.sleep(2)
        return self.noise + self.echo + level
"""
OTHER_WRITERS = "hum", "ring"
"""These two become the report's numbered calls, so that earlier writes are left for the section `Last writes`."""


def last_writes(causes):
    return [write.line.text for write in causes.last_writes]


def test_the_assignment_of_a_list_is_no_last_write_once_the_item_that_was_read_has_changed(causes):
    assert "self.marks = [0] * 3" in last_writes(causes(BOARD, "reset", "lift", *OTHER_WRITERS, "ask"))
    assert last_writes(causes(BOARD, "reset", "mark", *OTHER_WRITERS, "ask")) == ["self.marks[1] = 7"]


@pytest.mark.parametrize(("constant", "count"), [(0, 0), (9, 1)], ids=["as before", "another value"])
def test_a_constant_that_the_field_already_had_is_no_last_write(causes, constant, count):
    source = BOARD.replace("self.level = -1", f"self.level = {constant}").replace("Timer(1,", "Timer(9,")
    assert len(causes(source, "lower", *OTHER_WRITERS, "ask_slowly").last_writes) == count


@pytest.mark.parametrize(("delay", "count"), [(1, 0), (9, 1)], ids=["during the call", "after the call"])
def test_a_value_that_was_replaced_while_the_call_ran_is_no_last_write(causes, delay, count):
    source = BOARD.replace("Timer(1,", f"Timer({delay},")
    assert len(causes(source, "lift", *OTHER_WRITERS, "ask_slowly").last_writes) == count


def test_a_long_last_write_is_wrapped_instead_of_being_cut_off(tmp_path):
    report = report_of(WrongAnswer("reset", "lift", *OTHER_WRITERS, "ask"), "desk", BOARD, tmp_path)
    section = short_report(report, place="", columns=80).partition("Last writes")[2].partition("\n\n")[0]
    assert "- 99" in section
    assert max(map(len, section.splitlines())) <= 80


TIDY = """\
import contextlib

class Visit:
    def __enter__(self):
        self.is_open = True

    def __exit__(self, *error):
        self.is_open = False

class Server:
    def __init__(self):
        self.stock = self.visits = 0

    def spoil(self):
        self.stock = -1

    def leave(self):
        self.visits += 1

    @contextlib.contextmanager
    def visit(self):
        yield
        self.visits += 1

    def ask(self):
        {begin}
            return self.stock
        {end}

    def ask_a_helper(self):
        stock = self.ask()
        return stock * 2
"""
CLEAN_UPS = {
    "finally": ("try:", "finally:\n            self.visits += 1"),
    "a helper in finally": ("try:", "finally:\n            self.leave()"),
    "__exit__": ("with Visit():", ""),
    "a generator": ("with self.visit():", ""),
}


@pytest.mark.parametrize(("begin", "end"), CLEAN_UPS.values(), ids=CLEAN_UPS)
def test_a_result_comes_from_the_return_and_not_from_the_clean_up_after_it(causes, begin, end):
    source = TIDY.format(begin=begin, end=end)
    asking, spoiling = causes(source, "spoil", "ask").brief_chain
    assert asking.lines[asking.place_of(asking.event_site)].text.strip() == "return self.stock"
    assert spoiling.name == "spoil"
    assert "spoil" in names(causes(source, "spoil", "ask_a_helper").brief_chain)


def test_a_plain_first_value_is_no_last_write(causes):
    assert not causes(DESK, "ask").last_writes


def test_a_constructor_is_shown_for_a_value_that_it_computed_but_not_for_a_plain_first_value(causes):
    assert "self.limit = 2 * 3" in rows(*causes(DESK, "ask_limit").brief_chain)
    assert names(causes(DESK, "ask").brief_chain) == ["ask"]


def test_after_a_restart_the_constructors_write_is_shown(causes):
    found = causes(DESK, "spoil", "restart", "ask").brief_chain
    assert "self.stock, self.visits, self.seen_at = 5, 0, 0.0" in rows(*found)


@pytest.mark.slow
def test_a_lost_field_leads_to_the_call_that_wrote_it_last(failure):
    assert "self._save_locked()" in rows(*(found := failure("installed-snapshot-not-saved")).brief_chain)
    assert "install_snapshot" in names(found.brief_chain)


@pytest.mark.slow
def test_a_submit_that_never_gives_up_shows_the_way_out_of_its_loop(failure):
    assert "if self.killed:" in rows(*failure("submit-waits-for-ever").brief_chain)


@pytest.mark.slow
def test_a_wrong_result_of_submit_leads_to_the_value_that_its_waiter_began_with(failure):
    assert "self.err = Err.OK" in rows(*failure("lost-submits-are-ok").brief_chain)


@pytest.mark.weekly
def test_a_server_that_ignores_a_snapshot_shows_its_reader(failure):
    found = failure("state-of-a-leaders-snapshot-dropped")
    assert any("snapshot" in row for row in rows(*found.brief_chain))
    assert all(line.site.startswith("kvraft/") for link in found.brief_chain for line in link.lines)


@pytest.mark.weekly
def test_the_report_of_a_transaction_folds_the_calls_of_the_replicated_state_machine(failure):
    calls = failure("abort-writes-too").brief_chain
    assert "return _finish(shard, ledger, req)" in [line.text.strip() for call in calls for line in call.lines]
    assert "submit" not in names(calls)


NAMESAKES = """\
class Server:
    def __init__(self):
        self.id = 1

    def spoil(self):
        self.wanted = 2

    def ask(self):
        id = self.wanted
        return id == self.id
"""


def test_a_variable_is_traced_although_its_line_reads_a_field_of_the_same_name(causes):
    assert "self.wanted = 2" in rows(*causes(NAMESAKES, "spoil", "ask").brief_chain)
