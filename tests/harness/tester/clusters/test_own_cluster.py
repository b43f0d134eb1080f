"""Servers of one's own classes: how they are built, called and checked, and what they may import."""

from __future__ import annotations

import importlib
import re
import shutil
import sys
import textwrap
from fractions import Fraction

import pytest

from labrpc.errors import CodeFault, NoEffect, UsageError
from labrpc.wire.codec import decode_record, encode
from tester.clusters.options import forget_compiled_code
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own.project_messages import ProjectMessages
from tester.clusters.own_cluster import OwnCluster, Undecided
from tester.clusters.run import Options, Run
from tester.judge.linearizability import LINEARIZABLE, NotLinearizable
from tester.porcupine.evidence.explain import explanation_in_seconds
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_text import report_text
from tester.report.drawings.page_data import data_of
from tester.report.saved.folder import write_run
from tests.harness.docs.documents import DOCS, ROOT, run
from tests.harness.report_reading import fact
from tests.harness.tester.report.story.made_up_runs import told
from tests.harness.verdicts import assert_breaks

NODES = """
import json, logging, sqlite3, threading, time
from dataclasses import dataclass
from typing import Any

import shop_stock
from labrpc import NoEffect, message, rpc

@message
@dataclass
class Lease:
    term: int

class Node:
    def __init__(self, name, me, peers, disk, first=Lease(0)):
        self.place, self.peers, self.disk, self.first = (name, me, len(peers)), peers, disk, first
        shop_stock.built += 1

    @rpc
    def request_vote(self, args: Any) -> Any:
        self.disk.save(args)
        return self.place[0]

    @rpc
    def kept(self, args: None) -> Any:
        return self.disk.load(self.first)

    def tell(self, peer, value):
        return self.peers[peer].call("Node.request_vote", value)

    def where(self):
        return (*self.place, shop_stock.built)

    def query(self, database):
        logging.warning("opens %s", database)
        return json.dumps(sqlite3.connect(database).execute("select 6 * 7").fetchone())

    def call_in(self, module, function):
        return getattr(__import__(module), function)()

class Client:
    def __init__(self, servers):
        self.servers = servers

    def write(self, value):
        if self.servers[0].call("Node.request_vote", value, timeout=0.5) is None:
            raise TimeoutError

    def read(self, server):
        return self.servers[server].call("Node.kept", None)

    def refused(self, seconds):
        time.sleep(seconds)
        raise NoEffect("no leader")

    def append(self, value):
        raise TimeoutError

class Forgetful(dict):
    put = dict.__setitem__  # each client answers from its own memory; built-in methods take no time

    def __init__(self): ...

    def refused(self):
        raise NoEffect("no leader")

class Slow:
    mu = threading.Lock()

    def hold(self):
        with self.mu:
            time.sleep(3)

class Needy:
    def __init__(self, port): ...
"""


class Register:
    value = 0

    def write(self, value):
        self.value = value

    def read(self, server):
        return self.value


class Table(dict):
    put = dict.__setitem__


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """A package in a project, with a module beside it, and a library outside the project."""
    root = tmp_path_factory.mktemp("own")
    files = {
        "project/shop/__init__.py": "",
        "project/shop/nodes.py": NODES,
        "project/shop_stock.py": "built = 0",
        "library/shop_clock.py": "import time\ndef now(): return time.monotonic()\ndef name(): return __name__",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    with pytest.MonkeyPatch.context() as patch:
        for folder in ("project", "library"):
            patch.syspath_prepend(root / folder)
        module = importlib.import_module("shop.nodes")
        module.root = root / "project"
        yield module
    for name in ("shop", "shop.nodes", "shop_stock", "shop_clock"):
        sys.modules.pop(name, None)


@pytest.fixture
def build(shop):
    runs = []

    def build(*args, world=None, packages=(), imports=(), **options):
        runs.append(Run(1, Options(**(world or {}))))
        return OwnCluster(runs[-1], *args, settings=ProjectSettings(shop.root, packages, imports), **options)

    yield build
    for each in runs:
        each.discard()


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["virtual", "real"])
def test_groups_disks_and_libraries_work_in_every_world(shop, build, clock, world):
    options = {"world": {"clock": clock, "servers": world}, "imports": ("shop_clock",)}
    cluster = build(shop.Node, 2, groups=2, arguments={"first": shop.Lease(3)}, **options)
    assert cluster.server("2.0").tell(1, shop.Lease(4)) == "2.1"
    cluster.crash("2.1")
    assert cluster.server("2.1").where() is None
    cluster.start("2.1")
    assert cluster.server("2.1").where() == ("2.1", 1, 2, 1)
    assert [cluster.server(name).kept(None) for name in cluster.group(2)] == [shop.Lease(3), shop.Lease(4)]
    assert cluster.server(0).query(":memory:") == "[42]"
    assert cluster.server(0).call_in("shop_clock", "name") == "shop_clock"


