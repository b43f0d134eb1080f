"""The store's views, snapshots and watches, against copies of a plain dictionary."""

import asyncio
import gc
import random
import sys

import pytest

from kvraft.rpc import PutArgs
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.node import table
from kvraft.service.node.budget import Account, Budget
from kvraft.service.node.service_store import ServiceStore, parts_of, piece_of
from kvraft.service.node.table import SLICE_BYTES, RangeView, Table, View
from kvraft.service.node.watches import Watch, send_backup


def filled(entries):
    store = ServiceStore()
    for key, value in entries:
        store.put(PutArgs(key, value, 0))
    return store


def pieces(store):
    head, view = store.begin_snapshot()
    yield head
    while view.is_open:
        yield piece_of(view.take(view.peek()[0]))


async def turns():
    for _ in range(30):
        await asyncio.sleep(0)


def watching(store, key):
    """Begins a prefix watch. Returns the list to which its events with a key are added."""

    async def write(event):
        events.extend(each for each in (event, *event.more) if each.key)

    events, request = [], pb.WatchRequest(key=key, prefix=True, takes_more=True)
    store.task = asyncio.create_task(Watch(store, request, Account(Budget(1 << 30), write, int), 10).run())
    return events


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_a_view_shows_what_a_copy_would(seed, monkeypatch):
    monkeypatch.setattr(table, "KEYS_A_SLICE", seed + 1)
    draw, real, model, views, ended = random.Random(seed), Table(), {}, {}, 0
    for step in range(1, 600):
        key = "".join(draw.choices("a\0b\U0010ffff", k=draw.randrange(5)))
        real[key] = model[key] = str(step), step
        if step % 21 == 0:
            views[View(real)] = list(model.items()), []
        elif step % 3 == 0:
            key, is_prefix = key[: draw.randrange(3)] + draw.choice(["", "b"]), draw.random() < 0.7
            shown = [each for each in sorted(model.items()) if each[0][: len(key) if is_prefix else None] == key]
            views[RangeView(real, None, key, is_prefix=is_prefix)] = shown, []
        for view in [view for view in views if draw.random() < 0.5]:
            views[view][1].extend(view.take(view.peek()[0]).items())
            if view.is_complete:
                expected, found = views.pop(view)
                assert found == expected
                ended += 1
    assert ended > 100
    assert real.views.keys() == views.keys()


@pytest.mark.slow
def test_a_snapshot_of_the_store_is_the_store():
    store, other = filled((f"key-{number}", "ä" * (number % 5)) for number in range(4001)), ServiceStore()
    data = b"".join(pieces(store))
    asyncio.run(other.load([data[start : start + 777] for start in range(0, len(data), 777)], 7))
    assert list(other.frozen().items()) == list(store.frozen().items())


def test_long_values_make_short_pieces_and_watchers_hear_of_the_snapshots_index():
    async def load():
        store = ServiceStore()
        heard = watching(store, "key-7")
        await turns()
        await store.load(found, 42)
        await turns()
        return heard

    found = list(pieces(filled((f"key-{number}", "x" * 300_000) for number in range(20))))
    assert max(map(len, found)) < SLICE_BYTES
    assert asyncio.run(load()) == [pb.WatchEvent(key="key-7", value="x" * 300_000, version=1, index=42, is_change=True)]


@pytest.mark.slow
def test_parts_may_come_twice_and_a_snapshot_between_them():
    keys = [(f"key {number:04}", "v", number + 1) for number in range(4500)]
    parts = [pb.RestoreRequest(attempt="a", number=number, part=part) for number, part in enumerate(parts_of(keys))]

    async def restore():
        before, store = ServiceStore(), ServiceStore()
        assert before.restore_part(parts[1]) == "another restore has begun"
        before.restore_part(parts[0])
        heard = watching(store, "")
        await store.load(pieces(before), 1)
        assert [store.restore_part(parts[number]) for number in (1, 0, 1)] == [""] * 3
        await turns()
        assert not heard
        assert [store.restore_part(parts[number]) for number in (2, 2, 0)] == [""] * 3
        await turns()
        assert [(each.key, each.value, each.version) for each in heard] == keys
        assert len(store) == len(keys)

    asyncio.run(restore())


@pytest.mark.slow
def test_no_turn_of_the_event_loop_grows_with_the_store(monkeypatch):
    """The work of a turn is counted in calls and in blocks of memory, which a busy machine does not change."""
    monkeypatch.setattr(table, "KEYS_A_SLICE", 50)

    async def work(store, snapshot):
        for _ in range(3):
            watching(store, "key")
        assert await send_backup(store, Account(Budget(1 << 30), lambda _: asyncio.sleep(0), int))
        await store.load(snapshot, 1)
        await turns()

    async def longest_turn(keys):
        store, calls, longest = filled((f"key {number}", "v") for number in range(keys)), [0], 0
        task = asyncio.create_task(work(store, list(pieces(store))))
        sys.setprofile(lambda *_: calls.append(calls.pop() + 1))
        try:
            while not task.done():
                calls[0], blocks = 0, sys.getallocatedblocks()
                await asyncio.sleep(0)
                longest = max(longest, calls[0] + abs(sys.getallocatedblocks() - blocks))
        finally:
            sys.setprofile(None)
        return task.result() or longest

    gc.disable()
    try:
        assert asyncio.run(longest_turn(5000)) < 1.5 * asyncio.run(longest_turn(500))
    finally:
        gc.enable()
