from tester.clusters.own_cluster import Script


class Highest:
    amount = 0

    def bid(self, amount):
        self.amount = max(self.amount, amount)
        return self.amount


def test_servers(own_cluster):
    cluster = own_cluster({"auction": Script("auction.py")}, clients=["auction:Client"])
    cluster.sleep(1)
    client = cluster.client("auction:Client")
    for amount in (7, 9, 12):
        client.bid(amount)
    cluster.assert_linearizable(Highest)
