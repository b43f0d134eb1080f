"""Reads text files in the encodings that editors and spreadsheets use: UTF-8, or one named by a byte-order mark.

A `msgspec.Struct` declares the fields of a TOML or JSON file, and `load` checks the file against it. The struct of a
file that people write has `forbid_unknown_fields=True`, so that a misspelt field is an error.
"""

from __future__ import annotations

import json
import re
import tomllib
from pathlib import Path
from typing import Any

import msgspec

from labrpc.errors import UsageError

MARK = "\N{BYTE ORDER MARK}"
_MARKED_ENCODINGS = ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be")
"""UTF-32 comes first, because its mark begins like that of UTF-16."""
_MOST_KEY_PARTS = 100
_KEY_PART = r"""[ \t]*+(?:[\w-]++|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+')[ \t]*+"""
_LONG_DOTTED_KEY = re.compile(rf"(?:^[ \t\[]*+|[{{,])(?:{_KEY_PART}\.){{{_MOST_KEY_PARTS}}}", re.MULTILINE)


def bytes_of(path: Path, *, most_mib: int) -> bytes:
    """Returns the content of the file at `path`.

    Raises:
        UsageError: the file has more than `most_mib` MiB. The rest of it is not read.
        OSError: the file cannot be read.
    """
    with path.open("rb") as file:
        data = file.read((most_mib << 20) + 1)
    if len(data) > most_mib << 20:
        raise UsageError(f"{path} has more than {most_mib} MiB, which is the limit; check that it is the right file")
    return data


def encoding_of(data: bytes) -> str:
    """Returns the encoding that the byte-order mark of `data` names, or else UTF-8. Decoding with it keeps `MARK`."""
    return next((encoding for encoding in _MARKED_ENCODINGS if data.startswith(MARK.encode(encoding))), "utf-8")


def decoded(data: bytes) -> str:
    """Decodes `data` in the encoding that its byte-order mark names, or as UTF-8. The mark is removed.

    Raises:
        UnicodeDecodeError: `data` is not text in that encoding.
    """
    return data.decode(encoding_of(data)).removeprefix(MARK)


def text_of(path: Path, data: bytes, *, save_as: str = "UTF-8") -> str:
    """Returns the text in `data`, which is the content of the user's file at `path`.

    Raises:
        UsageError: the file is not text that `decoded` can read. The message advises the file type `save_as`.
    """
    try:
        text = decoded(data)
    except UnicodeDecodeError as error:
        raise UsageError(f"{path} is not UTF-8 (byte {error.start}); save it as {save_as}") from None
    if "\0" in text:  # as in UTF-16 without a mark
        raise UsageError(f"{path} is not text, because it has NUL characters; save it as {save_as}")
    return text


def parse_toml(text: str) -> dict[str, Any]:
    """Parses TOML that a user has written. Raises ValueError if the text is not TOML, or is nested too deeply."""
    if _LONG_DOTTED_KEY.search(text):  # tomllib's memory grows with the square of a key's length
        raise ValueError(f"a key has more than {_MOST_KEY_PARTS} parts")
    try:
        return tomllib.loads(text)
    except RecursionError:
        raise ValueError("its brackets are nested too deeply") from None


def load[T](path: Path, kind: type[T], *, remedy: str = "correct the file", **given: object) -> T:
    """Loads a file as an instance of `kind`. The file is TOML if its name ends in .toml, and JSON otherwise.

    Args:
        remedy: the advice in the error message if the content is wrong.
        given: fields that the caller supplies and the file must not contain, such as a name taken from its path.

    Raises:
        UsageError: the file cannot be read, or does not match `kind`. The message names `path` and the field.
    """
    language = "TOML" if path.suffix == ".toml" else "JSON"
    try:
        text = text_of(path, bytes_of(path, most_mib=64))
        data = parse_toml(text) if language == "TOML" else json.loads(text)
    except OSError as error:
        raise UsageError(f"{path}: {error.strerror or error}") from None
    except (ValueError, RecursionError) as error:
        raise UsageError(f"{path} is not {language}: {error}; {remedy}") from None
    if given and isinstance(data, dict):
        if twice := data.keys() & given.keys():
            raise UsageError(f"{path}: the field `{min(twice)}` is taken from the file's path; remove it")
        data |= given
    try:
        return msgspec.convert(data, kind)
    except msgspec.ValidationError as error:
        reason = str(error)
        raise UsageError(f"{path}: {reason[:1].lower()}{reason[1:]}; {remedy}") from None
