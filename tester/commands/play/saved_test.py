"""Represents the steps of a story as values, and saves them as a pytest test."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from msgspec import Struct

from labrpc.errors import UsageError


class Step(Struct, frozen=True):
    """One step of a story: a call of the `Story` method `name`, with its arguments."""

    name: str
    args: tuple[Any, ...] = ()
    options: dict[str, Any] = {}

    def __str__(self) -> str:
        return _call(self.name, self.args, self.options)


def step(name: str, *args: Any, **options: Any) -> Step:
    return Step(name, args, options)


def text_of_test(name: str, opening: Mapping[str, Any], steps: Sequence[Step], verdict: str) -> str:
    """Returns the source of a module whose test `name` replays `steps`.

    `opening` holds the arguments for `saved_story`. `verdict` is the story's failure, or "" if it passed.
    """
    about = "When it was saved, " + (f"it failed: {verdict}" if verdict else "it passed.")
    if verdict:
        steps = [*steps, step("wait", 0.5)]
    lines = [
        '"""A run that was played by hand, with `tester play`. The judge checks every step."""',
        "\n",
        f"def {name}(play_cluster):",
        f"    # {' '.join(about.split())}",
        f"    story = {_call('play_cluster', (), opening)}",
        *(f"    story.{call}" for call in steps),
    ]
    return "\n".join(lines) + "\n"


def save_test(folder: Path, title: str, opening: Mapping[str, Any], steps: Sequence[Step], verdict: str) -> Path:
    """Saves the steps as a test in a new file in `folder`, and returns its path. `title` names the file and test.

    Raises:
        UsageError: the title has no letter or digit, the file exists, or it cannot be written.
    """
    words = "_".join(re.findall(r"[a-z0-9]+", title.lower().removeprefix("test_").removesuffix(".py")))[:60]
    if not words:
        raise UsageError("the test needs a name with letters or digits, such as `figure 8`")
    path = folder / f"test_{words}.py"
    try:
        with path.open("x", encoding="utf-8", errors="backslashreplace", newline="\n") as file:
            file.write(text_of_test(path.stem, opening, steps, verdict))
    except FileExistsError:
        raise UsageError(f"{path.name} exists; choose another name, or delete that file") from None
    except OSError as error:
        raise UsageError(f"cannot write {path}: {error.strerror or error}") from None
    return path


def _call(name: str, args: Sequence[Any], options: Mapping[str, Any]) -> str:
    return f"{name}({', '.join([*map(_literal, args), *(f'{key}={_literal(arg)}' for key, arg in options.items())])})"


def _literal(value: Any) -> str:
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_literal, value))}]"
    return json.dumps(value, ensure_ascii=False) if isinstance(value, str) and value.isprintable() else repr(value)
