from contextlib import suppress
from itertools import count

from tester.clusters.own_cluster import Script
from tester.clusters.storm import Storm


class Register:
    text = ""

    def write(self, text):
        self.text = text

    def read(self):
        return self.text


def test_register(own_cluster, lab_run):
    storm = Storm(lab_run)
    cluster = own_cluster({name: Script("replica.py") for name in "abc"}, clients=["client:Client"])
    clients = [cluster.client("client:Client") for _ in range(3)]
    numbers = count(1)

    def work(random, client):
        with suppress(TimeoutError):
            client.write(f"v{next(numbers)}") if random.below(2) else client.read()

    storm.rage(cluster, {work: clients})
    storm.settle()
    cluster.sleep(3)  # lets the channels reconnect
    clients[0].read()
    cluster.assert_linearizable(Register)
