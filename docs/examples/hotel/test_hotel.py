import itertools

from agent import Agent

from tester.clusters.own_cluster import Script
from tester.clusters.storm import Storm


def test_one_room_each(own_cluster, lab_run) -> None:
    storm = Storm(lab_run)
    cluster = own_cluster({"hotel": Script("hotel.py")}, clients=[Agent])
    guests = itertools.count(1)

    def book(random, agent) -> None:
        rooms = agent.book(f"guest {next(guests)}")
        assert len(rooms) == 1, f"one guest has the rooms {rooms}"
        cluster.sleep(0.5)

    storm.rage(cluster, {book: [cluster.client(Agent)]})
    storm.settle()
