from contextlib import suppress

from primary_backup import Client, MendedBackup, Primary

from tester.clusters.storm import Storm


def test_versions_differ(own_cluster, lab_run) -> None:
    """Fails if the primary restarts between two writes, since it has no disk."""
    storm = Storm(lab_run)
    cluster = own_cluster({"primary": Primary, "backup": MendedBackup})
    clients = [cluster.client(Client) for _ in range(storm.random.choice(1, 2, 3))]
    versions = []

    def write(random, client) -> None:
        with suppress(TimeoutError):
            versions.append(client.write(f"value {random.below(100)}"))

    storm.rage(cluster, {write: clients})
    storm.settle()
    versions.append(clients[0].write("in the calm"))
    assert len(set(versions)) == len(versions), "two writes got the same version"
