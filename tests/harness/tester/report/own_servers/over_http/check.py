from tester.clusters.own_cluster import Script


class Label:
    amount = 0

    def set_price(self, price):
        self.amount = price

    def price(self):
        return self.amount


def test_servers(own_cluster):
    cluster = own_cluster({"shop": Script("shop.py")}, clients=["shop:Client"])
    cluster.sleep(1)
    client = cluster.client("shop:Client")
    for price in (5, 8):
        client.set_price(price)
        client.price()
    cluster.assert_linearizable(Label)
