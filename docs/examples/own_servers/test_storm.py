from contextlib import suppress

from tickets import Customer, Office

from tester.clusters.storm import Storm


def test_no_ticket_twice(own_cluster, lab_run):
    storm = Storm(lab_run)  # before the cluster
    cluster = own_cluster(Office, 1)
    customers = [cluster.client(Customer) for _ in range(storm.random.choice(2, 3))]
    tickets = []

    def take(random, customer):
        with suppress(TimeoutError):
            tickets.append(customer.take())

    storm.rage(cluster, {take: customers})  # causes faults, and calls take() for idle customers
    storm.settle()  # waits for all jobs and handlers
    tickets.append(customers[0].take())
    assert len(set(tickets)) == len(tickets), "a ticket was given twice"
