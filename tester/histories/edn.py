"""Parses EDN, Clojure's data notation, line by line. It also accepts Clojure's extensions, such as regular expressions.

    {:process 0, :type :ok, :f :cas, :value [0 4]}  ->  {Keyword("process"): 0, ..., Keyword("value"): (0, 4)}

The library edn_format reads a whole text at once, takes many times as long, and knows only EDN. This parser holds only
the form that it is reading. Every form is hashable: vectors and lists become tuples, sets frozensets. `true` and
`false` become symbols, since True equals 1 in Python. The tag of a map, as in `#jepsen.history.Op{...}`, is dropped.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from fractions import Fraction
from typing import Any, ClassVar, Final, Self
from weakref import WeakValueDictionary

from labrpc.errors import UsageError
from tester.base.text import shortened

MOST_DIGITS: Final = 4300
"""The maximum number of digits in an integer. Python refuses to convert longer ones."""

_DEEPEST: Final = 100
_MOST_ATOMS: Final = 10_000


class EdnError(UsageError):
    """A text is not valid EDN. The message begins with the line's number."""


class Symbol:
    """An EDN symbol, or a character literal with its backslash. Instances are interned, so they compare fast."""

    _known: ClassVar[WeakValueDictionary[tuple[type, str], Any]] = WeakValueDictionary()
    name: str

    def __new__(cls, name: str) -> Self:
        made: Self = cls._known.setdefault((cls, name), super().__new__(cls))
        made.name = name
        return made

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.name,)

    def __repr__(self) -> str:
        return self.name


class Keyword(Symbol):
    def __repr__(self) -> str:
        return f":{self.name}"


class Map(dict[Any, Any]):
    """An EDN map. It is hashable, so it must not be changed."""

    __slots__ = ()

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


@dataclass(frozen=True, slots=True, repr=False)
class Tagged:
    """A tagged EDN form other than a map, such as `#inst "2020-01-01"`."""

    tag: str
    value: Any

    def __repr__(self) -> str:
        return f"{self.tag} {text_of(self.value)}"


_WORD: Final = r"""[^\s,;"()\[\]{}\\]"""
_IN_STRING: Final = r"""(?:[^"\\]++|\\.)*+"""
_TOKEN: Final = re.compile(
    rf"""[\s,]*+ ( [^\s,;"()\[\]{{}}\\\#] {_WORD}*+ | [()\[\]{{}}] | \#?"{_IN_STRING}"? | \#[{{_] | \#<[^>]*>+
    | \#{_WORD}*+ | \\.\w*+ | ;.* | . | $ )""",
    re.VERBOSE | re.DOTALL,
)
_STRING_END: Final = re.compile(f'{_IN_STRING}"', re.DOTALL)
_CLOSES: Final = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_ESCAPES: Final = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f", '"': '"', "\\": "\\", "/": "/"}
_ESCAPE: Final = re.compile(r"\\(?:u([0-9A-Fa-f]{4})|(.))", re.DOTALL)
_CHARACTERS: Final = {"\n": "newline", " ": "space", "\t": "tab", "\r": "return"}
_INTEGER: Final = re.compile(r"([+-]?[0-9]+)N?")
_RATIO: Final = re.compile(r"([+-]?[0-9]+)/([1-9][0-9]*)")
_NUMBER: Final = re.compile(r"([+-]?[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]{1,9})?)(M?)")
_NOTHING: Final = object()


def read_forms(lines: Iterable[str], *, first_line: int = 1, unwrap: bool = True) -> Iterator[tuple[int, Any]]:
    """Yields (number of the line on which the form ends, form).

    Args:
        unwrap: if True, a vector or list at the top level is not yielded as one form. Its items are yielded instead.

    Raises:
        EdnError: the text is not EDN. If something is never closed, the message names the line where it opens.
    """
    atoms: dict[str, Any] = {}
    """A cache of the parsed tokens. A history repeats few of them many times."""
    outer: list[tuple[str, int, list[Any] | None]] = []
    """A stack of the open brackets, and of the tags whose form has not been read yet.

    Each entry is (token, line number, the `items` of the enclosing collection).
    """
    items: list[Any] | None = None
    """The items of the innermost open collection. None at the top level, and right after a tag."""
    for number, tokens in _tokens(lines, first_line):
        for token in tokens:
            value = atoms.get(token, _NOTHING)
            if value is _NOTHING:
                if token in _CLOSES or (token[:1] == "#" and token[1:2] not in "#\"'<"):  # a bracket or a tag
                    items = _opened(outer, items, token, number, unwrap)
                    continue
                if token[:1] in ("", ";"):  # the end of the line, or a comment
                    continue
                if token in "])}":
                    value, items = _closed(outer, items, token, number)
                    if value is _NOTHING:  # an unwrapped collection, whose items have been yielded
                        continue
                else:
                    value = _add_atom(atoms, token, number)
            # The form is complete. The tags before it are applied, and then it joins its collection or is yielded.
            while items is None:
                if not outer or outer[-1][0] in _CLOSES:
                    yield number, value
                    break
                tag, _, items = outer.pop()
                if tag == "#_":  # this tag discards its form
                    break
                value = _tagged(tag, value)
            else:
                items.append(value)
    if outer:
        token, number, _ = outer[-1]
        raise EdnError(f"line {number}: the {token} that opens here is never closed")


