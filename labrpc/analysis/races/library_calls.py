"""Models which arguments a call reads or writes, for container methods, built-ins, the standard library and the lab."""

from __future__ import annotations

import functools
from collections.abc import Callable
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType, MethodType, MethodWrapperType
from typing import Any

from labrpc.analysis.races.memory import Memory
from labrpc.analysis.races.places import READ_ALL, READ_ITEM, READ_SIZE, RESIZE, WRITE_ALL, WRITE_ITEM
from labrpc.analysis.races.shadows import KEYED, OBJECT, SEQUENCE, VIEW

_CHANGING = frozenset({
    "__delitem__", "__iadd__", "__setitem__", "append", "appendleft", "clear", "difference_update", "extend",
    "extendleft", "frombytes", "fromlist", "insert", "intersection_update", "move_to_end", "pop", "popitem", "popleft",
    "remove", "reverse", "rotate", "sort", "subtract", "symmetric_difference_update", "update",
})  # fmt: skip
_BY_KEY = {
    **dict.fromkeys(("get", "__getitem__", "__contains__"), READ_ITEM),
    **dict.fromkeys(("add", "setdefault", "__setitem__"), WRITE_ITEM),
    **dict.fromkeys(("pop", "remove", "discard", "__delitem__"), RESIZE),
}
_STORING = frozenset({"append", "appendleft", "insert", "__setitem__"})
"""These methods do not look inside their arguments."""

_EFFECTS = {
    "size": "builtins.len builtins.bool",
    "read": """
        builtins.all builtins.any builtins.bytearray builtins.bytes builtins.dict builtins.fromkeys builtins.join
        builtins.list builtins.max builtins.min builtins.next builtins.sorted builtins.tuple
        labrpc.set labrpc.frozenset labrpc.stable_sum labrpc.choice labrpc.choices labrpc.sample
        bisect.* collections.Counter collections.OrderedDict collections.defaultdict collections.deque functools.reduce
        hashlib.* heapq.* itertools.* math.* operator.* random.* statistics.* struct.* zlib.*
    """,
    "change": """
        bisect.insort_left bisect.insort_right heapq.heapify heapq.heappop heapq.heappush heapq.heappushpop
        heapq.heapreplace operator.delitem operator.iadd operator.setitem random.shuffle labrpc.shuffle
    """,
    "view": """
        builtins.enumerate builtins.filter builtins.iter builtins.map builtins.mappingproxy builtins.reversed
        builtins.zip itertools.islice
    """,
    "copy": "builtins.vars copy.copy copy.replace dataclasses.replace",
    "encode": """
        copy.deepcopy dataclasses.asdict dataclasses.astuple json.dump json.dumps json.encode marshal.dumps pickle.dump
        pickle.dumps labrpc.dump labrpc.dumps labrpc.acall labrpc.call labrpc.encode labrpc.save labrpc.save_async
    """,
    "show": "builtins.format builtins.repr builtins.str pprint.pformat",
    "get": "builtins.getattr builtins.hasattr",
    "set": "builtins.setattr builtins.delattr",
}
_EFFECT_OF = {name: effect for effect, names in _EFFECTS.items() for name in names.split()}
"""How each `package.function` accesses its arguments.

The effects "change", "copy", "get" and "set" apply to the first argument. All other effects apply to every argument.
"""


class LibraryCalls:
    """Wraps calls to library functions, and reports to `memory` what each call reads and writes."""

    def __init__(self, memory: Memory, is_server_file: Callable[[str], bool]) -> None:
        self._memory, self._kinds, self._is_server_file = memory, memory.kinds, is_server_file
        self._effects: dict[tuple[str | None, str], str] = {}

    def callee(self, function: Any, owner_site: Any, site: Any) -> Any:
        """Returns a wrapper that calls `function` and records its accesses. If none are known, returns `function`.

        The two sites differ only in their source text. In `log.extend(new)`, `owner_site` has `log`, and `site` has
        `new`.
        """
        cls = type(function)
        try:
            if cls is MethodType or cls is BuiltinFunctionType or cls is MethodWrapperType:
                if self._kinds[type(function.__self__)] >= SEQUENCE and not self._is_own(function):
                    return functools.partial(self._method, function, owner_site, site)
            elif cls is MethodDescriptorType and self._kinds[function.__objclass__] >= SEQUENCE:
                return lambda owner, *args, **named: self.callee(function.__get__(owner), site, site)(*args, **named)
            elif cls is not FunctionType and cls is not type:
                return function
            key = function.__module__, function.__name__
            effect = self._effects.get(key)
            if effect is None:
                effect = self._effects[key] = "" if self._is_own(function) else _effect(*key)
        except AttributeError, RecursionError:
            return function
        return functools.partial(self._function, function, effect, site) if effect else function

    def _is_own(self, function: Any) -> bool:
        return hasattr(function, "__code__") and self._is_server_file(function.__code__.co_filename)

    def _method(self, method: Any, owner_site: Any, site: Any, /, *args: Any, **named: Any) -> Any:
        memory, container, name = self._memory, method.__self__, method.__name__
        try:
            if (me := memory.running()) is None:
                pass
            elif name in ("keys", "values", "items"):
                memory.record_view(view := method(*args, **named), [container])
                return view
            elif args and name in _BY_KEY and self._kinds[type(container)] == KEYED:
                memory.use_item(me, container, args[0], _BY_KEY[name], owner_site)
            else:
                memory.use(me, container, WRITE_ALL if name in _CHANGING else READ_ALL, owner_site)
                for argument in () if name in _STORING else args:
                    memory.use_all(argument, READ_ALL, site)
        except RecursionError:
            pass
        return method(*args, **named)

    def _function(self, function: Any, effect: str, site: Any, /, *args: Any, **named: Any) -> Any:
        memory, kinds = self._memory, self._kinds
        if effect == "view":
            memory.record_view(view := function(*args, **named), args)
            return view
        try:
            if effect == "size" or effect == "read":
                for argument in args:
                    if kinds[type(argument)] >= VIEW:
                        memory.use_all(argument, READ_SIZE if effect == "size" else READ_ALL, site)
            elif args:
                self._report(effect, site, (*args, *named.values()))
        except RecursionError:
            pass
        return function(*args, **named)

    def _report(self, effect: str, site: Any, args: tuple[Any, ...]) -> None:
        memory = self._memory
        if effect == "change":
            memory.use_all(args[0], WRITE_ALL, site)
        elif effect == "show":  # an object's own `__repr__` decides what it reads
            for argument in args:
                memory.use_all(argument, READ_ALL, site)
        elif effect == "copy":
            memory.read_deeply(args[0], site, levels=1)
        elif effect == "encode":
            for argument in args:
                memory.read_deeply(argument, site if self._kinds[type(argument)] >= VIEW else (*site[:4], ""))
        elif self._kinds[type(args[0])] == OBJECT and args[1:] and type(args[1]) is str:
            me = memory.running()
            if me is not None and (place := memory.attribute(me, args[0], args[1])) is not None:
                (memory.write if effect == "set" else memory.read)(me, place, site)


def _effect(module: str | None, name: str) -> str:
    package = (module or "builtins").partition(".")[0].lstrip("_")
    return _EFFECT_OF.get(f"{package}.{name}") or _EFFECT_OF.get(f"{package}.*", "")
