"""Threads may share the iterators of `threading`, even if the source waits between its items."""

from tests.harness.labrpc.machine.virtual_stdlib.conftest import Run

READ_IN_THREADS = """
import threading, time

def slow():
    for number in range(6):
        time.sleep(0.1)
        yield number

lists = [[], []]
threads = [threading.Thread(target=each.extend, args=[source]) for each, source in zip(lists, {sources})]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
"""


def test_threads_divide_the_items_of_a_serialized_iterator(run: Run) -> None:
    for shared in ("threading.serialize_iterator(slow())", "threading.synchronized_iterator(slow)()"):
        outcome = run(READ_IN_THREADS.format(sources=f"[{shared}] * 2") + "print(sorted(lists[0] + lists[1]))")
        assert outcome.lines == ["[0, 1, 2, 3, 4, 5]"]


def test_each_reader_of_a_tee_gets_all_items(run: Run) -> None:
    outcome = run(READ_IN_THREADS.format(sources="threading.concurrent_tee(slow())") + "print(*lists)")
    assert outcome.lines == ["[0, 1, 2, 3, 4, 5] [0, 1, 2, 3, 4, 5]"]


def test_a_serialized_generator_keeps_its_methods(run: Run) -> None:
    outcome = run(
        """
        import threading

        @threading.synchronized_iterator
        def echo(value):
            while True:
                try:
                    value = yield value
                except KeyError:
                    value = "thrown"

        shared = echo("first")
        print(next(shared), shared.send("sent"), shared.throw(KeyError()), shared.close(), list(shared))
        """
    )
    assert outcome.lines == ["first sent thrown None []"]
