"""Chooses which of the two sandboxes the runs of this process get."""

import contextlib
from collections.abc import Iterator

import pytest

from labrpc.hosts import fork_server
from labrpc.sandbox import bubblewrap


@contextlib.contextmanager
def sandbox(*, namespaces: bool) -> Iterator[None]:
    if namespaces:
        if reason := fork_server.shared_fork_server(sandboxed=True).no_namespaces:
            pytest.skip(f"no namespaces here: {reason}")
        yield
        return
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(bubblewrap, "unavailable", lambda: "bubblewrap is not installed")
        patched.setattr(fork_server, "_shared", {})
        try:
            yield
        finally:
            fork_server.shared_fork_server(sandboxed=True).close()
