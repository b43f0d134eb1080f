"""A scenario runs a later part only if the source code shows that this part is written."""

import pytest

from tester.commands.scenario.written_part import latest_written

RAFT = """
class Raft:
    def snapshot(self, index, snapshot): {}
    def install_snapshot(self, args): {}
"""
RAFT_2D = RAFT.format("self.log.compact(index)", "self.log.compact(args.last_included_index)")
RSM = """
class StateMachine(Protocol):
    def do_op(self, req): ...
    def snapshot(self): ...
    def restore(self, data): ...
"""
STORE_4A = """
class Store:
    def do_op(self, req):
        if isinstance(req, GetArgs): return self.get(req)
        raise TypeError(req)
"""
SNAPSHOTS = """
    def snapshot(self): {}
    def restore(self, data): {}
"""
STORE_4B = STORE_4A + SNAPSHOTS.format("return encode(self.data)", "self.data = decode(data)")
WRAPPER = STORE_4A + SNAPSHOTS.format("return self.store.snapshot()", "self.store.restore(data)")
STUB = "\n        raise NotImplementedError('{}: write this')"


def part_of(raft: str, store: str, *, needs_snapshots: bool = False) -> str:
    files = {"raft/raft.py": raft, "kvraft/rsm.py": RSM, "kvraft/replicated_server.py": store}
    return latest_written(files, needs_snapshots=needs_snapshots)


@pytest.mark.parametrize(
    ("raft", "part"),
    [
        pytest.param(RAFT.format(STUB.format("2D"), STUB.format("2D")), "2B", id="stubs"),
        pytest.param("class Raft: ...", "2B", id="deleted stubs"),
        pytest.param(RAFT.format("pass", "return Reply(args.term)"), "2B", id="placeholders"),
        pytest.param(RAFT.format("self.log.compact(index)", "pass"), "2B", id="one of two methods"),
        pytest.param(RAFT_2D, "2D", id="written"),
        pytest.param(RAFT_2D.replace("def install", "async def install"), "2D", id="with asyncio"),
        pytest.param(f"\N{BYTE ORDER MARK}{RAFT_2D}", "2D", id="saved by Notepad"),
    ],
)
def test_a_raft_gets_snapshots_once_it_has_both_methods(raft, part):
    assert part_of(raft, "class ReplicatedKVServer: pass") == part


@pytest.mark.parametrize(
    ("store", "part"),
    [
        pytest.param(f"{STORE_4B}    def kill(self):{STUB.format('4A')}", "2D", id="a stub of 4A"),
        pytest.param(STORE_4A, "4A", id="no methods"),
        pytest.param(STORE_4A + SNAPSHOTS.format("return b''", "pass"), "4A", id="placeholders"),
        pytest.param(STORE_4A + SNAPSHOTS.format("raise Later(self)", "raise Later(data)"), "4A", id="own stubs"),
        pytest.param(STORE_4A + SNAPSHOTS.format("return encode(self.data)", "pass"), "4A", id="step 1 of 4B"),
        pytest.param(STORE_4A + WRAPPER, "4A", id="only a wrapper has them"),
        pytest.param(f"{STORE_4B}(", "4A", id="syntax error"),
        pytest.param(STORE_4B, "4B", id="written"),
        pytest.param(STORE_4B + WRAPPER, "4B", id="written and wrapped"),
    ],
)
def test_a_store_gets_snapshots_once_it_saves_and_restores_its_state(store, part):
    assert part_of(RAFT_2D, store) == part


def test_a_store_gets_no_snapshots_from_a_raft_without_them():
    assert part_of("class Raft: ...", STORE_4B) == "4A"


@pytest.mark.parametrize(("store", "part"), [(STORE_4A, "2D"), (STORE_4B, "4B")], ids=["4A", "4B"])
def test_a_scenario_about_snapshots_runs_the_latest_part_that_has_them(store, part):
    assert part_of(RAFT_2D, store, needs_snapshots=True) == part
