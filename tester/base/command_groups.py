"""The groups in which `tester --help` lists the commands."""

from __future__ import annotations

from types import ModuleType

import typer

__all__ = ["add_group"]


def add_group(app: typer.Typer, title: str, *modules: ModuleType) -> None:
    """Adds the commands that each module's `register` makes, in this order and under one heading."""
    group = typer.Typer()
    for module in modules:
        module.register(group)
    for command in group.registered_commands:
        command.rich_help_panel = title
    app.registered_commands += group.registered_commands
