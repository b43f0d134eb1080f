"""Reads the calls and completions in the files of Jepsen and its relatives: EDN, JSON, and logs.

    {:process 0, :type :invoke, :f :cas, :value [0 4], :time 1201, :index 7}      history.edn
    {"process": 0, "type": "invoke", "f": "cas", "value": [0, 4]}                 the same as JSON
    0    :invoke  :cas    [0 4]                                                   history.txt
    INFO [2020-01-01 10:00:00,001] worker 0 - jepsen.util 0  :info  :cas  [0 4]  timed out      jepsen.log

Events of the nemesis (Jepsen's fault injector) are skipped, and so are log lines that are not events.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

from msgspec import Struct

from labrpc.errors import UsageError
from tester.histories.edn import EdnError, Keyword, Map, Symbol, read_forms, text_of

_TYPES: Final = ("invoke", "ok", "fail", "info")
_FIELDS: Final = tuple(map(Keyword, ("process", "type", "f", "value", "key", "time", "index", "error")))
_HISTORY: Final = Keyword("history")
_JSON_FIELDS: Final = {field.name: field for field in (*_FIELDS, _HISTORY)} | {
    "client": Keyword("process"),
    "function": Keyword("f"),
}

_EVENT: Final = r"(\d{1,18})\s+:(invoke|ok|fail|info)\b\s*:?(\S*)\s*(.*)"
_BARE_EVENT: Final = re.compile(rf"\s*{_EVENT}")
_LOGGED_EVENT: Final = re.compile(rf"jepsen\.[\w.$-]+(?::\d+)?[\]\s:-]+{_EVENT}")
_COLOUR: Final = re.compile(r"\x1b\[[\d;]*m")
_NEW_TEST: Final = re.compile(r"jepsen\.core\W+Running test")
_MOST_TEXTS: Final = 10_000


class JepsenEvent(Struct, gc=False):
    """A call (its `type` is "invoke") or a completion. Fields that the file omits are None."""

    line: int
    process: Any
    type: str
    function: str
    value: Any
    key: Any = None
    time: Any = None
    index: Any = None
    error: Any = None


def edn_events(lines: Iterable[str]) -> Iterator[JepsenEvent]:
    """Yields the events of an EDN file: a sequence of maps, a vector or list of maps, or a test's map with `:history`.

    Raises:
        UsageError: a form is not an event. The message begins with the line's number, as for the other formats.
    """
    return _events_of_maps(read_forms(lines))


def json_events(values: Iterable[tuple[int, Any]]) -> Iterator[JepsenEvent]:
    """Yields the events for (line number, JSON object) pairs. The objects have the same fields as Jepsen's EDN maps."""
    return _events_of_maps((line, _fields_of(value, line)) for line, value in values)


def _events_of_maps(forms: Iterable[tuple[int, Any]]) -> Iterator[JepsenEvent]:
    for line, form in forms:
        if type(form) is not Map:
            raise UsageError(
                f"line {line}: {text_of(form)} is not an operation; expected a map like {{:process 0, :type :ok, ...}}"
            )
        process, kind, function, value, key, time, index, error = map(form.get, _FIELDS)
        if type(process) is not int and "nemesis" in str(process):
            continue
        if process is None or kind is None or function is None:
            if type(form.get(_HISTORY)) is not tuple:
                missing = [str(field) for field in _FIELDS[:3] if form.get(field) is None]
                raise UsageError(f"line {line}: an operation without {' and '.join(missing)}")
            yield from _events_of_maps((line, event) for event in form[_HISTORY])
            continue
        named = kind.name if type(kind) is Keyword else _name(kind)
        if named not in _TYPES:
            raise UsageError(f"line {line}: unknown type {text_of(kind)}; it must be one of :{', :'.join(_TYPES)}")
        function = function.name if type(function) is Keyword else _name(function)
        yield JepsenEvent(line, process, named, function, value, key, time, index, error)


def _name(form: Any) -> str:
    return str(form).removeprefix(":").lower()


def _fields_of(value: Any, line: int) -> Any:
    try:
        if type(value) is not dict:
            return _as_edn(value)
        fields = {_JSON_FIELDS.get(_name(name)): item for name, item in value.items()}
        if type(fields.get(_HISTORY)) is list:
            return Map({_HISTORY: tuple(_fields_of(event, line) for event in fields[_HISTORY])})
        if "process" in value:  # if there is a "client" too, it does not name the process
            fields[_FIELDS[0]] = value["process"]
        return Map({field: _as_edn(item) for field, item in fields.items() if field is not None})
    except RecursionError:
        raise UsageError(f"line {line}: JSON nested too deeply for an operation") from None


def _as_edn(value: Any) -> Any:
    if type(value) is list:
        return tuple(map(_as_edn, value))
    if type(value) is dict:
        return Map(zip(value, map(_as_edn, value.values()), strict=True))
    return Symbol(str(value).lower()) if type(value) is bool else value


def log_events(lines: Iterable[str]) -> Iterator[JepsenEvent]:
    """Yields the events of a history.txt or a log.

    Any text after an event's value becomes the event's `error`. That text need not be EDN.
    """
    known: dict[str, tuple[Any, Any]] = {}
    has_events = False
    for number, line in enumerate(lines, 1):
        text = _COLOUR.sub("", line) if "\x1b" in line else line
        match = _LOGGED_EVENT.search(text) or _BARE_EVENT.match(text)
        if match is None:
            if has_events and _NEW_TEST.search(text):
                raise UsageError(f"line {number}: a second test begins here; check the log of each test by itself")
            continue
        has_events = True
        process, kind, function, rest = match.groups()
        if not function or (not rest and kind == "ok" and function in ("read", "get", "dequeue")):
            raise UsageError(f"line {number}: it lacks {'a value' if function else 'an operation'}")
        if len(known) > _MOST_TEXTS:
            known.clear()
        try:
            value, error = known.get(rest) or known.setdefault(rest, _value_and_error(rest, number))
        except EdnError:
            if kind in ("invoke", "ok"):
                raise
            value, error = None, rest
        yield JepsenEvent(number, int(process), kind, function, value, None, None, None, error)


def _value_and_error(text: str, line: int) -> tuple[Any, Any]:
    forms = (form for _, form in read_forms([text], first_line=line, unwrap=False))
    value = next(forms, None)
    try:
        error = next(forms, None)
    except EdnError:
        return value, text
    return value, None if error is Keyword("hint") else error  # `:hint N` is when the operation took effect
