"""Diagnosis: the lab reports threads that deadlock, spin, die or misuse locks."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import (
    CALLS_RETURN,
    IS_IMPLEMENTED,
    NO_DEADLOCK,
    NO_SPIN,
    THREADS_SURVIVE,
)
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tests.harness.conftest import FixedDisturbance, header_line
from tests.harness.verdicts import assert_breaks, breaks, golden

BASE = """
class Server:
    def __init__(self, ends, me, persister):
        self.ends, self.me = ends, me
        self.mu, self.log_mu = threading.Lock(), threading.Lock()
        self.flag = False

    @rpc
    def ping(self, args: Ping) -> Pong:
        return Pong(args.number)

"""


def fault(lab, world: str, methods: str, call: str = "go", seconds: float = 10) -> CodeFault:
    """The CodeFault that ends a run in which the test calls `call` on server 0."""
    cluster = lab(BASE + methods, world=world)
    cluster.spawn(lambda: cluster.server(0).call(call))
    with pytest.raises(CodeFault) as caught:
        cluster.sleep(seconds)
    return caught.value


def check(error: CodeFault, rule, *hosts, **fields) -> None:
    assert_breaks(Verdict.of(error), rule, *hosts, **fields)
    golden(str(error))


def line_of(methods: str, text: str) -> str:
    """raft/__init__.py:N of the line of BASE + methods that contains `text`."""
    lines = (BASE.lstrip("\n") + methods).splitlines()
    return f"raft/__init__.py:{header_line(1 + next(n for n, line in enumerate(lines) if text in line))}"


@pytest.mark.slow
def test_acquiring_ones_own_lock_is_a_deadlock_named_with_its_line(lab, world):
    methods = """
    def go(self):
        with self.mu:
            self.again()
    def again(self):
        self.mu.acquire()
"""
    check(fault(lab, world, methods), NO_DEADLOCK, 0, place=line_of(methods, "self.mu.acquire()"))


@pytest.mark.slow
def test_a_cycle_of_locks_names_both_threads_and_both_locks(lab, world):
    methods = """
    def go(self):
        threading.Thread(target=self.other, name="other").start()
        with self.mu:
            time.sleep(0.1)
            with self.log_mu:
                pass
    def other(self):
        with self.log_mu:
            time.sleep(0.1)
            with self.mu:
                pass
"""
    error = fault(lab, world, methods)
    check(error, NO_DEADLOCK, 0)
    assert "in other" in error.detail
    assert "in go" in error.detail


def test_waiting_two_seconds_for_a_lock_is_reported_with_its_holder(lab, world):
    methods = """
    def go(self):
        threading.Thread(target=self.hold, name="holder").start()
        time.sleep(0.01)
        with self.mu:
            pass
    def hold(self):
        with self.mu:
            time.sleep(60)  # here
"""
    error = fault(lab, world, methods)
    check(error, NO_DEADLOCK, 0, place=line_of(methods, "with self.mu"))
    assert line_of(methods, "# here") in str(error)


@pytest.mark.parametrize("kind", ["Lock", "RLock"])
def test_a_function_that_has_released_the_lock_is_not_blamed(lab, kind):
    methods = f"""
    def go(self):
        self.mu = threading.{kind}()
        self.look()
        threading.Thread(target=self.hold).start()
        time.sleep(0.01)
        self.mu.acquire()
    def look(self):
        self.mu.acquire()
        self.mu.release()
    def hold(self):
        with self.mu:
            time.sleep(60)  # here
"""
    assert line_of(methods, "# here") in str(fault(lab, "threads", methods))


@pytest.mark.parametrize("holds_s", [0.1, 100])
def test_the_time_of_a_pause_is_no_wait_for_a_lock(lab, world, holds_s):
    methods = f"""
    def go(self):
        threading.Thread(target=self.use, args=({holds_s},)).start()
        time.sleep(0.01)
        threading.Thread(target=self.use, args=(0,)).start()
    def use(self, seconds):
        with self.mu:
            time.sleep(seconds)
            time.sleep(0.01)
"""
    cluster = lab(BASE + methods, world=world)
    cluster.server(0).call("go")
    cluster.sleep(0.01)
    cluster.network.pause(0)
    cluster.sleep(3)
    cluster.network.resume(0)
    cluster.sleep(1)
    if holds_s == 100:
        with pytest.raises(CodeFault) as caught:
            cluster.sleep(4)
        assert Verdict.of(caught.value).rule == NO_DEADLOCK.name
    else:
        cluster.sleep(10)


def test_a_function_that_ends_without_a_release_is_named(lab, world):
    methods = """
    def go(self):
        thread = threading.Thread(target=self.look, name="looker")
        thread.start()
        thread.join()
        self.mu.acquire()
    def look(self):
        self.mu.acquire()  # here
        if self.mu.locked():
            return
        self.mu.release()
"""
    error = fault(lab, world, methods)
    check(error, NO_DEADLOCK, 0, place=line_of(methods, "self.mu.acquire()"))
    assert line_of(methods, "# here") in str(error)


@pytest.mark.parametrize("kind", ["Lock", "RLock", "Condition"])
def test_a_forgotten_lock_is_named_by_the_servers_line_also_where_threads_stall_at_locks(lab, kind):
    methods = f"""
    def go(self):
        self.mu = threading.{kind}()
        thread = threading.Thread(target=self.look)
        thread.start()
        thread.join()
        self.mu.acquire()
    def look(self):
        self.mu.acquire()  # here
