"""Corrects the help that Typer prints for `tester` and `kvraft`, so that a flag is shown without a value.

Newer versions of Typer print `<bool>` beside every flag, although they refuse `--flag=true`. Typer prints an option's
`metavar` instead of its type if there is one, so each flag gets an empty `metavar`. Older versions accept that too.
"""

from __future__ import annotations

from typing import Any

from typer.core import TyperGroup


class PlainFlagsGroup(TyperGroup):
    """A group of commands whose help shows flags without a value.

    Pass it as `cls` to the outermost `typer.Typer`. It corrects all commands and groups below that app.
    """

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        hide_values_of_flags(self, ctx)
        return super().parse_args(ctx, args)


def hide_values_of_flags(command: Any, context: Any) -> None:
    for parameter in command.get_params(context):  # unlike `command.params`, this includes --help
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    for subcommand in getattr(command, "commands", {}).values():
        hide_values_of_flags(subcommand, context)
