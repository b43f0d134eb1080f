"""Stops a pytest that lacks the lab's plugin, before it complains of options and modules that it does not know."""

import os
import sys

import pytest


def pytest_addoption(pluginmanager):
    if not any(map(pluginmanager.has_plugin, ("raftlab", "tester.plugin"))) and "tester.plugin" not in sys.modules:
        activate = r".venv\Scripts\activate" if os.name == "nt" else ". .venv/bin/activate"
        raise pytest.UsageError(
            f"the lab is not installed in {sys.prefix}; activate its environment with `{activate}`, "
            f"or set that up with `{'py' if os.name == 'nt' else 'python3'} install.py`"
        )