"""
    disturbance = FixedDisturbance(longest_stall_ns=1000)
    disturbance.locks_between_stalls = 2
    cluster = lab(BASE + methods, disturbance=disturbance)
    with pytest.raises(AssertionError) as caught:
        cluster.server(0).call("go")
    assert f"in look ({line_of(methods, '# here')})" in str(caught.value)


def test_a_lock_used_as_a_signal_is_no_deadlock_but_a_warning(lab, world):
    cluster = lab(
        BASE
        + """
    def go(self):
        self.mu.acquire()
        threading.Thread(target=self.later).start()
        time.sleep(1)
        self.mu.acquire()
        self.mu.acquire()  # what would be a deadlock, if this were a lock and not a signal
        return time.monotonic()
    def later(self):
        time.sleep(0.5)
        self.mu.release()
        time.sleep(4)
        self.mu.release()
""",
        world=world,
    )
    assert cluster.server(0).call("go") >= 4.5
    assert any("Server.mu is released by a thread that does not hold it" in text for text in cluster.run.warnings)


@pytest.mark.weekly
def test_a_spin_is_reported_with_its_line_instead_of_hanging(lab, world):
    methods = """
    def go(self):
        while not self.flag:
            pass
"""
    error = fault(lab, world, methods)
    assert_breaks(Verdict.of(error), NO_SPIN, 0, thread="test calls go", in_constructor=None)
    assert Verdict.of(error).place in (line_of(methods, "while not self.flag"), line_of(methods, "pass"))


@pytest.mark.slow
def test_a_busy_wait_lets_other_threads_of_the_host_go_on(lab, world):
    cluster = lab(
        BASE
        + """
    def go(self):
        threading.Thread(target=self.set).start()
        while not self.flag:
            pass
        return time.monotonic()
    def set(self):
        time.sleep(0.01)
        self.flag = True
""",
        world=world,
    )
    assert 0.01 <= cluster.server(0).call("go") < 0.1


@pytest.mark.slow
def test_a_thread_that_dies_fails_the_test_with_file_and_line(lab, world):
    methods = """
    def go(self):
        threading.Thread(target=self.die, name="doomed").start()
        time.sleep(1)
    def die(self):
        {}["missing"]  # here
"""
    error = fault(lab, world, methods)
    check(error, THREADS_SURVIVE, 0, thread="doomed", type="KeyError", place=line_of(methods, "# here"))
    assert "Traceback" in error.detail or "File" in error.detail


def test_an_rpc_under_a_lock_is_a_warning_with_its_line_once(lab, world):
    methods = """
    def go(self):
        for n in range(3):
            with self.mu:
                self.ends[1].call("Server.ping", Ping(n))
        return True
"""
    cluster = lab(BASE + methods, world=world)
    assert cluster.server(0).call("go") is True
    warnings = [text for text in cluster.run.warnings if "is made while holding Server.mu" in text]
    assert len(warnings) == 1
    assert line_of(methods, 'call("Server.ping"') in warnings[0]


def test_a_control_call_that_blocks_fails_after_ten_seconds_and_names_the_place(lab, world):
    methods = """
    def go(self):
        queue.Queue().get()  # here
"""
    error = fault(lab, world, methods, seconds=20)
    check(error, CALLS_RETURN, 0, call="go", in_constructor=False, place=line_of(methods, "# here"))


def test_of_many_calls_that_block_alike_the_line_is_named_too(lab):
    methods = "    def go(self): queue.Queue().get()\n"
    cluster = lab(BASE + methods)
    for _ in range(3):
        cluster.spawn(cluster.server(0).call, "go")
    with breaks(CALLS_RETURN, 0, place=line_of(methods, "def go")):
        cluster.sleep(20)


def test_a_call_that_waits_for_the_constructor_says_so(lab, world):
    cluster = lab(BASE.replace("self.flag = False", "queue.Queue().get()"), world=world)
    with breaks(CALLS_RETURN, 0, call="go", in_constructor=True, place=line_of("", "self.flag = False")):
        cluster.server(0).call("go")


@pytest.mark.slow
def test_a_slow_handler_is_slow_in_virtual_time(lab, world):
    cluster = lab(
        BASE
        + """
    def go(self):
        before = time.monotonic()
        for n in range(100_000):
            self.me = n
        return time.monotonic() - before
""",
        world=world,
    )
    assert 0.01 <= cluster.server(0).call("go") <= 0.1


# ------------------------------------------------------------------ functions that are not implemented yet


@pytest.mark.parametrize("place", ["control", "handler", "thread"])
def test_what_is_not_implemented_yet_is_named_with_its_line_and_its_words(lab, world, place):
    start = {
        "control": "self.missing()",
        "handler": 'self.ends[1].call("Server.echo", Ping(1), timeout=1)',
        "thread": "threading.Thread(target=self.missing).start()",
    }[place]
    methods = f"""
    def go(self):
        {start}
    @rpc
    def echo(self, args: Ping) -> Pong:
        self.missing()
    def missing(self):
        raise NotImplementedError("2A: write this")
"""
    error = fault(lab, world, methods)
    line = line_of(methods, "raise NotImplementedError")
    check(error, IS_IMPLEMENTED, place=line)


def test_what_the_standard_library_does_not_do_is_no_task_of_the_servers_author(lab, world):
    methods = """
    def go(self):
        random.SystemRandom().getstate()
"""
    error = fault(lab, world, methods)
    assert_breaks(Verdict.of(error), THREADS_SURVIVE, 0, thread="test calls go", type="NotImplementedError")


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["virtual", "real"])
def test_a_server_whose_constructor_is_not_implemented_yet_is_no_riddle(lab, clock):
    snippet = BASE.replace("        self.flag = False\n", "        raise NotImplementedError\n")
    cluster = lab(snippet, clock=clock)
    with breaks(IS_IMPLEMENTED, place=line_of("", "self.flag = False")):
        cluster.sleep(5)
