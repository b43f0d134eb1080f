"""Each fault has its effect and ends: on the network, within a host, and as a storm's step."""

from __future__ import annotations

import math

import pytest

from labrpc.base.random_streams import Streams
from labrpc.errors import UsageError
from labrpc.wire.journal import Stopped
from tester.clusters.storm import FAULTS, Draws, Storm
from tester.clusters.storm.faults import Blow, Lasting
from tester.clusters.storm.mix import Act
from tests.harness.tester.clusters.storm.storms import PROBE, QuietDisturbance, probes


@pytest.fixture
def cluster(run):
    Storm(run)
    return probes(run)


def trips(cluster, *links):
    return [cluster.server(source).round_trip(target) for source, target in links]


# ------------------------------------------------------------------ the network


def test_a_lag_delays_the_requests_and_replies_that_a_host_sends(cluster):
    links = (0, 1), (1, 0), (0, 2), (1, 2)
    cluster.network.lag(0, 0.3)
    assert trips(cluster, *links) == [300, 300, 300, 0]
    cluster.network.lag(0, 0.05, to=1)
    assert trips(cluster, *links) == [350, 350, 300, 0]
    cluster.network.lag(0, 0)
    assert trips(cluster, *links) == [50, 50, 0, 0]
    cluster.network.lag(0, 0, to=1)
    assert trips(cluster, *links) == [0, 0, 0, 0]


def test_an_echo_repeats_the_requests_that_a_host_sends_while_it_lasts(cluster):
    cluster.network.echo(0, 3)
    assert trips(cluster, (0, 1), (2, 0)) == [0, 0]
    assert len(cluster.network.send("0", "2", 1, is_reply=True).delays) == 1
    cluster.network.echo(0, 0)
    trips(cluster, (0, 2))
    cluster.sleep(10)
    first, copy = cluster.server(1).heard()
    assert copy - first == pytest.approx(3, abs=0.001)
    assert [len(cluster.server(each).heard()) for each in (0, 2)] == [1, 1]


@pytest.mark.parametrize("fault", ["lag", "echo"])
def test_a_lag_or_echo_that_is_no_time_is_refused(cluster, fault):
    for seconds in (-1, math.inf, math.nan):
        with pytest.raises(UsageError, match=f"{fault} takes 0 or more seconds, not {seconds}"):
            getattr(cluster.network, fault)(0, seconds)


# ------------------------------------------------------------------ within a host


@pytest.mark.slow
def test_a_slow_disk_delays_the_saves_of_one_host_and_outlasts_a_restart(new_run, world):
    run = new_run(servers=world, disturbance=QuietDisturbance())
    Storm(run)
    cluster = probes(run, 2)
    cluster.coordinator.disturb("0", "slow disk", 0.2)
    assert [cluster.server(each).save() for each in (0, 0, 1)] == [200, 200, 0]
    cluster.crash(0)
    cluster.start(0)
    assert cluster.server(0).save() == 200
    cluster.crash(0)
    cluster.coordinator.disturb("0", "slow disk", 0)
    cluster.start(0)
    assert cluster.server(0).save() == 0


def test_a_stall_strikes_a_function_under_some_choices_and_outlasts_a_restart(cluster):
    def stall(choice):
        cluster.coordinator.disturb("0", "stall", 0.2, choice)
        return cluster.server(0).lock()

    stalls = [stall(choice) for choice in range(40)]
    assert set(stalls) == {0, 200}
    assert stalls.count(0) > stalls.count(200)
    assert stall(stalls.index(200)) == 200
    cluster.crash(0)
    cluster.start(0)
    assert [cluster.server(each).lock() for each in (0, 0, 1)] == [200, 200, 0]
    cluster.coordinator.disturb("0", "stall", 0, stalls.index(200))
    assert cluster.server(0).lock() == 0


def test_a_hurry_fires_the_timers_of_one_host_early_and_later_ones_on_time(cluster):
    def nap(server, seconds):
        began = cluster.now
        cluster.server(server).nap(seconds)
        return cluster.now - began

    naps = [cluster.spawn(nap, *each) for each in ((0, 2), (0, 5), (1, 5))]
    cluster.sleep(1)
    cluster.coordinator.disturb("0", "hurry", 3)
    assert [each.join() for each in naps] == pytest.approx([1, 2, 5], abs=0.01)
    assert cluster.server(0).now() - cluster.server(1).now() == pytest.approx(3, abs=0.01)
    assert nap(0, 1) == pytest.approx(1, abs=0.01)
    assert trips(cluster, (0, 1), (1, 0)) == [0, 0]


# ------------------------------------------------------------------ as steps of a storm


