"""Applies each operation to each kind of repeated field and map, and prints the result and the message after it."""

import collections.abc
import copy
import json
import pickle
import time

from fields_pb2 import Entry, Fields, Outer

CONTENTS = {
    "numbers": ([3, 1, 2], 1, 9),
    "words": (["c", "a", "b"], "a", "z"),
    "entries": ([Entry(term=3), Entry(term=1), Entry(term=2)], Entry(term=1), Entry(term=9)),
    "counts": ({"a": 1}, 1, 9),  # one key, because a native map has no order
    "named": ({"a": Entry(term=1)}, Entry(term=1), Entry(term=9)),
}
"""For each field: its contents, a value that is among them, and one that is not."""

OPERANDS = (
    "same other plain tuple(plain) [] () {} [new] None 0 2 'a' old new iter(plain) Fields().words Fields().counts"
)
WITH_AN_OPERAND = """
    f == X; X == f; f != X; X != f; f < X; f + X; X + f; f * X; f | X; X in f; f += X; f |= X; f[X]; del f[X]; f[0] = X
    f['a'] = X; f[:] = X; f[1:2] = X; f[::2] = X; f[::-1] = X; f.append(X); f.extend(X); f.insert(1, X); f.remove(X)
    f.MergeFrom(X); f.update(X); f.get(X); f.pop(X); f.index(X); f.count(X); f.setdefault('b', X); f.get_or_create(X)
    setattr(m, name, X); Fields(**{name: X})
"""
# Native protobuf crashes on `del f[::2]`, and never returns from `f.extend(f)`.
ALONE = """
    len(f); bool(f); list(f); dict(f); list(reversed(f)); repr(f); str(f); f'{f}'; len({f}); max(f); f[-1]; f[5]; f[1:]
    f[::-1]; f[5:]; f['b']; del f[-1]; del f[5]; del f[1:]; del f[:]; f == f; del f['b']; f[-1] = new; f[5] = new
    f[::2] = [new, new]; f[::1] = [new]; f[5:] = [new]; f.insert(-1, new); f.insert(99, new); f.pop(); f.pop(-2)
    f.pop(-9); f.pop('b'); f.pop('b', 7); f.pop('a', 7); f.popitem(); f.clear(); f.sort(); f.sort(key=str, reverse=True)
    f.reverse(); f.add(); f.add(term=4); f.append({'term': 4}); f.extend([{'term': 4}]); f.extend([new, None]); f.copy()
    list(f.keys()); list(f.values()); list(f.items()); f.keys() & {'a'}; f.get('b', 7); f.get('b', default=7); b'a' in f
    f.setdefault('a'); f.setdefault('a', new); f.update(b=new); f.GetEntryClass().__name__; copy.copy(f); json.dumps(f)
    copy.deepcopy(f); copy.deepcopy(m); copy.copy(m); pickle.loads(pickle.dumps(f)); pickle.loads(pickle.dumps(m))
    isinstance(f, list); isinstance(f, abc.MutableSequence); isinstance(f, abc.MutableMapping); f is getattr(m, name)
    f[0].term = 7; f['a'].term = 7; f[:][0].term = 7; f.pop().term = 7; f[0].CopyFrom(new); (m.ClearField(name), f)
    (m.Clear(), f); (m.CopyFrom(Fields()), f); m.MergeFrom(copy.copy(m)); m.HasField(name); name in m; str(m)
    [f.remove(each) for each in f]; [f.pop(key) for key in f]; (f[0], f.sort(key=str)); f.pop(5)
"""


def operations():
    def listed(text):
        return [part.strip() for line in text.strip().splitlines() for part in line.split(";")]

    return [*listed(ALONE), *(each.replace("X", x) for each in listed(WITH_AN_OPERAND) for x in OPERANDS.split())]


def shown(value):
    if hasattr(value, "SerializeToString"):
        return value.SerializeToString(deterministic=True).hex()
    if isinstance(value, collections.abc.Mapping):
        return {key: shown(value[key]) for key in sorted(value)}
    is_sequence = isinstance(value, collections.abc.Sequence) and not isinstance(value, str)
    return [isinstance(value, list), *map(shown, value)] if is_sequence else value


def outcome(code, name, is_empty):
    """Returns None if the operation raises an exception."""
    full, old, new = CONTENTS[name]
    plain = type(full)() if is_empty else full.copy()
    outer = Outer() if is_empty else Outer(inner={name: plain})
    names = {"m": outer.inner, "f": getattr(outer.inner, name), "name": name, "plain": plain, "old": old, "new": new}
    names |= {"same": getattr(Fields(**{name: plain}), name), "other": getattr(Fields(**{name: full}), name)}
    names |= {"abc": collections.abc, "copy": copy, "json": json, "pickle": pickle, "Fields": Fields}
    try:
        return repr([shown(eval(code, names)), shown(outer.inner)])
    except Exception:
        return None


if __name__ == "__main__":
    for operation in operations():
        is_statement = operation.startswith("del ") or any(sign in operation for sign in (" = ", " += ", " |= "))
        code = compile(operation, "<operation>", "exec" if is_statement else "eval")
        results = {
            f"{'no ' if empty else ''}{name}": outcome(code, name, empty)
            for name in CONTENTS
            for empty in (False, True)
        }
        print(json.dumps([operation, results]), flush=True)
        time.sleep(0.001)  # a host must not compute for long without waiting
