from tester.testing import part


class Register:
    """What the clients should see."""

    value = ""

    def write(self, value):
        self.value = value

    def read(self):
        return self.value


@part("7A", points=10)
def test_write_survives_crashes(solution_cluster):
    cluster = solution_cluster("quorum:Replica", 3)
    client = cluster.client("quorum:Client")
    client.write("kept")
    for server in range(3):
        cluster.crash(server)
    cluster.start(0)
    cluster.start(1)
    assert client.read() == "kept", "a write was lost when all replicas crashed"


@part("7A", points=20)
def test_register_is_linearizable(solution_cluster):
    """Writers crash in the middle of a write. After each, a reader asks every majority in turn."""
    cluster = solution_cluster("quorum:Replica", 3, reliable=False)
    reader = cluster.client("quorum:Client")
    for effect in range(1, 7):
        writer = cluster.client("quorum:Client")
        cluster.crash(writer.name, before_effect=effect)
        writer.write(f"value {effect}")
        for server in cluster.random.sample([0, 1, 2], 3):
            cluster.network.disconnect(server)
            reader.read()
            cluster.network.connect(server)
    cluster.assert_linearizable(Register)
