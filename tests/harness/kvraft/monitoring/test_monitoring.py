"""deploy/monitoring with a real Prometheus: a real cluster has the series that dashboards and alerts query."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import importlib.util
import json
import math
import re
import shutil
import signal
import socket
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterable, Iterator
from http import HTTPStatus
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
from prometheus_client import CollectorRegistry

from kvraft.rpc import Err
from kvraft.service import AsyncClient, Client, Refused, Unavailable
from kvraft.service.client_metrics import CLIENT_FAILURES, ClientMetrics
from kvraft.service.metrics_endpoint import MetricsEndpoint
from kvraft.service.process.cluster import reserved_for_metrics
from kvraft.service.scenarios.driver import Options, Run
from labrpc.errors import UsageError
from tester.load.plans import SCENARIOS
from tests.harness.kvraft.conftest import ROOT, Processes, kvraft, on_loop
from tests.harness.waiting import eventually

MONITORING = ROOT / "deploy" / "monitoring"
DASHBOARDS = MONITORING / "grafana" / "dashboards"
INTERVAL = 0.5
"""Seconds between scrapes."""

PATIENCE = 60.0
"""A process takes a second or two to start, and much longer on a busy machine."""

needs_prometheus = pytest.mark.skipif(
    shutil.which("prometheus") is None or shutil.which("promtool") is None,
    reason="no Prometheus on this machine (apt-get install prometheus)",
)


@functools.cache
def generator() -> Any:
    """The module deploy/monitoring/dashboards.py."""
    spec = importlib.util.spec_from_file_location("dashboards", MONITORING / "dashboards.py")
    assert spec is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def panels(name: str) -> list[dict[str, Any]]:
    """The panels of a dashboard, without its rows."""
    dashboard = json.loads((DASHBOARDS / f"{name}.json").read_text())
    return [panel for panel in dashboard["panels"] if panel["type"] != "row"]


# -------------------------------------------------------------- without Prometheus


@pytest.mark.parametrize("name", ["raft", "store"])
def test_the_dashboards_are_what_the_script_makes(name):
    made = generator().text_of(generator().dashboards()[name])
    assert (DASHBOARDS / f"{name}.json").read_text() == made, "make dashboards"


def test_states_are_told_apart_by_their_mappings():
    """With colours from thresholds, Grafana would merge all states into one bar."""
    shown = [panel["fieldConfig"]["defaults"] for panel in panels("raft") if panel["type"] == "state-timeline"]
    assert shown
    for defaults in shown:
        assert defaults["color"]["mode"] == "fixed"
        colours = [state["color"] for state in defaults["mappings"][0]["options"].values()]
        assert len(set(colours)) == len(colours) > 1


def test_there_are_no_other_dashboards():
    assert {path.stem for path in DASHBOARDS.iterdir()} == set(generator().dashboards())


@pytest.mark.parametrize("name", ["raft", "store"])
def test_panels_are_whole_and_do_not_overlap(name):
    taken: set[tuple[int, int]] = set()
    numbers: list[int] = []
    for panel in json.loads((DASHBOARDS / f"{name}.json").read_text())["panels"]:
        place = panel["gridPos"]
        cells = {
            (x, y)
            for x in range(place["x"], place["x"] + place["w"])
            for y in range(place["y"], place["y"] + place["h"])
        }
        assert not cells & taken, panel["title"]
        assert max(x for x, _ in cells) < 24
        taken |= cells
        numbers.append(panel["id"])
        if panel["type"] != "row":
            assert panel["description"].endswith("."), panel["title"]
            assert all(target["legendFormat"] for target in panel["targets"])
            assert len({target["refId"] for target in panel["targets"]}) == len(panel["targets"])
    assert len(set(numbers)) == len(numbers)


# -------------------------------------------------------------- with Prometheus


class Prometheus:
    """A Prometheus that scrapes `targets` (by job) with this project's rules."""

    def __init__(self, folder: Path, port: int, targets: dict[str, list[str]]) -> None:
        folder.mkdir()
        shutil.copy(MONITORING / "alerts.yml", folder)
        config = (MONITORING / "prometheus.yml").read_text()
        config = re.sub(r"(scrape|evaluation)_interval: \d+s", rf"\1_interval: {int(INTERVAL * 1000)}ms", config)
        for job, addresses in targets.items():
            pattern = rf"(job_name: {job}\n    static_configs:\n      - targets: )\[.*\]"
            config, count = re.subn(pattern, lambda match: match[1] + json.dumps(addresses), config)  # noqa: B023
            assert count == 1, job
        (folder / "prometheus.yml").write_text(config)
        subprocess.run(["promtool", "check", "config", folder / "prometheus.yml"], check=True, capture_output=True)
        self.address = f"http://127.0.0.1:{port}"
        self._log = (folder / "log").open("wb")
        self.process = subprocess.Popen(
            [
                *("prometheus", f"--config.file={folder / 'prometheus.yml'}", f"--storage.tsdb.path={folder / 'data'}"),
                *(f"--web.listen-address=127.0.0.1:{port}", "--log.level=warn"),
            ],
            stdout=self._log,
            stderr=self._log,
        )

    def get(self, path: str, **parameters: Any) -> Any:
        """Prometheus's answer at `path` of its API."""
        url = f"{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            if error.code == HTTPStatus.SERVICE_UNAVAILABLE:  # it listens already, but is still starting
                raise
            raise AssertionError(f"{parameters}: {error.read().decode()}") from None

    def values(self, query: str, began: float) -> list[float]:
        """The numbers that `query` has returned since `began`."""
        data = self.get("query_range", query=query, start=began, end=time.time(), step=INTERVAL)
        found = [float(value) for series in data["result"] for _, value in series["values"]]
        return [each for each in found if not math.isnan(each)]

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self._log.close()


