"""An event loop whose coroutines are generators. A coroutine yields what it waits for, and gets what came of it:

    yield Time(at)                            until an instant of time.monotonic()
    reply = yield Reply(call)                 until call(), which may block, has returned on a helper thread
    changed = yield Change(condition, due)    until the condition holds (True), or until an instant (False)

One thread runs the loop, and only this thread touches what the coroutines share, so they need no lock. Between two
yields nothing else happens. Other threads pass a function to `ask`, which the loop's thread runs for them.

The loop works in turns: it takes what has come from other threads, and lets the coroutines run until all of them wait.
Then it calls `end_turn`, and only after that do answers and calls of this turn leave. Whoever saves in `end_turn`
therefore never says anything that a crash could undo, and saves once for all that happened in the turn.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from typing import Any

__all__ = ["Change", "Coroutine", "Loop", "Reply", "Time", "Wait"]


@dataclass(eq=False)
class Time:
    """Waits until the instant `due`."""

    due: float

    def happened(self) -> bool:
        return False

    def result(self) -> None:
        return None


@dataclass(eq=False)
class Change:
    """Waits until `condition` holds, at most until the instant `due`. The loop asks again after each step."""

    condition: Callable[[], bool]
    due: float = math.inf

    def happened(self) -> bool:
        return self.condition()

    def result(self) -> bool:
        return self.condition()


@dataclass(eq=False)
class Reply:
    """Waits until `call` has returned. It runs on a helper thread, so it must not touch the loop's state."""

    call: Callable[[], Any]
    due: float = field(default=math.inf, init=False)
    returned: list[Any] = field(default_factory=list, init=False)

    def happened(self) -> bool:
        return bool(self.returned)

    def result(self) -> Any:
        return self.returned[0]


Wait = Time | Change | Reply
Coroutine = Generator[Wait, Any]


class Answer[T]:
    """What a thread that has asked the loop waits for: a result or an exception."""

    def __init__(self) -> None:
        self.given = threading.Event()
        self.result: T  # set unless there is an error
        self.error: Exception | None = None


class Loop:
    """Runs coroutines on a thread of its own, from `start` until `stop`."""

    def __init__(self, end_turn: Callable[[], None]) -> None:
        self.end_turn = end_turn
        self.thread = threading.Thread(target=self._run, name="loop", daemon=True)
        # Of the loop's thread alone:
        self.waiting: dict[Coroutine, Wait] = {}
        self.leaving: list[Callable[[], None]] = []
        # Of all threads, under the lock:
        self.mu = threading.Lock()
        self.news = threading.Condition(self.mu)
        self.inbox: list[Callable[[], None]] = []
        self.stopped = False

    def start(self) -> None:
        self.thread.start()

    def stop(self) -> None:
        """Lets the loop finish what was asked before, and end."""
        with self.mu:
            self.stopped = True
            self.news.notify()

    def is_stopped(self) -> bool:
        with self.mu:
            return self.stopped

    def spawn(self, coroutine: Coroutine) -> None:
        """Adds a coroutine, which begins in this turn. For the loop's thread, or before `start`."""
        self.waiting[coroutine] = Time(-math.inf)

    def ask[T](self, question: Callable[[], T], after_end: Callable[[], T]) -> T:
        """Runs `question` on the loop's thread, and returns its result, or raises its exception, when the turn is over.

        Once the loop has ended, nobody changes its state any more: then `after_end` runs here instead.
        """
        answer: Answer[T] = Answer()
        if self._post(lambda: self._reply_to(question, answer)):
            answer.given.wait()
            if answer.error is not None:
                raise answer.error
            return answer.result
        self.thread.join()
        return after_end()

    def _post(self, event: Callable[[], None]) -> bool:
        """Gives the loop something to run. False if it has been stopped."""
        with self.mu:
            if self.stopped:
                return False
            self.inbox.append(event)
            self.news.notify()
            return True

    def _reply_to[T](self, question: Callable[[], T], answer: Answer[T]) -> None:
        try:
            answer.result = question()
        except Exception as error:  # it belongs to the thread that asked
            answer.error = error
        self.leaving.append(answer.given.set)

    def _run(self) -> None:
        while (events := self._next_events()) is not None:
            # Events come first: a message that has arrived in time must count before a timer that has run out since.
            for event in events:
                event()
            self._run_coroutines()
            self.end_turn()
            leaving, self.leaving = self.leaving, []
            for leave in leaving:
                leave()

    def _next_events(self) -> list[Callable[[], None]] | None:
        """Waits for news or the next instant that a coroutine waits for. None when the loop shall end."""
        due = min((wait.due for wait in self.waiting.values()), default=math.inf)
        with self.mu:
            while not self.inbox and not self.stopped and (rest := due - time.monotonic()) > 0:
                self.news.wait(None if rest == math.inf else rest)
            if self.stopped and not self.inbox:
                return None
            events, self.inbox = self.inbox, []
            return events

    def _run_coroutines(self) -> None:
        """Lets each coroutine whose wait is over go on, until all wait."""
        moved = True
        while moved:
            moved = False
            now = time.monotonic()
            for coroutine, wait in list(self.waiting.items()):
                if wait.due <= now or wait.happened():
                    self._step(coroutine, wait)
                    moved = True

    def _step(self, coroutine: Coroutine, wait: Wait) -> None:
        try:
            following = coroutine.send(wait.result())  # the first value sent to a generator is None, as Time's result
        except StopIteration:
            del self.waiting[coroutine]
            return
        self.waiting[coroutine] = following
        if isinstance(following, Reply):
            self.leaving.append(lambda: self._help(following))

    def _help(self, wait: Reply) -> None:
        """Starts the thread that makes a blocking call, and hands what it returns to the loop."""

        def work() -> None:
            returned = wait.call()
            self._post(lambda: wait.returned.append(returned))

        threading.Thread(target=work, name="helper", daemon=True).start()
