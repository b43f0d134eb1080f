"""The fixture `run`: one virtual host that runs a few lines of server code."""

from tests.harness.labrpc.machine.virtual_stdlib.conftest import run

__all__ = ["run"]
