"""Fills in the options that a command line leaves out, using the [instructor] table of course.toml or default paths.

The course file is the one given with --course. Without --course, the course.toml in the current folder is used, but
only if the command line lacks a required value. The reason is safety: a course file can name tests that run as trusted
code, and the current folder may be a student's submission. So a complete command line never depends on that folder.
"""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, get_args

import typer
from rich.console import Console

from labrpc.base.output_paths import as_file
from labrpc.errors import UsageError
from raftlab.labs import MARKER
from tester.base.course_parts import FILE, read_course
from tester.base.course_table import INSTRUCTOR
from tester.course.commands import names, say, warn
from tester.course.settings.course_file import Course, load_course
from tester.course.settings.course_rules import rules_of
from tester.course.settings.instructor_table import InstructorTable, alternatives_of
from tester.instructor.course_folder.course_secret import check_secret, keep_private

_Options = dict[str, Any]

_LIST_SUFFIXES = (".csv", ".xlsx", ".xlsm", ".json", ".tsv", ".xls", ".ods")
"""The last two cannot be read, but an error is better than a list that is overlooked."""


def with_course_defaults(command: Callable[..., None], *same: str, **renamed: str) -> Callable[..., None]:
    """Returns a wrapper of the Typer command `command` that takes omitted options from course.toml.

    `command` must have a parameter called `course`. The user gives a path for it, and `command` gets the loaded and
    active `Course`. Only the parameters listed in `same` and `renamed` are filled in. The wrapper also keeps the
    course's private files out of git.

    Args:
        same: the names of parameters that are read from the key of the same name in [instructor].
        renamed: maps a parameter to a key with another name: `out="results"` fills `out` from the key `results`.
    """
    keys = {**renamed, **{name: name for name in same}}
    parameters = dict(inspect.signature(command, eval_str=True).parameters)
    needed = [name for name, arg in parameters.items() if arg.default is arg.empty and name in (*keys, "course")]
    _, option = get_args(parameters["course"].annotation)
    parameters["course"] = parameters["course"].replace(annotation=Annotated[Path | None, option], default=None)

    def filled(context: typer.Context, **options: Any) -> None:
        err = Console(stderr=True, highlight=False)
        spelled = {str(param.name): _as_in_help(param.opts[0]) for param in context.command.params}
        given = _on_command_line(context, options)
        if options["course"] is None:
            if _is_complete(options, needed):
                _warn_of_unused_course(err, keys)
            else:
                options["course"] = course_here(options.get("submissions") or ())
        course = load_course(options["course"])
        if course.path is not None:
            wanted = {name: key for name, key in keys.items() if name not in given}
            options |= _from_course(err, course, options, wanted, needed, spelled)
        for name in needed:
            if not options[name]:
                raise _missing_option(spelled[name], keys.get(name), course.path)
        options["course"] = course
        try:
            command(**options)
        except typer.Exit:  # a command that is refused with a `UsageError` leaves no file behind
            _keep_private(err, options)
            raise
        _keep_private(err, options)

    # Typer reads the options from the signature. None is required there, because course.toml may still supply it.
    first = inspect.Parameter("context", inspect.Parameter.KEYWORD_ONLY, annotation=typer.Context)
    rest = (
        arg.replace(kind=first.kind, default=None if arg.name in needed else arg.default) for arg in parameters.values()
    )
    filled.__doc__ = command.__doc__
    filled.__signature__ = inspect.Signature([first, *rest])  # type: ignore[attr-defined]
    return filled


def _on_command_line(context: typer.Context, options: _Options) -> set[str]:
    """Returns the parameters that the command line settles, either by giving them or by giving an alternative."""
    sources = {name: context.get_parameter_source(name) for name in options if options[name] not in (None, [])}
    given = {name for name, source in sources.items() if source and source.name == "COMMANDLINE"}
    return given.union(*map(alternatives_of, given))


def _missing_option(option: str, key: str | None, course: Path | None) -> UsageError:
    """Returns the error for a required `option`. `key` is its key in [instructor], or None if it has none."""
    text = f"{option} is missing; give it on the command line"
    if course is None and not Path(FILE).exists():
        above = next((folder for folder in Path.cwd().parents if (folder / FILE).is_file()), None)
        return UsageError(
            f"{option} is missing, and there is no {FILE} in this folder to supply it; run the command in "
            f"{above or 'the folder of your course'}, or give {option} on the command line"
        )
    if key is not None:
        file = course or f"your {FILE}"
        text += f', or write {key} = "…" under [{INSTRUCTOR}] in {file}'
    return UsageError(text)


def _as_in_help(name: str) -> str:
    return name if name.startswith("-") else name.upper()


def _is_complete(options: _Options, needed: Collection[str]) -> bool:
    """Whether the command can run with these `options`. `needed` names its required parameters."""
    return all(map(options.get, needed)) and not _lacks_seeds(options)


def _lacks_seeds(options: _Options) -> bool:
    return "submissions" in options and not any(map(options.get, ("dry_run", *alternatives_of("seeds"))))