@pytest.mark.slow
@pytest.mark.parametrize("packages", [(), ("shop_clock",)], ids=["library", "under test"])
def test_a_package_has_the_hosts_clock(shop, build, packages):
    cluster = build(shop.Node, packages=packages)
    before = cluster.server(0).call_in("shop_clock", "now")
    cluster.sleep(100)
    assert cluster.server(0).call_in("shop_clock", "now") - before == pytest.approx(100, abs=0.1)


def test_a_long_wait_for_a_lock_is_only_a_warning(shop, build):
    cluster = build(shop.Slow)
    for task in [cluster.spawn(cluster.server(0).hold) for _ in range(2)]:
        task.join()
    assert any("has waited 2 s for" in warning for warning in cluster.run.warnings)


@pytest.mark.weekly
def test_each_case_of_a_test_is_kept_and_replayed_apart(tmp_path):
    source = """
        import pytest

        class Node: ...

        @pytest.mark.parametrize("case", ["a b", "c"])
        def test_case(own_cluster, case):
            own_cluster(Node).sleep(1)
            assert not case, f"it is {case}"
    """
    (tmp_path / "test_case.py").write_text(textwrap.dedent(source))
    printed, _ = run(ROOT, "pytest --seed 1 --runs 2", folder=tmp_path)
    assert len(list(tmp_path.glob(".raftlab/failures/*/failure.json"))) == 4
    replay = fact(printed, "replay")
    assert "it is a b" in run(ROOT, replay, folder=tmp_path)[0]


STATUS = """
import dataclasses, labrpc

@labrpc.message
@dataclasses.dataclass
class Status:
    {field}: int

@dataclasses.dataclass
class Unmarked:
    n: int

class Node:
    def echo(self, status):
        return status, Unmarked(1)

def test_status(own_cluster, lab_run):
    assert own_cluster(Node).server(0).echo(Status(3)) == (Status(3), Unmarked(1))
    print("hash of {field}:", lab_run.journal_hash)
"""


@pytest.mark.weekly
def test_a_run_does_not_depend_on_the_classes_of_other_test_files(tmp_path):
    for field in "ab":
        (tmp_path / f"test_{field}.py").write_text(STATUS.format(field=field))
    together, alone = (run(ROOT, f"pytest --seed 1 -n0 -s {files}", folder=tmp_path) for files in ("", "test_b.py"))
    assert (together[1], alone[1]) == (0, 0), together[0]
    assert re.search(r"hash of b: \w+", alone[0])[0] in together[0]


@pytest.mark.parametrize("is_sandboxed", [False, True])
def test_values_of_sandboxed_hosts_get_marked_classes_only(shop, build, is_sandboxed):
    messages = ProjectMessages(build(shop.Node).run.options.bundle(), is_sandboxed=is_sandboxed)
    lease, fraction = (messages.for_test(decode_record(encode(each))) for each in (shop.Lease(1), Fraction(1, 2)))
    assert lease == shop.Lease(1)
    assert isinstance(fraction, Fraction) is not is_sandboxed


@pytest.mark.slow
def test_a_module_that_is_imported_after_a_change_is_under_test(shop, build):
    (shop.root / "shop" / "late.py").write_text("class Late: ...")
    build("shop.late:Late")
    (shop.root / "shop_extra.py").write_text("answer = 42")
    (shop.root / "shop" / "late.py").write_text(
        "import shop_extra\nclass Late:\n def ask(self): return shop_extra.answer"
    )
    importlib.invalidate_caches()
    try:
        forget_compiled_code()
        assert build("shop.late:Late").server(0).ask() == 42
    finally:
        (shop.root / "shop" / "late.py").unlink()
        forget_compiled_code()


@pytest.mark.slow
def test_faults_take_a_named_servers_number_too(shop, build):
    cluster = build({"coordinator": shop.Node, "backup": shop.Node})
    cluster.network.disconnect(1)
    assert cluster.server("coordinator").tell(1, 5) is None
    with pytest.raises(UsageError, match="there is no server 'bakup'; there are 'coordinator', 'backup'"):
        cluster.network.connect("bakup")


