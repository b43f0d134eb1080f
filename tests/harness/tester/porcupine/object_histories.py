"""Generates histories of sets, queues and the other objects with `Request` and `Reply`, from plain Python objects."""

import random
from collections import deque
from dataclasses import replace

from tester import porcupine
from tester.porcupine import Operation, Reply, Request

OBJECTS = {
    name: getattr(porcupine, f"{name}_model")
    for name in ("set", "queue", "counter", "mutex", "etcd", "consul", "multi_register")
}


def _set(rng, values):
    elements = set()
    while True:
        if rng.random() < 3 / (6 + len(elements) ** 0.5):
            yield Request("read"), Reply(frozenset(elements))
        else:
            elements.add(value := rng.randrange(values))
            yield Request("add", value), Reply()


def _queue(rng, values):
    queue = deque()
    while True:
        if rng.random() < 0.5:
            yield Request("dequeue"), Reply(queue.popleft() if queue else None)
        else:
            queue.append(rng.randrange(values))
            yield Request("enqueue", queue[-1]), Reply()


def _counter(rng, values):
    total, least = 0, -1 if values < 5 else 1
    while True:
        if rng.random() < 0.5:
            yield Request("read"), Reply(total)
        else:
            total += (amount := rng.randrange(least, 4))
            yield Request("add", amount), Reply()


def _mutex(rng, values):
    while True:
        yield Request("acquire"), Reply()
        yield Request("release"), Reply()


def _etcd(rng, values, has_gaps=False):
    version, value = 0, None
    while True:
        op, new = rng.choice(("read", "write", "cas")), rng.randrange(min(values, 5))
        actual = version if has_gaps else value
        expected = rng.choice((actual, new)) if op == "cas" else None
        if op == "read":
            yield Request(op), Reply(value, version=version)
        elif op == "cas" and expected != actual:
            yield Request(op, new, expected), Reply(ok=False)
        else:
            version, value = version + (rng.randint(1, 3) if has_gaps else 1), new
            yield Request(op, new, expected), Reply(version=None if has_gaps else version)


def _multi_register(rng, values):
    held = {}
    while True:
        steps = []
        for name in rng.sample("xyz", rng.randint(1, 2)):
            if (op := rng.choice(("read", "write"))) == "write":
                held[name] = rng.randrange(min(values, 5))
            steps.append((op, name, held.get(name)))
        asked = tuple((op, name, None if op == "read" else value) for op, name, value in steps)
        yield Request("txn", asked), Reply(tuple(steps))


_RUNS = {
    "set": _set,
    "queue": _queue,
    "counter": _counter,
    "mutex": _mutex,
    "etcd": _etcd,
    "consul": lambda rng, values: _etcd(rng, values, has_gaps=True),
    "multi_register": _multi_register,
}


def legal(name, seed, count, *, at_once=5, lost=0.01, values=1 << 60):
    """Operation n takes effect at time n. About `at_once` are under way at a time."""
    rng = random.Random(seed)
    history = []
    for now, (input, output) in zip(range(count), _RUNS[name](rng, values), strict=False):
        answer = () if rng.random() < lost else (output, now + rng.randrange(at_once))
        history.append(Operation(now, input, now - rng.randrange(at_once), *answer))
    return sorted(history, key=lambda each: each.call_time)


def shaken(name, seed):
    """A short history in which some operations are missing or at other times."""
    rng = random.Random(seed)
    history = legal(
        name, seed, rng.randint(2, 8), at_once=rng.randint(1, 3), lost=0.2, values=rng.choice((3, 999, 999))
    )
    shifts = [rng.choice((0, 0, rng.randint(-5, 5))) for _ in history]
    return [
        replace(each, call_time=each.call_time + by, return_time=each.output and each.return_time + by)
        for each, by in zip(history, shifts, strict=True)
        if rng.random() < 0.9
    ]