def _warn_of_unused_course(err: Console, keys: Mapping[str, str]) -> None:
    """Warns that a complete command line ignores the course.toml in the current folder."""
    path = Path(FILE)
    if "submissions" in keys or not path.is_file():  # a grading refuses by itself
        return
    if {"lab", "handouts"} & {*keys.values()}:
        warn(err, f"{FILE} in this folder is not used; to give students its rules and pages, add --course {FILE}")
        return
    with contextlib.suppress(UsageError):
        if _has_table(path):
            warn(err, f"the table [{INSTRUCTOR}] in this folder's {FILE} is not used; to use it, add --course {FILE}")


def _has_table(path: Path) -> bool:
    """Whether a course file has an [instructor] table. The file may be a student's, so it is not loaded."""
    return path.is_file() and INSTRUCTOR in read_course(path)[1]


def course_here(submissions: Iterable[str] = ()) -> Path | None:
    """Returns the path of the current folder's course.toml, or None if there is none that may supply defaults."""
    path = Path(FILE)
    is_students_copy = Path(MARKER).exists() and not _has_table(path)
    if not path.is_file() or is_students_copy:
        return None
    for source in submissions:
        if any(Path.cwd().is_relative_to(Path(name).resolve()) for name in (source, source.rpartition("@")[0]) if name):
            raise UsageError(
                f"this folder is being graded, so its {FILE} may be a student's; name your own {FILE} with --course"
            )
    return path


def _from_course(
    err: Console,
    course: Course,
    options: _Options,
    keys: Mapping[str, str],
    needed: Collection[str],
    spelled: Mapping[str, str],
) -> _Options:
    """Maps each parameter in `keys` to its value in the course file or its default path, and prints these values.

    Args:
        keys: maps each parameter that the command line leaves open to its key in [instructor].
        spelled: maps each parameter to its name on the command line, such as `--out`, for error messages.
    """
    parts = names(options.get("parts", ""))
    table = course.instructor
    if not parts and "submissions" in options:
        parts = [*rules_of(course).parts]
    values = {name: table.value(key, parts, spelled[name]) for name, key in keys.items()}
    found = {name: value for name, value in values.items() if value is not None}
    lacking = [name for name in _lacking(options | found, needed) if name in keys]
    paths = {name: _default_path(table, keys[name], parts, spelled[name]) for name in lacking}
    defaults = {name: default for name, default in paths.items() if default is not None}
    if "submitted" in keys:
        late_lists = {_default_late_list(table, part) for part in parts or [""]}
        if late_list := _common_path(late_lists, parts, "--submitted"):
            defaults["submitted"] = late_list
    filled = {name: _as_option(name, value) for name, value in (found | defaults).items()}
    _check_secret(course, options | found, defaults)
    _say_values(err, f"from {course.path}", found, keys)
    _say_values(err, f"by default for {course.path}", defaults, keys)
    return filled


def _keep_private(err: Console, options: _Options) -> None:
    if not options.get("dry_run"):
        own_paths = [options[name] for name in ("out", "hidden_seed_file") if options.get(name)]
        keep_private(err, options["course"], results=options.get("grades"), besides=own_paths)


def _check_secret(course: Course, options: _Options, defaults: _Options) -> None:
    secret = (options | defaults).get("hidden_seed_file")
    if secret and not options.get("dry_run"):
        check_secret(course, secret, is_default="hidden_seed_file" in defaults)


def _say_values(err: Console, source: str, values: _Options, keys: Mapping[str, str]) -> None:
    if values:
        shown = (keys[name] if value is True else f"{keys[name]} = {value}" for name, value in values.items())
        say(err, f"{source}: {', '.join(shown)}")


def _as_option(name: str, value: object) -> object:
    if isinstance(value, Path):
        value = as_file(value)
    return [str(value)] if name == "submissions" else value


def _lacking(options: _Options, needed: Collection[str]) -> list[str]:
    """Returns the parameters without which the command cannot run."""
    lacking = [name for name in needed if not options[name]]
    if _lacks_seeds(options):
        lacking.append("hidden_seed_file")
    return lacking


def _default_path(table: InstructorTable, key: str, parts: Sequence[str], option: str) -> Path | None:
    path = _common_path({table.default(key, part) for part in parts or [""]}, parts, option)
    if key == "gradebook":
        return saved_list(path) or path
    return path


def late_list_of(table: InstructorTable, part: str) -> Path | None:
    """Returns the path of the course's list of late work in `part`, if it has one. The file may be missing."""
    return table.value("submitted", [part]) or _default_late_list(table, part)


def _default_late_list(table: InstructorTable, part: str) -> Path | None:
    return saved_list(table.default("submitted", part))


def saved_list(default: Path | None) -> Path | None:
    """Finds the list whose `default` path is a CSV file, in whichever format it was saved.

    Raises:
        UsageError: the list exists in two formats.
    """
    if default is None:
        return None
    names = [default.stem + suffix for suffix in _LIST_SUFFIXES]
    lists = [file for file in sorted(default.parent.glob("*.*")) if file.name.lower() in names]
    if len(lists) > 1:
        raise UsageError(f"there are two versions of one list, {lists[0]} and {lists[1]}; keep only one of them")
    return lists[0] if lists else None


def _common_path(paths: set[Path | None], parts: Sequence[str], option: str) -> Path | None:
    if len(paths) > 1:
        raise UsageError(
            f"{option} has a different default for each of the parts {', '.join(parts)}; name one part with --parts, "
            f"or give {option}"
        )
    return paths.pop()
