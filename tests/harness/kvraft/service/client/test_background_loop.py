"""The event loop of all clients begins work in the order in which a thread asks for it."""

from __future__ import annotations

import threading

import pytest

from kvraft.service.client.background_loop import BackgroundLoop


@pytest.mark.slow
def test_what_was_begun_earlier_comes_first_though_other_threads_submit_calls():
    loop, done, busy = BackgroundLoop(), [], threading.Event()

    async def note(what: str) -> None:
        done.append(what)

    loop.submit(busy.wait, ())  # meanwhile the loop sees nothing of what follows
    loop.submit(lambda: None, ())
    begun = loop.later(note("begun"))
    threading.Timer(0.05, busy.set).start()
    loop.run(lambda: note("run"))
    begun.result(60)
    assert done == ["begun", "run"]
