"""`queue` as server code on a host sees it."""

from __future__ import annotations

import queue as real_queue
from collections import deque
from heapq import heappop, heappush
from queue import Empty, Full
from types import GenericAlias
from typing import Any

from labrpc.machine import diagnosis
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.virtual_stdlib.locks import Condition, Lock
from labrpc.machine.virtual_stdlib.wait_queues import HostObject, deadline_after

__all__ = ["Empty", "Full", "LifoQueue", "PriorityQueue", "Queue", "ShutDown", "SimpleQueue"]

if hasattr(real_queue, "ShutDown"):
    ShutDown: Any = real_queue.ShutDown
else:

    class ShutDown(Exception):  # type: ignore[no-redef]
        """Raised by `put` and `get` on a queue that was shut down."""

        __module__ = "queue"


class Queue(HostObject):
    """A FIFO queue of at most `maxsize` items. 0 or less means no bound."""

    __module__ = "queue"

    __class_getitem__: Any = classmethod(GenericAlias)

    def __init__(self, maxsize: int = 0) -> None:
        super().__init__()
        self.maxsize = maxsize
        self._init(maxsize)
        self.mutex = Lock._without_stalls()  # so that each operation of the queue is a single step
        self.not_empty = Condition(self.mutex)
        self.not_full = Condition(self.mutex)
        self.all_tasks_done = Condition(self.mutex)
        self.not_empty.waits_for = "waits for an item in a Queue"
        self.not_full.waits_for = "waits for a free place in a Queue"
        self.all_tasks_done.waits_for = "waits until the tasks of a Queue are done"
        self.unfinished_tasks = 0
        self.is_shutdown = False

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Adds `item`. Waits for a free place if the queue is full.

        Raises:
            Full: no place is free now (`block` false) or within `timeout` seconds.
            ShutDown: the queue was shut down.
        """
        with self.not_full:
            self._lab_check_open()
            if self.maxsize > 0:
                deadline = self._lab_deadline(block, timeout)
                if block and timeout is None and self._qsize() >= self.maxsize:
                    diagnosis.warn_of_put_under_lock(self._lab_host)
                while self._qsize() >= self.maxsize:
                    if not self._lab_wait(self.not_full, block, deadline):
                        raise Full
                    self._lab_check_open()
            self._put(item)
            self.unfinished_tasks += 1
            self.not_empty.notify()

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Removes and returns an item. Waits for one if the queue is empty.

        Raises:
            Empty: there is no item now (`block` false) or within `timeout` seconds.
            ShutDown: the queue was shut down and is empty.
        """
        with self.not_empty:
            if self.is_shutdown and not self._qsize():
                raise ShutDown
            deadline = self._lab_deadline(block, timeout)
            while not self._qsize():
                if not self._lab_wait(self.not_empty, block, deadline):
                    raise Empty
                if self.is_shutdown and not self._qsize():
                    raise ShutDown
            item = self._get()
            self.not_full.notify()
            return item

    def _lab_deadline(self, block: bool, timeout: float | None) -> int | None:
        if not block or timeout is None:
            return None
        if timeout < 0:
            raise ValueError("'timeout' must be a non-negative number")
        return deadline_after(self._lab_host, timeout)

    def _lab_wait(self, condition: Condition, block: bool, deadline: int | None) -> bool:
        """Waits for a notification or for `deadline`, and returns True.

        Returns False without waiting if `block` is false or the deadline has passed.
        """
        if not block or (deadline is not None and self._lab_host.clock() >= deadline):
            return False
        condition._wait_until(deadline)
        return True

    def _lab_check_open(self) -> None:
        if self.is_shutdown:
            raise ShutDown

    def put_nowait(self, item: Any) -> None:
        self.put(item, block=False)

    def get_nowait(self) -> Any:
        return self.get(block=False)

    def qsize(self) -> int:
        with self.mutex:
            return self._qsize()

    def empty(self) -> bool:
        with self.mutex:
            return not self._qsize()

    def full(self) -> bool:
        with self.mutex:
            return 0 < self.maxsize <= self._qsize()

    def task_done(self) -> None:
        """Marks the work on one item as done.

        Raises:
            ValueError: it was called more often than items were put.
        """
        with self.all_tasks_done:
            if self.unfinished_tasks <= 0:
                raise ValueError("task_done() called too many times")
            self.unfinished_tasks -= 1
            if not self.unfinished_tasks:
                self.all_tasks_done.notify_all()

    def join(self) -> None:
        with self.all_tasks_done:
            while self.unfinished_tasks:
                self.all_tasks_done.wait()

    def shutdown(self, immediate: bool = False) -> None:
        """Refuses further items, and wakes waiting threads with `ShutDown`. `immediate` also drops the queued items."""
        with self.mutex:
            self.is_shutdown = True
            if immediate:
                while self._qsize():
                    self._get()
                    if self.unfinished_tasks > 0:
                        self.unfinished_tasks -= 1
                self.all_tasks_done.notify_all()
            self.not_empty.notify_all()
            self.not_full.notify_all()

    # A subclass may override these. They are called with the mutex held.

    def _init(self, maxsize: int) -> None:
        self.queue: Any = deque()

    def _qsize(self) -> int:
        return len(self.queue)

    def _put(self, item: Any) -> None:
        self.queue.append(item)

    def _get(self) -> Any:
        return self.queue.popleft()


class LifoQueue(Queue):
    __module__ = "queue"

    def _init(self, maxsize: int) -> None:
        self.queue = []

    def _get(self) -> Any:
        return self.queue.pop()


class PriorityQueue(Queue):
    __module__ = "queue"

    def _init(self, maxsize: int) -> None:
        self.queue = []

    def _put(self, item: Any) -> None:
        heappush(self.queue, item)

    def _get(self) -> Any:
        return heappop(self.queue)


class SimpleQueue(HostObject):
    __module__ = "queue"

    __class_getitem__: Any = classmethod(GenericAlias)

    def __init__(self) -> None:
        super().__init__()
        self._lab_items: deque[Any] = deque()
        self._lab_waiters: deque[GreenThread] = deque()

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Adds `item` without ever waiting. The other arguments exist only because `Queue.put` has them."""
        self._lab_items.append(item)
        if (observer := self._lab_host.observer) is not None:
            observer.release(self)
        if self._lab_waiters:
            self._lab_host.unpark(self._lab_waiters.popleft())

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Removes and returns an item. Waits for one if the queue is empty.

        Raises:
            Empty: there is no item now (`block` false) or within `timeout` seconds.
        """
        if block and timeout is not None and timeout < 0:
            raise ValueError("'timeout' must be a non-negative number")
        if not self._lab_items and not (block and timeout != 0 and self._lab_wait(timeout)):
            raise Empty
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return self._lab_items.popleft()

    def _lab_wait(self, timeout: float | None) -> bool:
        host = self._lab_host
        deadline = None if timeout is None else deadline_after(host, timeout)
        thread = host.current
        waiters = self._lab_waiters
        while not self._lab_items:
            if thread is not None and thread not in waiters:
                waiters.append(thread)
            if not host.park(deadline, "waits for an item in a SimpleQueue"):
                break
        if thread is not None and thread in waiters:
            waiters.remove(thread)
        return bool(self._lab_items)

    def put_nowait(self, item: Any) -> None:
        self.put(item)

    def get_nowait(self) -> Any:
        return self.get(block=False)

    def empty(self) -> bool:
        return not SimpleQueue.qsize(self)

    def qsize(self) -> int:
        if (observer := self._lab_host.observer) is not None:
            observer.acquire(self)
        return len(self._lab_items)
