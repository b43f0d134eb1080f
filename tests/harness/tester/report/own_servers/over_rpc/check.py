class Hall:
    sold = 0

    def buy(self):
        self.sold += 1
        return self.sold


def test_servers(own_cluster):
    cluster = own_cluster("seats:BoxOffice", 1)
    visitors = [cluster.client("seats:Visitor") for _ in range(4)]
    for task in [cluster.spawn(visitor.buy) for visitor in visitors]:
        task.join()
    cluster.assert_linearizable(Hall)
