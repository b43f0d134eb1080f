from primary_backup import Backup, Client, MendedBackup, Primary


class Register:
    """What the clients should see."""

    version, value = 0, ""

    def write(self, value: str) -> int:
        self.version, self.value = self.version + 1, value
        return self.version

    def read(self) -> str:
        return self.value


def write_and_fail_over(own_cluster, backup: type[Backup]):
    """Five clients write at the same time. Then the primary crashes, and the backup answers a read."""
    cluster = own_cluster({"primary": Primary, "backup": backup})
    clients = [cluster.client(Client) for _ in range(5)]
    for task in [cluster.spawn(client.write, f"from {client.name}") for client in clients]:
        task.join()
    cluster.crash("primary")
    clients[0].read()
    return cluster


def test_lost_write(own_cluster) -> None:
    """Fails under about one seed in a hundred."""
    cluster = write_and_fail_over(own_cluster, Backup)
    cluster.assert_linearizable(Register)


def test_mended(own_cluster) -> None:
    cluster = write_and_fail_over(own_cluster, MendedBackup)
    cluster.assert_linearizable(Register)
