"""Fills in the options that a command line leaves out, using the [instructor] table of course.toml.

The course file is the one given with --course. Without --course, the course.toml in the current folder is used, but
only if the command line lacks a required value. The reason is safety: a course file can name tests that run as trusted
code, and the current folder may be a student's submission. So a complete command line never depends on that folder.
"""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Any

import typer
from rich.console import Console

from labrpc.base.output_paths import as_file
from labrpc.errors import UsageError
from tester.base.course_parts import FILE
from tester.course.commands import names, say, warn
from tester.course.rules.course_rules import load_course
from tester.course.rules.course_table import INSTRUCTOR
from tester.instructor.instructor_table import InstructorTable, alternatives_of, has_table

__all__ = ["with_course_defaults"]

_Options = dict[str, Any]


def with_course_defaults(command: Callable[..., None], *same: str, **renamed: str) -> Callable[..., None]:
    """Returns a wrapper of the Typer command `command` that takes omitted options from course.toml.

    `command` must have a parameter called `course`, for the path of the course file. Only the parameters listed in
    `same` and `renamed` are filled in.

    Args:
        same: the names of parameters that are read from the key of the same name in [instructor].
        renamed: maps a parameter to a key with another name: `out="results"` fills `out` from the key `results`.
    """
    keys = {**renamed, **{name: name for name in same}}
    parameters = inspect.signature(command, eval_str=True).parameters
    needed = [name for name, arg in parameters.items() if arg.default is arg.empty and name in (*keys, "course")]

    def filled(context: typer.Context, **options: Any) -> None:
        err = Console(stderr=True, highlight=False)
        spelled = {str(param.name): _as_in_help(param.opts[0]) for param in context.command.params}
        sources = {name: context.get_parameter_source(name) for name in options if options[name] not in (None, [])}
        given = {name for name, source in sources.items() if source and source.name == "COMMANDLINE"}
        options["course"] = options["course"] or _course_here(err, options, needed)
        if options["course"] is not None:
            given |= {other for name in given for other in alternatives_of(name)}
            wanted = {name: key for name, key in keys.items() if name not in given}
            found = _defaults(options["course"], wanted, names(options.get("parts", "")), spelled)
            if found:
                shown = (keys[name] if value is True else f"{keys[name]} = {value}" for name, value in found.items())
                say(err, f"from {options['course']}: {', '.join(shown)}")
            options |= {name: [str(value)] if name == "submissions" else value for name, value in found.items()}
        for name in (needed_name for needed_name in needed if not options[needed_name]):
            file = options["course"] or f"your {FILE}"
            other = f', or write {keys[name]} = "…" under [{INSTRUCTOR}] in {file}' if name in keys else ""
            raise UsageError(f"{spelled[name]} is missing; give it on the command line{other}")
        command(**options)

    first = inspect.Parameter("context", inspect.Parameter.KEYWORD_ONLY, annotation=typer.Context)
    rest = (
        arg.replace(kind=first.kind, default=None if arg.name in needed else arg.default) for arg in parameters.values()
    )
    filled.__doc__ = command.__doc__
    filled.__signature__ = inspect.Signature([first, *rest])  # type: ignore[attr-defined]
    return filled


def _as_in_help(name: str) -> str:
    return name if name.startswith("-") else name.upper()


def _course_here(err: Console, options: _Options, needed: Collection[str]) -> Path | None:
    """Returns the path of the current folder's course.toml if that file should supply defaults, or else None.

    The file is used if the command line is incomplete and the file has an [instructor] table. `needed` names the
    required parameters.
    """
    path, is_grading = Path(FILE), "submissions" in options
    lacks_seeds = is_grading and not any(map(options.get, ("dry_run", *alternatives_of("seeds"))))
    if all(map(options.get, needed)) and not lacks_seeds:
        with contextlib.suppress(UsageError):
            if not is_grading and has_table(path):  # a grading warns of any file that it does not use
                warn(
                    err, f"the table [{INSTRUCTOR}] in this folder's {FILE} is not used; to use it, add --course {FILE}"
                )
        return None
    if not has_table(path):
        return None
    for source in options.get("submissions") or ():
        if any(Path.cwd().is_relative_to(Path(name).resolve()) for name in (source, source.rpartition("@")[0]) if name):
            raise UsageError(
                f"this folder is being graded, so its {FILE} may be a student's; name your own {FILE} with --course"
            )
    return path


def _defaults(path: Path, keys: Mapping[str, str], parts: list[str], spelled: Mapping[str, str]) -> _Options:
    """Maps each parameter in `keys` to its default from the course file. Parameters without a default are left out.

    Args:
        keys: maps each parameter to its key in [instructor].
        spelled: maps each parameter to its name on the command line, such as `--out`, for error messages.
    """
    table = InstructorTable(path)
    if not parts and "submissions" in spelled and has_table(path):
        parts = [*load_course(path).parts]
    found = {name: table.value(key, parts, spelled[name]) for name, key in keys.items()}
    found |= {name: as_file(value) for name, value in found.items() if isinstance(value, Path)}
    return {name: value for name, value in found.items() if value is not None}