@pytest.mark.slow
@needs_prometheus
def test_the_files_are_what_prometheus_takes():
    for what, path in (("config", "prometheus.yml"), ("rules", "alerts.yml")):
        done = subprocess.run(
            ["promtool", "check", what, MONITORING / path], capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
@needs_prometheus
def test_each_alert_fires_when_it_should_and_only_then(tmp_path):
    for path in (MONITORING / "alerts.yml", Path(__file__).with_name("alerts_test.yml")):
        shutil.copy(path, tmp_path)
    command = ["promtool", "test", "rules", "alerts_test.yml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    names = re.findall(r"- alert: (\w+)", (tmp_path / "alerts.yml").read_text())
    assert all((tmp_path / "alerts_test.yml").read_text().count(name) >= 2 for name in names), "one was forgotten"


def series_of(case: str, labels: str) -> list[dict[str, str]]:
    """The input series of a case in alerts_test.yml, as the targets with `labels` would have them."""
    text = Path(__file__).with_name("alerts_test.yml").read_text().split(f"- name: {case}\n")[1].split("- name:")[0]
    found = re.findall(r"""series: '(\w+)\{(.*)\}', values: "(.*)\"""", text)
    own = re.compile(r'(job|instance)="[^"]*",?')
    return [
        {"series": f'{name}{{{labels},instance="a:1",{own.sub("", rest)}}}', "values": values}
        for name, rest, values in found
    ]


@pytest.mark.slow
@needs_prometheus
@pytest.mark.parametrize(
    ("well", "ill"),
    [
        ('job="kvraft",cluster="a"', 'job="kvraft",cluster="b"'),
        ('job="kvraft"', 'job="trial"'),
        ('job="live",cluster="a"', 'job="trial",cluster="a"'),
    ],
)
def test_each_alert_names_the_one_of_two_clusters_that_is_ill(tmp_path, well, ill):
    names = re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text())
    learner = {"series": f'raft_member_is_learner{{{ill},leader="0",peer="1"}}', "values": "1x120"}
    gone = [
        {"series": f'up{{{ill},instance="a:1"}}', "values": "1x10 0x110"},
        {"series": f'raft_role{{{ill},instance="a:1",role="leader"}}', "values": "1x10 stale"},
    ]
    removed = [{**each, "values": "1x10 stale"} for each in gone]
    cases = [
        ([*series_of("all is wrong", ill), learner], names),
        (gone, ["KvraftNoLeader", "KvraftNodeDown"]),
        (removed, []),
        (series_of("a healthy cluster", ill), []),
    ]
    tests = [
        {
            "interval": "5s",
            "input_series": series_of("a healthy cluster", well) + series,
            "promql_expr_test": [
                {
                    "expr": 'count by (alertname, job, cluster) (ALERTS{alertstate="firing"})',
                    "eval_time": "9m",
                    "exp_samples": [{"labels": f'{{alertname="{name}",{ill}}}', "value": 1} for name in firing],
                }
            ],
        }
        for series, firing in cases
    ]
    rules = {"rule_files": [str(MONITORING / "alerts.yml")], "evaluation_interval": "15s", "tests": tests}
    (tmp_path / "two.yml").write_text(json.dumps(rules))
    done = subprocess.run(
        ["promtool", "test", "rules", tmp_path / "two.yml"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("name", ["raft", "store"])
def test_each_series_of_a_dashboard_is_of_the_chosen_cluster(name):
    for query in (target["expr"] for panel in panels(name) for target in panel["targets"]):
        selectors = re.findall(r"\b[a-z]+_\w+\b(?!\()(\{[^}]*\})?", query)
        assert selectors, query
        assert all("job=" in selector and 'cluster="$cluster"' in selector for selector in selectors), query


def assert_query_gives(folder: Path, query: str, values_by_series: dict[str, str], result_by_second: dict) -> None:
    """Evaluates `query` on series with one sample per second. A result of None means that the query finds nothing."""
    checks = [
        {"expr": query, "eval_time": f"{second}s", "exp_samples": [] if result is None else [{"value": result}]}
        for second, result in result_by_second.items()
    ]
    series = [{"series": name, "values": values} for name, values in values_by_series.items()]
    test = {"interval": "1s", "input_series": series, "promql_expr_test": checks}
    (folder / "query.yml").write_text(json.dumps({"evaluation_interval": "1s", "tests": [test]}))
    command = ["promtool", "test", "rules", "query.yml"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
@needs_prometheus
@pytest.mark.parametrize(
    ("victories", "step", "marked_seconds"),
    [
        ("1x4 2x15", 1, [5]),
        ("1x4 stale _ 0 0 1x11", 1, [9]),
        ("1x4 stale _ 2x13", 1, [7]),
        ("1x11 0 0 1x6", 10, [20]),
        ("_ _ 3x18", 1, []),
    ],
    ids=["an election", "after a restart", "after failed scrapes", "with a restart in one step", "the first scrape"],
)
def test_an_election_is_marked_at_exactly_one_step(tmp_path, victories, step, marked_seconds):
    (elections,) = json.loads((DASHBOARDS / "raft.json").read_text())["annotations"]["list"]
    marks = as_grafana_asks(elections["expr"].replace("$__interval", f"{step}s"), [])
    series = {
        'raft_leader_elected_total{job="kvraft"}': victories,
        'raft_leader_elected_total{job="kvraft",cluster="other"}': "0+1x20",
    }
    counts = {second: 1 if second in marked_seconds else None for second in range(0, 21, step)}

    assert_query_gives(tmp_path, f"count({marks})", series, counts)


@pytest.mark.slow
@needs_prometheus
def test_the_store_shows_the_time_without_a_leader(tmp_path):
    panel = next(panel for panel in panels("store") if panel["title"] == "Time with a leader")
    series = {
        'raft_role{job="kvraft",node="0",role="leader"}': "_ 1x19 stale",
        'raft_role{job="kvraft",node="1",role="leader"}': "_ 0x29 1x9 stale",
        'up{job="kvraft"}': "_ 1x39 0x19",
        'up{job="kvraft",cluster="other"}': "1x60",
    }
    percentage = f"round(100 * {as_grafana_asks(panel['targets'][0]['expr'], [])})"

    assert_query_gives(tmp_path, percentage, series, {20: 100, 40: 75, 60: 50})


@contextlib.contextmanager
def load(client: Client) -> Iterator[None]:
    """Traffic of two threads that write the same keys, so that some puts conflict."""
    over = threading.Event()

    def work() -> None:
        version = 0
        while not over.is_set():
            with contextlib.suppress(Unavailable):
                client.put("contended", "x" * 500, version)
                for reads in ("index", "lease", "log"):
                    version = client.get("contended", reads=reads)[1]
            time.sleep(0.005)

    threads = [threading.Thread(target=work) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def fail_in_every_way(cluster: Processes, metrics: ClientMetrics, nobody: str) -> None:
    """Causes each reason of kv_client_failures_total except maybe, which needs a lost answer."""
    with Client(cluster.peers, metrics=metrics) as client:
        client.put("fails", "1", 0)
        assert client.put("fails", "1", 7) is Err.VERSION
        assert client.put("nowhere", "1", 7) is Err.NO_KEY
        with pytest.raises(Refused):
            client.put("", "1", 0)
    with Client([nobody], metrics=metrics) as client:
        with pytest.raises(Unavailable):
            client.put("fails", "1", 0, timeout=0.1)
        waits = client.get_later("fails")
        client.close()
        with pytest.raises(Unavailable, match="closed"):
            waits.result(PATIENCE)

    async def cancel() -> None:
        async with AsyncClient([nobody], metrics=metrics) as client:
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(client.get("fails"), 0.05)

    on_loop(cancel())


def ways_of(registry: CollectorRegistry) -> set[str]:
    samples = (sample for family in registry.collect() for sample in family.samples)
    return {sample.labels["reason"] for sample in samples if sample.name == "kv_client_failures_total" and sample.value}


@pytest.mark.weekly
@needs_prometheus
def test_every_panel_and_alert_finds_what_it_asks_for(tmp_path, unused_port, unused_address, patient_clients):
    registry = CollectorRegistry()
    metrics, endpoint = ClientMetrics(registry), MetricsEndpoint(registry)
    ports = [unused_port() for _ in range(3)]
    began = time.time()
    with contextlib.ExitStack() as stack:
        stack.callback(endpoint.close)
        cluster = Processes(tmp_path / "cluster", 0)
        cluster.peers = [unused_address() for _ in range(3)]
        stack.callback(cluster.close)

        def start(number: int) -> None:
            cluster.start(number, "--snapshot-bytes", "100000", "--metrics-port", str(ports[number]))

        for number in range(3):
            start(number)
        targets = {
            "kvraft": [f"127.0.0.1:{port}" for port in ports],
            "kvraft-clients": [f"127.0.0.1:{endpoint.port}"],
        }
        prometheus = Prometheus(tmp_path / "prometheus", unused_port(), targets)
        stack.callback(prometheus.close)
        client = stack.enter_context(Client(cluster.peers, metrics=metrics))
        client.put("ready", "", 0, timeout=PATIENCE)
        eventually(lambda: prometheus_sees(prometheus, "count(raft_current_term)", 3), PATIENCE)
        with load(client):
            fail_in_every_way(cluster, metrics, unused_address())
            leader = cluster.leader(client)
            away = (leader + 1) % 3
            cluster.processes[away].send_signal(signal.SIGKILL)
            cluster.processes[away].wait()
            before = client.status(cluster.peers[leader], timeout=10).last_index
            for put in [client.put_later(f"key-{number}", "x" * 1000, 0, timeout=30) for number in range(300)]:
                put.result()
            eventually(lambda: has_cut_its_log(client, cluster, before), PATIENCE)
            start(away)
            installed = 'raft_snapshot_duration_seconds_count{kind="install"}'
            eventually(lambda: prometheus_sees(prometheus, installed, 1), PATIENCE)
            # A put that waits for a majority when its leader is killed is sent again.
            leader = cluster.leader(client)
            cluster.processes[leader].send_signal(signal.SIGKILL)
            cluster.processes[leader].wait()
            eventually(lambda: client.put("after", "1", client.get("after")[1]) is Err.OK, PATIENCE)
            start(leader)
            eventually(lambda: prometheus_sees(prometheus, "count(raft_current_term)", 3), PATIENCE)
            for node in cluster.peers:  # a leader that hands over makes its successor start an election
                with contextlib.suppress(Unavailable, Refused):
                    client.transfer_leadership(node, (cluster.leader(client) + 1) % 3)
            time.sleep(4 * INTERVAL)
        assert ways_of(registry) >= set(CLIENT_FAILURES) - {"maybe"}
        assert_everything_is_found(prometheus, began)


def has_cut_its_log(client: Client, cluster: Processes, index: int) -> bool:
    """Whether the leader has a snapshot that goes beyond `index`."""
    return client.status(cluster.peers[cluster.leader(client)], timeout=10).snapshot_index > index


def prometheus_sees(prometheus: Prometheus, query: str, least: float) -> bool:
    time.sleep(INTERVAL / 4)
    try:
        result = prometheus.get("query", query=query)["result"]
    except OSError:  # it is still starting
        return False
    return any(float(each["value"][1]) >= least for each in result)


def as_grafana_asks(query: str, instances: Iterable[str]) -> str:
    """Replaces the variables of a dashboard in `query`."""
    chosen = {
        "$job": "kvraft",
        "$cluster": "",
        "$clients": "kvraft-clients",
        "$node": ".*",
        "$instance": "|".join(map(re.escape, sorted(instances))).replace("\\", "\\\\"),
        "$__rate_interval": "4s",
        "$__interval": "1s",
        "$__range": "60s",
    }
    for variable, value in chosen.items():
        query = query.replace(variable, value)
    assert "$" not in query, query
    return query


def assert_everything_is_found(prometheus: Prometheus, began: float) -> None:
    instances = {each["metric"]["instance"] for each in prometheus.get("query", query="raft_current_term")["result"]}
    assert not prometheus.values("raft_no_such_series", began)
    problems = []
    for name in ("raft", "store"):
        dashboard = json.loads((DASHBOARDS / f"{name}.json").read_text())
        queries = [(panel["title"], target["expr"]) for panel in panels(name) for target in panel["targets"]]
        queries += [(each["name"], each["expr"]) for each in dashboard["annotations"]["list"]]
        assert len(queries) > 40
        for title, query in queries:
            values = prometheus.values(as_grafana_asks(query, instances), began)
            if not values:
                problems.append(f"{name}: {title}: {query}")
    assert not problems, "\n".join(problems)
    (group,) = prometheus.get("rules")["groups"]
    assert len(group["rules"]) == (MONITORING / "alerts.yml").read_text().count("- alert:")
    for rule in group["rules"]:
        assert rule["health"] == "ok", rule
        prometheus.get("query", query=rule["query"])


# -------------------------------------------------------------- a scenario


def test_prometheus_scrapes_the_ports_of_the_scenario_in_the_manual():
    page = (ROOT / "docs" / "service" / "metrics.md").read_text(encoding="utf-8")
    nodes, port = re.search(r"^kvraft scenario \S+ --nodes (\d+) --metrics-port (\d+)", page, re.MULTILINE).groups()

    scraped = re.findall(r'"127\.0\.0\.1:(\d+)"', (MONITORING / "prometheus.yml").read_text())

    assert list(map(int, scraped)) == Options(nodes=int(nodes), metrics_port=int(port)).metrics_ports
    assert Options().metrics_ports == [], "so scenarios can run side by side"


def test_prometheus_scrapes_a_leader_of_that_scenario_several_times_before_it_is_killed():
    page = (ROOT / "docs" / "service" / "metrics.md").read_text(encoding="utf-8")
    name, timeout = re.search(r"^kvraft scenario (\S+) .* --election \d+-(\d+)", page, re.MULTILINE).groups()
    run = Run(SCENARIOS[name], Options(nodes=3, seconds=300, election=(1, float(timeout))), Path("unused"))
    interval = re.search(r"scrape_interval: (\d+)s", (MONITORING / "prometheus.yml").read_text())[1]

    shortest_reign = min(later.at - earlier.at for earlier, later in pairwise(run.plan)) - float(timeout)

    assert shortest_reign >= 3 * int(interval)
    data_source = MONITORING / "grafana" / "provisioning" / "datasources" / "prometheus.yml"
    assert f"timeInterval: {interval}s" in data_source.read_text()


@pytest.fixture
def with_metrics(unused_port) -> Iterator[Options]:
    """The options of a scenario, whose ports for metrics are reserved."""
    for _ in range(100):
        options = Options(nodes=3, seconds=300, clients=4, rate=40, election=(0.4, 0.8), metrics_port=unused_port())
        try:
            with contextlib.ExitStack() as probes:
                for port in options.metrics_ports[1:]:  # without SO_REUSEADDR, so that other tests' ports are refused
                    probes.enter_context(socket.socket()).bind(("127.0.0.1", port))
            reserved = reserved_for_metrics(options.metrics_ports)
        except OSError, OverflowError, UsageError:
            continue
        with reserved:
            yield options
        return
    raise AssertionError("no row of free ports")


@pytest.mark.parametrize("taken", [2, 3], ids=["a node's", "the clients'"])
def test_a_scenario_does_not_begin_if_a_port_for_its_metrics_is_taken(with_metrics, taken):
    port = with_metrics.metrics_ports[taken]

    with socket.create_server(("127.0.0.1", port)):
        done = kvraft("scenario", "leader-churn", "--nodes", "3", "--metrics-port", str(with_metrics.metrics_port))

    assert done.returncode == 2
    assert done.stderr.startswith(f"kvraft: cannot show metrics on port {port}: ")


def signs_of_a_failover(prometheus: Prometheus, nodes: list[str], began: float) -> dict[str, bool]:
    """Returns for some panels, by title, whether their queries have shown a change of leader since `began`."""

    def lines(dashboard: str, title: str) -> list[set[float]]:
        """The values on each line of the first query of a panel."""
        panel = next(panel for panel in panels(dashboard) if panel["title"] == title)
        query = as_grafana_asks(panel["targets"][0]["expr"], nodes)
        data = prometheus.get("query_range", query=query, start=began, end=time.time(), step=INTERVAL)
        return [{float(value) for _, value in series["values"]} for series in data["result"]]

    follower, leader = 0, 2
    failover = "Failover, as clients see it"
    return {
        "Leader": len(lines("raft", "Leader")) >= 2,
        "Term": any(len(terms - {0}) >= 2 for terms in lines("raft", "Term")),
        "Role": any(roles >= {follower, leader} for roles in lines("raft", "Role")),
        failover: any(seconds > 0 for line in lines("store", failover) for seconds in line),
    }


@pytest.mark.slow
@needs_prometheus
def test_the_dashboards_show_the_change_of_leader_in_a_scenario(tmp_path, unused_port, with_metrics):
    *nodes, clients = (f"127.0.0.1:{port}" for port in with_metrics.metrics_ports)
    (tmp_path / "run").mkdir()
    run = Run(SCENARIOS["leader-churn"], with_metrics, tmp_path / "run")
    began, signs = time.time(), {}

    def stop_once_all_is_shown() -> None:
        # From the second fault on, all targets are up only if a killed node has come back with its metrics.
        if len(run.progress.happened) >= 2 and not run.stop.is_set():
            signs["all are up"] = prometheus_sees(prometheus, "sum(up)", 4)
            signs.update(signs_of_a_failover(prometheus, nodes, began))
            if all(signs.values()):
                run.stop.set()

    targets = {"kvraft": nodes, "kvraft-clients": [clients]}
    with contextlib.closing(Prometheus(tmp_path / "prometheus", unused_port(), targets)) as prometheus:
        eventually(lambda: prometheus_sees(prometheus, "count(up)", 4), PATIENCE)
        run.run(stop_once_all_is_shown)

    assert signs
    assert all(signs.values()), signs
    assert not run.nodes.deaths
