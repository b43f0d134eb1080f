"""The pytest plugin with which `tester.report.saved.late_recording` repeats a saved run without overwriting it."""

from __future__ import annotations

from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--failures-root", type=Path, help="Save failing runs below this folder.")
