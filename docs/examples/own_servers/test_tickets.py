from tickets import Customer, Office


class Roll:
    last = 0

    def take(self):
        self.last += 1
        return self.last


def test_tickets(own_cluster):
    cluster = own_cluster(Office, 1)
    customers = [cluster.client(Customer) for _ in range(5)]
    for task in [cluster.spawn(customer.take) for customer in customers]:
        task.join()
    cluster.crash(0)
    cluster.start(0)
    customers[0].take()
    cluster.assert_linearizable(Roll)