@pytest.mark.parametrize(("lost", "read"), [(("c0", 0), 0), ((0, "c0"), 1)], ids=["request", "reply"])
def test_an_operation_that_timed_out_may_have_taken_effect_or_not(shop, build, lost, read):
    cluster = build(shop.Node, arguments={"first": 0})
    client = cluster.client(shop.Client)
    cluster.network.cut(*lost)
    with pytest.raises(TimeoutError):
        client.write(1)
    cluster.network.heal()
    assert client.read(0) == read
    cluster.assert_linearizable(Register)


def test_an_operation_without_effect_is_left_out_while_a_later_one_is_under_way(shop, build):
    cluster = build(shop.Node, arguments={"first": 0})
    first, second = cluster.client(shop.Client), cluster.client(shop.Client)
    with pytest.raises(NoEffect, match="no leader"):
        first.refused(0)
    cluster.assert_linearizable(Register)
    cluster.network.lag(0, 0.3)
    read = cluster.spawn(lambda: (cluster.sleep(0.1), second.read(0)))
    with pytest.raises(NoEffect):
        first.refused(0.2)
    read.join()
    assert [(each.input.method, each.output.result) for each in cluster.history] == [("read", 0)]
    cluster.assert_linearizable(Register)


@pytest.mark.slow
def test_a_check_that_runs_out_of_time_accuses_nobody(shop, build):
    class Appends:
        values = ()

        def append(self, value):
            self.values += (value,)

        def read(self, server):
            return self.values

    cluster = build(shop.Node, arguments={"first": 0})
    client = cluster.client(shop.Client)
    for value in range(12):
        with pytest.raises(TimeoutError):
            client.append(value)
    client.read(0)
    with pytest.raises(Undecided, match=r"12 of the 13 .*NoEffect.*timeout=") as raised:
        cluster.assert_linearizable(Appends, timeout=0.05)
    assert not isinstance(raised.value, AssertionError)
    assert cluster.operations() is None, "the report would check it again"
    with pytest.raises(UsageError, match="not positive"):
        cluster.assert_linearizable(Appends, timeout=0)


@pytest.mark.parametrize("reader", [0, 1], ids=["the writer", "another client"])
def test_a_read_right_after_a_write_must_see_it(shop, build, reader):
    cluster = build(shop.Node, 2, arguments={"first": 0})
    clients = [cluster.client(shop.Client) for _ in range(2)]
    clients[0].write(7)
    assert clients[reader].read(1) == 0
    with pytest.raises(NotLinearizable):
        cluster.assert_linearizable(Register)


@pytest.mark.parametrize("start", [0, 100])
def test_operations_that_take_no_time_keep_their_order(shop, build, start):
    cluster = build(shop.Node, arguments={"first": 0})
    writer, reader = cluster.client(shop.Forgetful), cluster.client(shop.Forgetful)
    cluster.sleep(start)
    assert (reader.get("k"), writer.put("k", 7), writer.get("k")) == (None, None, 7)
    cluster.assert_linearizable(Table)
    with pytest.raises(NoEffect):
        reader.refused()
    assert (reader.get("k"), reader.put("k", 7), reader.get("k")) == (None, None, 7)

    with pytest.raises(NotLinearizable) as raised:
        cluster.assert_linearizable(Table)

    evidence = Evidence(cluster.run, raised.value, "test")
    stale = evidence.trace.calls[4]
    assert len({(call.start, call.end) for call in evidence.trace.calls}) == 1
    assert (evidence.verdict.blamed_event, evidence.verdict.facts["called_ns"]) == (stale.end_order, stale.start)
    model, info = Report.of(evidence).history
    page = data_of(evidence.trace, operations_verdict=(model, info))
    assert page["named"][0] == 4
    assert f"called at {start}" in evidence.verdict.text
    assert f"called at {start}" in explanation_in_seconds(info)


def test_operations_that_overlap_within_one_instant_are_concurrent(shop, build):
    cluster = build(shop.Node, arguments={"first": 0})
    writer, reader = cluster.client(shop.Forgetful), cluster.client(shop.Forgetful)
    cluster.sleep(1)
    tasks = cluster.spawn(writer.put, "k", 7), cluster.spawn(reader.get, "k")
    assert [task.join() for task in tasks] == [None, None]
    write, read = Evidence(cluster.run, AssertionError(), "test").trace.calls
    assert write.start == read.end
    assert write.order < read.order < write.end_order < read.end_order
    cluster.assert_linearizable(Table)


