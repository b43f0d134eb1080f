"""Only statements on which nothing but output depends lose their preemption points."""

import ast
import textwrap

import pytest

from labrpc.compiler.output_only import output_only_in
from labrpc.compiler.statement_effects import effects_in
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.run_spec import RunSpec
from tests.harness.solutions import changed_reference

CLASS = """
import threading
class Clock:
    def start(self):
        print("go")
class Server:
    def __init__(self, queue, callback):
        self.queue, self.callback = queue, callback
        self.log = []
        self.waiters = {}
        self.count = 0
    def result(self):
        return self.log
    def check(self):
        assert self.log
    def grow(self):
        self.log.append(1)
        return 1
    def work(self, other):
"""


def is_timed(body, **options):
    """Whether the last line of `body` takes time."""
    source = CLASS + textwrap.indent(body, " " * 8)
    [found] = output_only_in([effects_in(ast.parse(source))], **options)
    return all(line <= source.count("\n") for line, _ in found.places)


@pytest.mark.parametrize(
    "body",
    [
        "self.log.append(1)",
        "log = self.log\nlog += other",
        "log = self.log\nlog.clear()",
        "self.waiters[1].set()",
        "self.waiters[1].append(2)",
        "other.term = 1",
        "self.queue.put(1)",
        "unused = self.queue.get()",
        "unused = self.callback()",
        "unused = other()",
        "unused = self.grow()",
        "self.check()",
        "other.start()",
        "threading.Thread(target=other).start()",
        "while not self.log: self.grow()",
        "for _ in other:\n    self.grow()\n    if self.count: break",
        "self.queue.put(box := [])\nbox.append(1)",
        "self.queue.put(lambda: late)\nlate = self.count",
        "for _ in other:\n    self.queue.put(other)\n    other = self.count",
    ],
)
def test_a_statement_that_may_matter_takes_time(body):
    assert is_timed(body)


@pytest.mark.parametrize("body", ["self.count += 1", "print(self.count)\nself.count += 1", "self.waiters[1] = 2"])
def test_state_that_only_output_reads_takes_time_only_in_a_project(body):
    assert (is_timed(body), is_timed(body, is_project=True)) == (False, True)


def test_a_helper_in_another_file_is_output():
    files = "def say(text):\n    print(text)", "from debug import say as tell\ndef work(self):\n    tell(self.me)"
    found = output_only_in([effects_in(ast.parse(text), str(number)) for number, text in enumerate(files)])
    assert found[1].places == {(3, 4), (1, 0)}


@pytest.mark.slow
def test_an_assignment_that_is_never_read_does_not_change_the_run(tmp_path):
    def journal_hash(**options):
        with execute(RunSpec("test_initial_election", 1, Options(**options))) as made:
            return made.run.journal_hash

    flagged = changed_reference(tmp_path, "self.current_term = 0\n", "self.current_term = 0; self.verbose = True\n")
    assert journal_hash(solution=flagged) == journal_hash()
