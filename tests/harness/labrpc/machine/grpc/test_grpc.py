"""gRPC between hosts: what faults do to calls, and what the simulator refuses or warns of."""

import contextlib
import importlib.util
import shutil
from itertools import pairwise
from pathlib import Path

import pytest

from labrpc.errors import CodeFault
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run
from tester.trace.journal_reader import read


def notes_of(cluster):
    return [note.text for note in read(cluster.journal).notes if note.topic == "gRPC"]


@pytest.mark.slow
def test_each_call_arrives_once_and_in_order_on_an_unreliable_network(shop):
    cluster, customer = shop()
    cluster.network.reliable = False
    cluster.network.duplicate(300)
    counts = list(range(1, 31))

    prices = [customer.attempt(count) for count in counts]

    assert prices == [count * 3 + 100 // count for count in counts]
    assert cluster.server(0).counts() == counts
    assert any(message.is_retransmitted for message in read(cluster.journal).messages.values())


@pytest.mark.slow
@pytest.mark.parametrize("servers", ["threads", "processes"])
def test_a_seed_gives_the_same_run(shop, servers):
    def digest(seed):
        cluster, customer = shop(seed=seed, servers=servers)
        cluster.network.reliable = False
        assert customer.watch(5) == [0, 1, 2, 3, 4]
        return cluster.journal.digest()

    assert digest(1) == digest(1) != digest(2)


@pytest.mark.slow
def test_a_call_misses_its_deadline_in_a_partition_and_the_channel_recovers(shop):
    cluster, customer = shop()
    customer.attempt(1)
    cluster.network.cut(0, customer.name)
    began = cluster.now

    assert customer.attempt(2, 0.5) == "DEADLINE_EXCEEDED"
    assert cluster.now - began == pytest.approx(0.5, abs=0.05)
    cluster.network.heal()
    assert customer.attempt(4) == 37
    assert notes_of(cluster) == [
        "Buy(count=2, items=[], gifts={}) to 0:5000 fails with DEADLINE_EXCEEDED: Deadline Exceeded"
    ]


@pytest.mark.slow
def test_an_attempt_to_connect_ends_after_20_seconds(shop):
    cluster, customer = shop()
    cluster.network.disconnect(0)
    began = cluster.now

    assert customer.attempt(1) == "UNAVAILABLE"
    assert cluster.now - began == pytest.approx(20, abs=0.1)


def test_a_crash_ends_the_open_calls(shop):
    cluster, customer = shop()
    call = cluster.spawn(customer.attempt, 5000)
    cluster.sleep(1)
    assert cluster.server(0).counts() == [5000]
    assert not call.done

    cluster.crash(0)

    assert call.join() == "UNAVAILABLE"


@pytest.mark.slow
def test_the_pauses_between_attempts_to_connect_grow_and_outlast_the_outage(shop):
    cluster, customer = shop()
    cluster.crash(0)
    assert customer.attempt(1) == "UNAVAILABLE"
    cluster.sleep(30)
    times = [sent.sent / 1e9 for sent in read(cluster.journal).messages.values() if sent.method == "Socket.connect"]
    cluster.start(0)
    cluster.sleep(0.1)

    pauses = [later - earlier for earlier, later in pairwise(times)]
    assert pauses[:5] == [pytest.approx(1.6**number, rel=0.22) for number in range(5)]
    assert customer.attempt(1) == "UNAVAILABLE"
    assert "has not reconnected" in notes_of(cluster)[-1]
    cluster.sleep(30)
    assert customer.attempt(1) == 103


@pytest.mark.slow
def test_a_loop_that_retries_at_once_is_no_spin_and_leaves_few_notes(shop):
    cluster, customer = shop()
    cluster.crash(0)
    task = cluster.spawn(customer.insist)
    cluster.sleep(0.5)

    cluster.start(0)

    task.join()
    assert 1 <= len(notes_of(cluster)) <= 4


@pytest.mark.slow
def test_targets_are_read_as_grpc_reads_them(shop):
    _, customer = shop()
    good = ["dns:///0:5000", "dns:0:5000", "ipv4:10.0.0.1:5000", "localhost:5000", "[::]:5000", "0.0.0.0:5000"]
    bad = ["0", "0:port", "0:70000", "nobody:5000", "192.0.2.1:5000", "localhost:1", ""]

    outcomes = {target: customer.attempt(1, 1, "Buy", target or ":") for target in good + bad}

    assert outcomes == dict.fromkeys(good, 103) | dict.fromkeys(bad, "UNAVAILABLE")


@pytest.mark.slow
def test_a_server_closes_a_connection_that_speaks_another_protocol(shop):
    _, customer = shop()

    assert customer.speak_http() == b""

    assert customer.attempt(1) == 103


REFUSED = {
    "TLS": "grpc.secure_channel('0:5000', grpc.ssl_channel_credentials())",
    "TLS or other": "grpc.ssl_server_credentials([(b'key', b'chain')])",
    "other credentials": "grpc.local_channel_credentials()",
    "grpc.service_config": "grpc.insecure_channel('0:5000', [('grpc.service_config', '{}')])",
    "unix:/tmp/s": "grpc.insecure_channel('unix:/tmp/s')",
    "xDS": "grpc.server(None, xds=True)",
    "grpc.protos_and_services": "grpc.protos_and_services('other.proto')",
    "a_later_function": "grpc._cython.cygrpc.a_later_function()",
}


@pytest.mark.slow
@pytest.mark.parametrize("name", REFUSED)
def test_what_is_not_simulated_is_refused_by_name(shop, name):
    _, customer = shop()

    with pytest.raises(CodeFault, match=rf"{name}.* is not simulated: .* at shops\.py:\d+"):
        customer.evaluate(REFUSED[name])


@pytest.mark.slow
@pytest.mark.parametrize(("server", "method", "args"), [("Shop", "watch_with_aio", ()), ("AioShop", "watch", (1,))])
def test_a_stream_of_aio_is_refused_at_either_end(shop, server, method, args):
    _, customer = shop(server)

    with pytest.raises(CodeFault, match=r"stream /shop\.Shop/Watch of grpc\.aio is not simulated"):
        customer.call(method, *args)


@pytest.mark.slow
def test_only_options_that_are_ignored_give_a_warning(shop):
    cluster, customer = shop()
    customer.evaluate("grpc.insecure_channel('0:1', [('grpc.max_send_message_length', 9)], grpc.Compression.Gzip)")
    assert cluster.run.warnings == []

    customer.evaluate(
        "grpc.insecure_channel('0:1', [('grpc.keepalive_time_ms', 9), ('grpc.client_idle_timeout_ms', 9)])"
    )

    [warning] = cluster.run.warnings
    assert "grpc.keepalive_time_ms, grpc.client_idle_timeout_ms at shops.py:" in warning


@pytest.mark.slow
@pytest.mark.parametrize(("server", "line"), [("Shop", 27), ("AioShop", 54)])
def test_an_exception_in_a_handler_gives_one_warning_with_its_line(shop, server, line):
    cluster, customer = shop(server)
    assert customer.attempt(1) == 103
    assert cluster.run.warnings == []

    assert [customer.attempt(0), customer.attempt(0)] == ["UNKNOWN"] * 2

    [warning] = cluster.run.warnings
    assert "ZeroDivisionError" in warning
    assert warning.endswith(f"at shops.py:{line}")


@pytest.mark.slow
@pytest.mark.parametrize("server", ["SilentShop", "SilentAioShop"])
def test_a_handler_that_returns_none_is_named_with_its_line(shop, shop_project, server):
    cluster, customer = shop(server)
    assert customer.attempt(1) in ("INTERNAL", "UNKNOWN")

    [warning] = cluster.run.warnings
    assert "/shop.Shop/Buy fails because its handler returned None" in warning
    line = int(warning.partition(f"{server}.Buy at shops.py:")[2])
    assert "def Buy(" in (shop_project / "shops.py").read_text().splitlines()[line - 1]


@pytest.mark.slow
def test_a_handler_that_returns_none_instead_of_a_stream_is_named(shop):
    cluster, customer = shop("SilentShop")
    customer.evaluate("grpc.insecure_channel('0:5000').unary_stream('/shop.Shop/Watch')(b'').code().name")
    assert "SilentShop.Watch at shops.py:" in cluster.run.warnings[0]


@pytest.mark.slow
def test_an_aio_call_outlives_its_channel(shop):
    """This is not among the compared cases, because some versions of native grpcio hang in it."""
    assert shop()[1].buy_on_a_dropped_channel() == 103


@pytest.mark.slow
def test_protos_and_services_returns_the_generated_modules(shop):
    assert shop()[1].value_of("grpc.protos_and_services('shop.proto') == (shop_pb2, shop_pb2_grpc)")


@pytest.mark.slow
def test_one_server_binds_a_port_for_ipv4_and_ipv6(shop):
    addresses = "127.0.0.1:7", "[::1]: 7", "0.0.0.0:7\n", "[::0]:7"
    assert shop()[1].value_of(f"list(map(grpc.server(None).add_insecure_port, {addresses}))") == [7] * 4


@pytest.mark.slow
def test_an_abort_gives_no_warning_but_a_method_without_a_handler_does(shop):
    cluster, customer = shop()
    assert customer.attempt(-1) == "INVALID_ARGUMENT"
    assert cluster.run.warnings == []

    assert customer.attempt(1, None, "Forgotten") == "UNIMPLEMENTED"

    [warning] = cluster.run.warnings
    assert "NotImplementedError" in warning
    assert "_pb2" not in warning


def test_a_solution_of_the_lab_cannot_import_grpc(lab):
    with pytest.raises(CodeFault, match="may not import grpc"):
        lab("import grpc\n\nclass Server:\n    codes = grpc.StatusCode\n").sleep(1)


@pytest.mark.slow
def test_the_real_clock_is_refused(shop):
    with pytest.raises(CodeFault, match="grpc on the real clock is not simulated"):
        shop(clock="real")[0].server(0).counts()


@pytest.fixture
def with_changed_grpcio(tmp_path, monkeypatch):
    """Runs a script on a host that finds a copy of grpcio with a changed file, and returns what the script prints."""
    installed = Path(importlib.util.find_spec("grpc").origin).parent
    copy = tmp_path / "site-packages" / "grpc"
    shutil.copytree(installed, copy, ignore=shutil.ignore_patterns("*.so", "*.pyd", "__pycache__"))
    (copy / "_cython" / "cygrpc.so").touch()
    importlib.import_module("grpc")  # a refused version shares its constants with the test's own copy
    monkeypatch.syspath_prepend(copy.parent)

    def run(file, old, new, script):
        text = (copy / file).read_text("utf-8")
        assert old in text
        (copy / file).write_text(text.replace(old, new), "utf-8")
        (tmp_path / "main.py").write_text(f"import grpc\n{script}\n")
        with contextlib.closing(Run(1, Options())) as simulation:
            cluster = OwnCluster(simulation, Script("main.py"), settings=ProjectSettings(tmp_path))
            cluster.sleep(1)
            return cluster.output(0)

    return run


@pytest.mark.weekly
def test_a_new_version_of_grpcio_is_accepted(with_changed_grpcio):
    script = "grpc.insecure_channel('0:1'); print(grpc.__version__[:2])"

    assert with_changed_grpcio("_grpcio_metadata.py", "1.", "9.", script) == ["9."]


@pytest.mark.slow
def test_a_grpcio_that_lacks_a_name_is_refused_when_it_is_used(with_changed_grpcio):
    script = "code = grpc.StatusCode.OK\ngrpc.insecure_channel('0:1')"

    with pytest.raises(CodeFault, match=r"needs the name segregated_call in grpc/_channel\.py.* at main\.py:3"):
        with_changed_grpcio("_channel.py", "segregated_call", "separate_call", script)