@pytest.mark.slow
def test_a_failure_is_told_without_a_word_of_raft(shop, build, tmp_path, open_in_browser):
    cluster = build(shop.Node, 2, arguments={"first": 0})
    client = cluster.client(shop.Client)
    client.write(shop.Lease(7))
    cluster.sleep(0.1)
    client.read(1)
    with pytest.raises(NotLinearizable) as raised:
        cluster.assert_linearizable(Register)
    evidence = Evidence(cluster.run, raised.value, "test")
    write, read = evidence.trace.calls
    events = read.order, read.end_order, write.order, write.end_order
    assert_breaks(evidence.verdict, LINEARIZABLE, "c0", events=events, called_ns=read.start, returned_ns=read.end)
    write_run(tmp_path, evidence, Report.of(evidence))
    report = report_text(Report.of(evidence), place="")
    assert {"c0>0 request_vote(Lease(term=7))", "0>c0 '0'"} <= set(told(Report.of(evidence).story))
    shown = report + open_in_browser(tmp_path / "timeline.html").locator("html[data-ready] body").inner_text()
    assert [word for word in ("follower", "leader", "votes", "commit", "term 7") if word in shown] == []
    assert (tmp_path / "history.html").exists()


@pytest.mark.parametrize(
    ("misuse", "text"),
    [
        (lambda shop, build: build(shop.Needy).sleep(1), r"Needy takes port, .* pass it with arguments="),
        (lambda shop, build: build(shop.Node, arguments={"frist": 1}), "'frist', which is not a parameter of Node"),
        (lambda shop, build: build(shop.Needy(1)), "pass the class itself"),
        (lambda shop, build: build([shop.Node], 2), "classes for 1 servers, not for 2"),
        (lambda shop, build: build({"c1": shop.Node}), "'c1' is not a valid name for a server"),
        (lambda shop, build: build(shop.Node).server(0).were(), "Node has no method were; it has .*where"),
        (lambda shop, build: build(shop.Node).server(0).call_in("nowhere", "now"), "No module named 'nowhere'"),
        (lambda shop, build: build(shop.Node, imports=("time",)), "servers always get a simulated time"),
        (lambda shop, build: build(shop.Node, imports=("nowhere",)), "'nowhere', which is not installed"),
        (lambda shop, build: build(shop.Node).client(Register), r"clients=\[Register\]"),
        (lambda shop, build: build(shop.Node).assert_linearizable(Register), "the history is empty"),
        (lambda shop, build: build(shop.Node).crash(0, before_effect=2.5), "must be a whole number"),
        (lambda shop, build: build(shop.Node).random.chance(0.5), "write 500"),
        (lambda shop, build: build({"server1": shop.Node}), "put a _ before its number"),
        (lambda shop, build: build(shop.Node).server(0).ask(3), "Node has no method ask"),
        (lambda shop, build: build(shop.Node).network.duplicate(0.1), "write 100"),
        (lambda shop, build: setattr(build(shop.Node).network, "unreliable", True), "did you mean reliable"),
    ],
)
def test_misuse_is_named(shop, build, misuse, text):
    with pytest.raises((UsageError, CodeFault), match=text):
        misuse(shop, build)


@pytest.mark.slow
def test_settings_are_read_and_a_class_may_stand_in_its_test_file(tmp_path):
    (tmp_path / "pytest.ini").write_text("[pytest]\naddopts = --strict-config\nraftlab_imports = msgspec, pathlib\n")
    (tmp_path / "test_other.py").write_text("def test_other(): pass\n")
    source = """
        import msgspec, pathlib, pytest

        class Node:
            def text(self):
                return msgspec.json.encode(pathlib.PurePath("a/b").name)

        def test_node(own_cluster):
            assert own_cluster(Node).server(0).text() == b'"b"'
    """
    (tmp_path / "test_node.py").write_text(textwrap.dedent(source))
    for file in ("test_node.py", "test_other.py"):
        printed, code = run(ROOT, f"pytest {file}", folder=tmp_path)
        assert (code, "raftlab: --seed" in printed) == (0, file == "test_node.py"), printed


@pytest.mark.weekly
def test_one_server_of_a_project_is_replayed_alone_in_the_debugger(tmp_path):
    folder = shutil.copytree(DOCS / "examples" / "own_servers", tmp_path / "project")
    replay = "tester replay test_tickets --seed 2 --server 0 --break line=tickets.py:17"
    printed, _ = run(ROOT, f"printf 'p last + 4710\\nq\\n' | {replay}", folder=folder)
    assert "4711" in printed
