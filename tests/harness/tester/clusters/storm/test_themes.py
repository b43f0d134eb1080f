"""Each theme brings about the situation that it is named after, as the journal or the history shows."""

from __future__ import annotations

import itertools
from collections import Counter

import pytest

from labrpc.errors import UsageError
from labrpc.wire.journal import Applied, Faulted, Sent
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Plan
from tester.clusters.service_cluster import RSMCluster
from tester.clusters.storm import Storm
from tester.clusters.storm.faults import Lasting
from tester.clusters.storm.mix import Act
from tester.clusters.storm.themes import BACKLOG, COMEBACK, STREAKS, THEMES
from tester.trace.payload_decoding import message_body
from tests.harness.tester.clusters.storm.storms import QuietDisturbance, probes


def work(random, server):
    for _ in range(4 if not hasattr(server, "submit") else 12):
        if hasattr(server, "submit"):
            server.submit("null")
        else:
            server.start(random.below(1000))


def stormed(run, themes, kind=RaftCluster, faults=("partition", "hurry", "stall", "crash")):
    storm = Storm(run)
    cluster = kind(run, 3)
    storm.rage(cluster, {work: [cluster.server(index) for index in range(3)]}, faults=faults, themes=themes * 8)
    storm.settle()
    return storm, cluster


@pytest.fixture
def only_the_theme(script):
    script(*[Act(None)] * 2)


@pytest.mark.slow
@pytest.mark.usefixtures("only_the_theme")
@pytest.mark.parametrize("kind", [RaftCluster, RSMCluster])
def test_a_state_machine_falls_far_behind_though_no_message_is_lost(new_run, kind):
    def largest_lag(seed):
        _, cluster = stormed(new_run(seed, disturbance=QuietDisturbance()), [BACKLOG], kind, ["stall"])
        applied, lag = Counter(dict.fromkeys("012", 0)), 0
        for event in cluster.journal:
            if isinstance(event, Applied):
                applied[event.host] += 1
                lag = max(lag, max(applied.values()) - min(applied.values()))
        return lag

    assert any(largest_lag(seed) >= 30 for seed in range(1, 6))


@pytest.mark.slow
@pytest.mark.usefixtures("only_the_theme")
def test_a_leader_returns_sooner_than_an_election_timeout(new_run):
    returns = 0
    for seed in range(1, 5):
        _, cluster = stormed(new_run(seed, disturbance=QuietDisturbance()), [COMEBACK])
        last: dict[str, tuple[int, int]] = {}
        for event in cluster.journal:
            if isinstance(event, Sent) and event.method.endswith("append_entries") and not event.reply_to:
                body = message_body(event.payload)
                assert body is not None
                term, at = last.get(event.source, (body.fields["term"], 0))
                if body.fields["term"] > term and event.at - at < 0.3e9:
                    returns += 1
                last[event.source] = body.fields["term"], event.at
    assert returns >= 8, "of 12 attempts"


@pytest.mark.slow
@pytest.mark.usefixtures("only_the_theme")
def test_a_streak_is_unbroken_and_then_checked(run):
    storm, _ = stormed(run, [STREAKS])
    calls: list[str] = []

    storm.with_streaks(lambda: calls.append("a"), lambda: calls.append("b"), total=60, check=lambda: calls.append("?"))

    streaks = [(name, len(list(same))) for name, same in itertools.groupby(calls)]
    assert len(calls) > 60
    assert all(length >= 30 for _, length in streaks[::2])
    assert streaks[1::2] == [("?", 1)] * len(streaks[::2])


@pytest.mark.slow
@pytest.mark.usefixtures("only_the_theme")
@pytest.mark.parametrize("theme", THEMES)
def test_a_theme_uses_no_fault_that_the_servers_need_not_bear(new_run, theme):
    for seed in range(1, 4):
        storm, cluster = stormed(new_run(seed), [theme], faults=())
        storm.with_streaks(*[lambda: None] * 3, total=72)
        assert [event for event in cluster.journal if isinstance(event, Faulted)] == []


@pytest.mark.slow
@pytest.mark.parametrize("before", [[], *([theme] for theme in THEMES)], ids=str)
def test_stored_decisions_replay_whether_or_not_their_storm_had_a_theme(new_run, before):
    def journal_hash(run, themes):
        storm, cluster = stormed(run, themes)
        storm.with_streaks(lambda: cluster.one(1, 2), total=6)
        return run.journal_hash

    first = new_run(plan=Plan(recorded=True), disturbance=QuietDisturbance())
    expected = journal_hash(first, before)
    plan = Plan({(each.stream, each.number): each.value for each in first.decisions}, calm=True)

    assert journal_hash(new_run(plan=plan, disturbance=QuietDisturbance()), before or [BACKLOG]) == expected


def test_a_fault_that_was_ended_early_does_not_end_a_later_one(run):
    cluster = probes(run)
    lasting = Lasting(cluster)
    lasting.add("same", int, int, 1)
    lasting.end_all()
    lasting.add("same", int, int, 3)
    cluster.sleep(2)
    assert len(lasting) == 1
    cluster.sleep(2)
    assert len(lasting) == 0


def test_a_theme_that_needs_a_raft_is_refused_without_one(run):
    with pytest.raises(UsageError, match="no theme backlog"):
        Storm(run).rage(probes(run), {}, themes=[BACKLOG])