def _tokens(lines: Iterable[str], first_line: int) -> Iterator[tuple[int, list[str]]]:
    """Yields (line number, tokens) for each line. Tokens may be empty. A multi-line string belongs to its last line."""
    numbered = enumerate(lines, first_line)
    for number, line in numbered:
        if not ('"' in line or "#" in line or ";" in line or "\\" in line or "(" in line or ")" in line):
            spaced = line.replace("{", " { ").replace("}", " } ").replace("[", " [ ").replace("]", " ] ")
            yield number, spaced.replace(",", " ").split()  # three times as fast as the regular expression
            continue
        tokens = _TOKEN.findall(line)
        while '"' in line and _is_open_string(tokens[-2]):
            yield number, tokens[:-2]
            number, line = _rest_of_string(tokens[-2], number, numbered)
            tokens = _TOKEN.findall(line)
        yield number, tokens


def _is_open_string(token: str) -> bool:
    return token.startswith(('"', '#"')) and not _STRING_END.match(token, token.index('"') + 1)


def _rest_of_string(beginning: str, first: int, numbered: Iterator[tuple[int, str]]) -> tuple[int, str]:
    pieces = [beginning]
    for number, line in numbered:
        pieces.append(line)
        if _STRING_END.match(line):
            return number, "".join(pieces)
    raise EdnError(f"line {first}: the string that opens here is never closed")


def _add_atom(atoms: dict[str, Any], token: str, line: int) -> Any:
    """Parses `token`, and keeps the result in the cache `atoms`."""
    if len(atoms) > _MOST_ATOMS:  # most times and indices occur only once
        atoms.clear()
    value = atoms[token] = _atom(token, line)
    return value


def _opened(outer: list[Any], items: list[Any] | None, token: str, line: int, unwrap: bool) -> list[Any] | None:
    """Begins a collection or a tagged form. Returns the list for its items, or None if it collects none."""
    if len(outer) > _DEEPEST:
        raise EdnError(f"line {line}: nested more than {_DEEPEST} deep")
    outer.append((token, line, items))
    is_tag = token not in _CLOSES
    is_unwrapped = unwrap and len(outer) == 1 and token in "[("
    return None if is_tag or is_unwrapped else []


def _closed(outer: list[Any], items: list[Any] | None, bracket: str, line: int) -> tuple[Any, list[Any] | None]:
    """Closes the innermost collection. Returns that collection, and the items of the enclosing one."""
    if not outer:
        raise EdnError(f"line {line}: a {bracket} has no opening bracket")
    opened, first, around = outer.pop()
    if _CLOSES.get(opened) != bracket:
        raise EdnError(f"line {line}: a {bracket} closes the {opened} of line {first}")
    if items is None:
        return _NOTHING, around
    if opened != "{":
        return frozenset(items) if opened == "#{" else tuple(items), around
    if len(items) % 2:
        raise EdnError(f"line {line}: a map with a key and no value: {text_of(items[-1])}")
    made = Map(zip(items[::2], items[1::2]))  # noqa: B905  # `strict` takes a tenth of a line's time
    if 2 * len(made) < len(items) and all(type(key) is Keyword for key in made):
        raise EdnError(f"line {line}: a map has a key twice")
    return made, around


def _tagged(tag: str, value: Any) -> Any:
    if type(value) is not Map:
        return Tagged(tag, value)
    return Map({_within(tag[2:], key): item for key, item in value.items()}) if tag[1] == ":" else value


def _within(namespace: str, key: Any) -> Any:
    if not isinstance(key, Symbol):
        return key
    return type(key)(key.name.removeprefix("_/") if "/" in key.name else f"{namespace}/{key.name}")


def integer(text: str) -> int:
    """Parses a decimal integer.

    Raises:
        ValueError: it has more than `MOST_DIGITS` digits.
    """
    if len(text) > MOST_DIGITS and (digits := len(text.lstrip("+-"))) > MOST_DIGITS:
        raise ValueError(f"an integer of {digits} digits; at most {MOST_DIGITS} are read")
    return int(text)


def _atom(text: str, line: int) -> Any:
    try:
        if text.isdecimal():
            return integer(text)
        if text[0] == '"':
            return _string(text[1:-1])
        if match := _INTEGER.fullmatch(text):
            return integer(match[1])
        if match := _RATIO.fullmatch(text):
            return Fraction(integer(match[1]), integer(match[2]))
    except ValueError as error:
        raise EdnError(f"line {line}: {error}") from None
    if text[0] == ":":
        return Keyword(text[1:])
    if match := _NUMBER.fullmatch(text):
        return Decimal(match[1]) if match[2] else float(match[1])
    if (escape := _ESCAPE.fullmatch(text)) and escape[1]:
        return Symbol("\\" + _CHARACTERS.get(_unescaped(escape), _unescaped(escape)))
    return None if text == "nil" else Symbol(text)


def _string(text: str) -> str:
    if "\\" not in text:
        return text
    units = _ESCAPE.sub(_unescaped, text).encode("utf-16", "surrogatepass")  # two escapes may be one character
    return units.decode("utf-16", "surrogatepass")


def _unescaped(escape: re.Match[str]) -> str:
    if escape[1]:
        return chr(int(escape[1], 16))
    if escape[2] not in _ESCAPES:
        raise ValueError(f"\\{escape[2]} is not a valid escape in a string")
    return _ESCAPES[escape[2]]


def text_of(form: Any) -> str:
    """Formats a form as EDN for a message, and shortens it if it is long."""
    if isinstance(form, tuple):
        text = f"[{' '.join(map(text_of, form[:30]))}]"
    elif isinstance(form, frozenset):
        text = f"#{{{' '.join(sorted(map(text_of, form)))}}}"
    elif isinstance(form, dict):
        text = f"{{{', '.join(f'{text_of(key)} {text_of(value)}' for key, value in form.items())}}}"
    else:
        text = "nil" if form is None else f'"{repr(form)[1:-1]}"' if isinstance(form, str) else str(form)
    return shortened(text, 60)
