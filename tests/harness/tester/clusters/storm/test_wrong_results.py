"""The storms of the labs check each result as soon as a server or a controller returns it."""

from __future__ import annotations

from functools import partial

import pytest

from labrpc import Configuration
from tester.clusters.service_cluster import RSMCluster, RSMServer
from tester.clusters.shard_cluster import Controller, ShardCluster
from tester.clusters.storm.adversary import Storm
from tester.clusters.storm.lab_storms import rsm_storm
from tester.clusters.storm.shard_storm import Changes
from tester.judge.graded_rules import CHANGE_SUCCEEDS, RIGHT_CONFIGURATION, RIGHT_COUNT
from tests.harness.verdicts import breaks

pytestmark = pytest.mark.slow


def test_an_increment_must_return_more_than_an_earlier_one(run, monkeypatch):
    monkeypatch.setattr(RSMServer, "submit_surely", lambda *_: ("OK", 1))
    with breaks(RIGHT_COUNT):
        rsm_storm(partial(RSMCluster, run), run)


def test_a_change_may_fail_only_if_there_is_another_controller(run, monkeypatch):
    random, cluster = Storm(run).random, ShardCluster(run)
    monkeypatch.setattr(Controller, "change_to", lambda *_: False)
    Changes(cluster, 2, [0], is_alone=False).change_configuration(random, 0)
    with breaks(CHANGE_SUCCEEDS, cluster.controller.name):
        Changes(cluster, 2, [0], is_alone=True).change_configuration(random, 0)


@pytest.mark.parametrize("number", [1, 2], ids=["a published number", "a new number"])
def test_a_controller_must_not_invent_a_configuration(run, monkeypatch, number):
    random, cluster = Storm(run).random, ShardCluster(run)
    moved = cluster.moved([0], 2)
    monkeypatch.setattr(Controller, "parsed", lambda *_: Configuration(number, moved.shards, moved.groups))
    with breaks(RIGHT_CONFIGURATION, cluster.controller.name):
        Changes(cluster, 2, [0], is_alone=True).change_configuration(random, 0)