def symptoms(cluster, client):
    """What is wrong with server 0, as calls to it and from it show."""
    server = cluster.server(0)
    if cluster.coordinator.is_paused("0"):
        return {"silent"} if client.round_trip(0) is None else set()
    heard = sum(len(cluster.server(each).heard()) for each in (1, 2))
    links = [trips(cluster, *[(0, peer)] * 15) for peer in (1, 2)]
    if not server.is_up:
        return {"down"}
    cluster.sleep(5)
    found = {
        "no way to a server": any(set(link) == {None} for link in links),
        "no way from a client": all(client.round_trip(0) is None for _ in range(8)),
        "some lost": any(None in link and set(link) != {None} for link in links),
        "all late": any(all(link) for link in links),
        "copies": sum(len(cluster.server(each).heard()) for each in (1, 2)) - heard > 30,
        "slow saves": server.save(),
        "slow locks": server.lock(),
    }
    return {name for name, shows in found.items() if shows}


SYMPTOMS = {
    "disconnect": {"no way to a server", "no way from a client"},
    "partition": {"no way to a server"},
    "cut": {"no way to a server"},
    "lag": {"all late"},
    "echo": {"copies"},
    "lose": {"some lost"},
    "pause": {"silent"},
    "crash": {"down"},
    "slow disk": {"slow saves"},
    "stall": {"slow locks"},
}


@pytest.mark.slow
@pytest.mark.parametrize("ends", ["by itself", "with the storm"])
@pytest.mark.parametrize("name", [name for name in FAULTS if name != "hurry"])
def test_a_fault_has_its_effect_until_it_ends(new_run, script, name, ends):
    for seed in range(1, 20 if name == "stall" else 2):  # a stall spares most functions
        run, seen = new_run(seed, disturbance=QuietDisturbance()), []
        storm = Storm(run)
        cluster = probes(run)
        client = cluster.client(PROBE)

        def look(*_, cluster=cluster, client=client, seen=seen):
            seen.append(symptoms(cluster, client))

        second_look = [Act(look, gap=100)] if ends == "by itself" else []
        script(Act(name, gap=0.001, seconds=100 if second_look else 1000), Act(look, gap=100), *second_look)
        storm.rage(cluster, {look: [None]}, faults=lambda host: FAULTS if host == "0" else ())
        if not second_look:
            look()
        if seen[0]:
            break
    assert seen == [SYMPTOMS[name], set()]


def test_a_storm_hurries_its_victims_by_the_same_time(run, script):
    storm = Storm(run)
    cluster = probes(run)
    script(Act("hurry", gap=0.1))
    storm.rage(cluster, {}, faults=lambda host: () if host == "2" else ["hurry"])
    first, second, spared = (cluster.server(each).now() for each in range(3))
    assert first == pytest.approx(second, abs=0.001)
    assert first - spared > 0.1


def begin(cluster, lasting, name, seconds, seed=1):
    """Begins a fault on server 0."""
    FAULTS[name](Blow(cluster, lasting, Draws(Streams(seed).stream("fault")), ["0"], ["1", "2"], seconds))[1]()


def test_no_fault_changes_anything_before_it_begins(cluster):
    cluster.sleep(1)
    events, lasting = len(cluster.journal), Lasting(cluster)
    for fault in FAULTS.values():
        fault(Blow(cluster, lasting, Draws(Streams(1).stream("fault")), ["0"], ["1", "2"], 1))
    cluster.sleep(2)
    assert len(cluster.journal) == events


def test_cuts_go_one_way_or_both_and_to_some_servers_or_all(cluster):
    lasting, cuts = Lasting(cluster), set()
    for seed in range(60):
        begin(cluster, lasting, "cut", 1, seed)
        cuts.add(" ".join(a + b for a in "012" for b in "012" if not cluster.network.is_open(a, b)))
        lasting.end_all()
    assert cuts == {"01", "02", "01 02", "10", "20", "10 20", "01 10", "02 20", "01 02 10 20"}


def test_a_crash_comes_at_once_or_at_a_later_effect_and_the_server_restarts_once(cluster):
    lasting, is_up = Lasting(cluster), set()
    for seed in range(15):
        begin(cluster, lasting, "crash", 1, seed)
        is_up.add(cluster.server(0).is_up)
        cluster.sleep(1.1)
        assert trips(cluster, (1, 0)) == [0]
    assert is_up == {False, True}
    assert sum(isinstance(event, Stopped) for event in cluster.journal) == 15


@pytest.mark.parametrize("lengths", [(1, 3), (3, 1)])
def test_of_two_equal_faults_the_later_end_counts(cluster, lengths):
    lasting = Lasting(cluster)
    for seconds in lengths:
        begin(cluster, lasting, "disconnect", seconds)
    cluster.sleep(2.9)
    assert not cluster.is_reachable(0)
    cluster.sleep(0.2)
    assert cluster.is_reachable(0)


@pytest.mark.parametrize("lengths", [(1, 2), (2, 1)], ids=["pause-ends-first", "crash-ends-first"])
def test_a_paused_server_that_crashes_comes_back(cluster, lengths):
    lasting = Lasting(cluster)
    for seed in range(6):
        for name, seconds in zip(("pause", "crash"), lengths, strict=True):
            begin(cluster, lasting, name, seconds, seed)
        cluster.sleep(2.1)
        assert trips(cluster, (0, 1), (1, 0)) == [0, 0]
