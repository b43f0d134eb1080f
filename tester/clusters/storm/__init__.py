"""Storms: one fault generator for every kind of cluster.

    seed --> Storm --steps--> a fault, or work for the cluster --> the recovery period
               ^                 |
               +--- moments <-- journal         a step may wait for a vote, a save, a new leader, …

    storm = Storm(lab_run)
    cluster = own_cluster(Replica, storm.random.choice(3, 5))
    storm.rage(cluster, {write: [cluster.client(Client) for _ in range(3)]})
    storm.settle()

During the storm only safety is judged. Each step is one recorded decision, and its random choices do not depend on
other steps. So a shrunk run can omit any step.

This folder may import the rest of `tester.clusters`, and the layers below that package.
"""

from tester.clusters.storm.adversary import CLIENTS_BEAR, Storm
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.faults import FAULTS

__all__ = ["CLIENTS_BEAR", "FAULTS", "Draws", "Storm"]
