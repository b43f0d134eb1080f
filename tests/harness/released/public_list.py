"""Checks public.txt, the list of everything that must keep working, and adds to it. Nothing is ever removed.

    python -m tests.harness.released.public_list NAME   makes this Python name public
    python -m tests.harness.released.public_list        at a release: adds commands, options, fields and signatures

The list is sorted. If releases differ in a signature, it has a line for each. These are the kinds of lines:

    command kvraft get(key, /)                        its arguments, and the options that it requires
    field failure.json details.rule                   a name that stands in a stored file
    name labrpc:Persister.save(self, raft_state)      a Python name, with its signature if it has one
    option pytest --clock VALUE                       one spelling of an option, and whether it takes a value
    setting pytest raftlab_imports                    a key of pytest's configuration
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Iterable
from pathlib import Path

from tests.harness.released.command_lines import command_lines
from tests.harness.released.python_names import is_current, line_of_name, look_up
from tests.harness.released.signatures import KEYWORD_ONLY, incompatibility, parameters_of, parse
from tests.harness.released.stored_fields import field_lines

__all__ = ["LIST", "add_names", "add_to", "broken", "read_list"]

LIST = Path(__file__).with_name("public.txt")


def read_list(path: Path = LIST) -> list[str]:
    return path.read_text(encoding="utf-8").splitlines()


def broken(released: Iterable[str], offered: Iterable[str]) -> list[str]:
    """Returns each of the `released` lines that no longer holds, with the reason.

    Args:
        offered: today's lines, except those of Python names. These are looked up, since they may be inherited or moved.
    """
    today = dict(map(_split, offered))
    return [f"{line}: {reason}" for line in released if (reason := _reason(*_split(line), today))]


def _split(line: str) -> tuple[str, str]:
    item, bracket, rest = line.partition("(")
    return item, bracket + rest


def _reason(item: str, signature: str, today: dict[str, str]) -> str | None:
    if item.startswith("name "):
        return _reason_of_name(item.removeprefix("name "), signature)
    if item not in today:
        return "it is gone"
    if not signature:
        return None
    old, new = parse(signature), parse(today[item])
    # An option may cease to be required. Its own line shows whether it still exists.
    return incompatibility([parameter for parameter in old if parameter.kind != KEYWORD_ONLY or parameter in new], new)


def _reason_of_name(name: str, signature: str) -> str | None:
    try:
        found = look_up(name)
    except (ImportError, AttributeError) as error:
        return f"it is gone ({error})"
    if not signature:
        return None
    try:
        return incompatibility(parse(signature), parameters_of(found))
    except (TypeError, ValueError) as error:
        return f"it has no signature ({error})"


def add_names(path: Path, names: Iterable[str]) -> list[str]:
    """Adds exactly these Python names to the list at `path`, without the members of a class. Returns the added lines.

    Raises:
        ValueError: a name does not exist, or has a leading underscore. Nothing is added then.
    """
    lines = set()
    for name in names:
        if not re.fullmatch(r"[a-z][\w.]*:[A-Za-z]\w*(\.[A-Za-z]\w*)?", name):
            raise ValueError(f"{name} is not written like labrpc:Persister.save, or it has a leading underscore")
        if not is_current(name):
            raise ValueError(f"{name} does not exist; check its spelling, and use the module's current path")
        lines.add(line_of_name(name))
    return _add(path, lines)


def add_to(path: Path) -> list[str]:
    """Adds today's commands, options and stored fields to the list at `path`. Returns the added lines.

    It adds no Python name, but it does add the new signature of a name that is already listed.
    """
    names = {_split(line)[0].removeprefix("name ") for line in read_list(path) if line.startswith("name ")}
    return _add(path, {*map(line_of_name, filter(is_current, names)), *command_lines(), *field_lines()})


def _add(path: Path, lines: set[str]) -> list[str]:
    listed = set(read_list(path))
    path.write_text("".join(f"{line}\n" for line in sorted(listed | lines)), encoding="utf-8", newline="\n")
    return sorted(lines - listed)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a Python name, such as labrpc:Persister.save")
    chosen = parser.parse_args().names
    try:
        added = add_names(LIST, chosen) if chosen else add_to(LIST)
    except ValueError as error:
        parser.error(str(error))
    print(*added, f"added {len(added)} lines to {LIST}", sep="\n")
