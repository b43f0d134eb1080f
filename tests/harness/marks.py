"""The mark `weekly`: which runs of pytest leave it out, and how to give it to single cases of a test."""

import pytest


def pytest_collection_modifyitems(config, items):
    """Leaves out the weekly tests, unless `-m` names their mark or the command line names single tests."""
    if "weekly" in config.option.markexpr or any("::" in argument for argument in config.args):
        return
    config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("weekly")])
    items[:] = [item for item in items if not item.get_closest_marker("weekly")]


def weekly(*cases):
    """Returns the `cases` with the mark `weekly`. A tuple holds the values of several parameters."""
    return [pytest.param(*(case if isinstance(case, tuple) else [case]), marks=pytest.mark.weekly) for case in cases]
