"""Keeps the pytests that tests start apart from the one that runs the tests."""

import os

TEMPORARY_ROOT = "PYTEST_DEBUG_TEMPROOT"
"""Names the folder in which a pytest makes its temporary folders, and at its end deletes those of earlier ones."""


def outside_of_pytest(*left_out: str) -> dict[str, str]:
    """The environment without the settings of this pytest, and without the variables in `left_out`."""
    return {
        name: value
        for name, value in os.environ.items()
        if name == TEMPORARY_ROOT or not (name.startswith(("PYTEST", "COV")) or name in left_out)
    }
