"""Builds HTML safely: any string that is not `Markup` is escaped when it is put into an element or a template."""

from __future__ import annotations

import html
import re
from collections.abc import Iterable

_NO_TEXT = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\ufffe\uffff\ud800-\udfff\U000e0000-\U000e007f]"
)

_VOID = frozenset({"meta", "br", "hr"})


class Markup(str):
    """HTML in which all text is already escaped."""

    __slots__ = ()


def tag(name: str, /, *content: str, **attributes: str | int | float | bool | None) -> Markup:
    """Returns an HTML element. Attributes are escaped, and so is content that is not `Markup`.

    Args:
        attributes: `class_` becomes class, `aria_label` becomes aria-label. An attribute that is True is written
            without a value; one that is False or None is left out.
    """
    written = "".join(
        f" {_attribute(key)}" if value is True else f' {_attribute(key)}="{_escaped(str(value))}"'
        for key, value in attributes.items()
        if value is not None and value is not False
    )
    if name in _VOID:
        return Markup(f"<{name}{written}>")
    return Markup(f"<{name}{written}>{join(content)}</{name}>")


def join(content: Iterable[str], between: str = "") -> Markup:
    return Markup(_piece(between).join(map(_piece, content)))


def filled(template: str, /, **parts: str) -> Markup:
    """Replaces each `{{name}}` in `template` by `parts[name]`, escaped. Placeholders inside a part are not expanded.

    Raises:
        ValueError: the names of `parts` differ from the template's placeholders.
    """
    pieces = re.split(r"\{\{(\w+)\}\}", template)
    names = pieces[1::2]
    if set(names) != set(parts):
        raise ValueError(f"the template names {sorted(set(names))}, but got {sorted(parts)}; pass exactly those")
    pieces[1::2] = [_piece(parts[name]) for name in names]
    return Markup("".join(pieces))


def visible(text: str) -> str:
    """Replaces control characters, lone surrogates and invisible formatting marks by U+FFFD."""
    return _NO_TEXT.sub("\N{REPLACEMENT CHARACTER}", text)


def _piece(text: str) -> str:
    return text if isinstance(text, Markup) else _escaped(text)


def _escaped(text: str) -> str:
    return html.escape(visible(text))


def _attribute(key: str) -> str:
    return key.rstrip("_").replace("_", "-") if key != "viewBox" else key
