"""The lab's settings in the pytest configuration of a project that tests servers of its own."""

from __future__ import annotations

import pytest

__all__ = ["HAS_OWN_SERVERS_ONLY", "add_settings"]

HAS_OWN_SERVERS_ONLY = pytest.StashKey[bool]()
"""A key in pytest's `config.stash`: whether only the project's own servers are tested, and no lab solution."""


def add_settings(parser: pytest.Parser) -> None:
    parser.addini("raftlab_imports", "further modules that servers may import; they are not simulated", type="args")
    parser.addini("raftlab_packages", "further packages to simulate, like the servers' own code", type="args")
