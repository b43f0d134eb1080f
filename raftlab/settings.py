"""The lab's settings in the pytest configuration of a project that tests servers of its own."""

from __future__ import annotations

import pytest

HAS_OWN_SERVERS_ONLY = pytest.StashKey[bool]()
"""A key in pytest's `config.stash`: whether only the project's own servers are tested, and no lab solution."""


def add_settings(parser: pytest.Parser) -> None:
    parser.addini(
        "raftlab_imports",
        "Additional modules that your servers may import. These modules run outside the simulation.",
        type="args",
    )
    parser.addini(
        "raftlab_packages",
        "Additional packages that run inside the simulation, like your servers' own code.",
        type="args",
    )
