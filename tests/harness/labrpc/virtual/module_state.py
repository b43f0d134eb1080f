"""Generates modules that keep state outside their servers. Their `look()` returns that state, and changes it."""

import random
import textwrap

MODULES = "collections", "enum", "functools", "itertools", "logging", "random", "threading", "types"

# name: (an expression that makes an object, an expression that uses the object X, and differs the second time)
CONTAINERS = {
    "list": ("[]", "X.append(1) or len(X)"),
    "nested list": ("[[]]", "X[0].append(1) or len(X[0])"),
    "dict": ("{'a': 1}", "X.update({len(X): 1}) or len(X)"),
    "set": ("{-1}", "X.add(len(X)) or len(X)"),
    "deque": ("collections.deque(maxlen=9)", "X.append(1) or len(X)"),
    "counter": ("collections.Counter(a=1)", "X.update('a') or X['a']"),
    "defaultdict": ("collections.defaultdict(list)", "X['a'].append(1) or len(X['a'])"),
    "bytearray": ("bytearray()", "X.append(1) or len(X)"),
    "namespace": ("types.SimpleNamespace(n=0)", "setattr(X, 'n', X.n + 1) or X.n"),
    "object": ("Plain()", "setattr(X, 'n', X.n + 1) or X.n"),
    "object with slots": ("Slotted()", "setattr(X, 'n', X.n + 1) or X.n"),
    "bound method": ("Plain().add", "X()"),
    "cache": ("functools.cache(lambda: Plain())", "X().add()"),
}
LIBRARY_OBJECTS = {
    "generator": ("(n for n in range(99))", "next(X)"),
    "count": ("itertools.count()", "next(X)"),
    "bound draw": ("random.Random(7).randrange", "X(10**6)"),
    "bound append": ("[].append", "X(1) or len(X.__self__)"),
    "partial": ("functools.partial(next, iter(range(99)))", "X()"),
    "lock": ("threading.Lock()", "X.acquire(False)"),
    "event": ("threading.Event()", "(X.is_set(), X.set())[0]"),
    "logger": ("logging.Logger('raft')", "X.setLevel(X.level + 1) or X.level"),
}

# name: (code that keeps the value V under the name N, an expression that gives the value)
PLACES = {
    "global": ("N = V", "N"),
    "class attribute": ("class N:\n    held = V", "N.held"),
    "default": ("def N(held=V):\n    return held", "N()"),
    "keyword default": ("def N(*, held=V):\n    return held", "N()"),
    "closure": ("N = (lambda held: lambda: held)(V)", "N()"),
    "function attribute": ("def N(): pass\nN.held = V", "N.held"),
    "item of a tuple": ("N = (1, V)", "N[1]"),
    "member of an enum": ("class N(enum.Enum):\n    A = 1\nN.A.held = V", "N.A.held"),
}

_CLASSES = """
class Plain:
    n = 0

    def add(self):
        self.n += 1
        return self.n

class Slotted:
    __slots__ = ("n",)

    def __init__(self):
        self.n = 0
"""


def module_with(pairs):
    """The source of a module with one piece of state for each (kind of object, place) of `pairs`."""
    definitions, uses = [], []
    for number, ((make, use), (keep, get)) in enumerate(pairs):
        definitions.append(keep.replace("N", f"state{number}").replace("V", make))
        uses.append(f"(lambda X: {use})({get.replace('N', f'state{number}')}),")
    look = "def look():\n    return [\n" + textwrap.indent("\n".join(uses), " " * 8) + "\n    ]\n"
    body = "\n".join([_CLASSES, *definitions, look])
    return "".join(f"import {name}\n" for name in MODULES if f"{name}." in body) + body


def random_module(seed):
    """A module with a few pieces of state. Few, because one piece must not change how the others are treated."""
    draw = random.Random(seed)
    objects, places = [*CONTAINERS.values(), *LIBRARY_OBJECTS.values()], list(PLACES.values())
    return module_with([(objects[seed % len(objects)], draw.choice(places)) for _ in range(draw.randint(1, 3))])


def first_look(source):
    """What `look()` returns after an import by plain Python. Asserts that every piece differs the second time."""
    names = {"__name__": __name__}
    exec(source, names)
    first, second = names["look"](), names["look"]()
    assert all(before != after for before, after in zip(first, second, strict=True))
    return first
