from tester.clusters.own_cluster import Script


class Note:
    text = "empty"

    def write(self, text):
        self.text = text

    def read(self):
        return self.text


def test_servers(own_cluster):
    cluster = own_cluster({"notes": Script("notes.py")}, clients=["notes:Client"])
    cluster.sleep(1)
    client = cluster.client("notes:Client")
    client.write("milk")
    client.write("bread")
    cluster.crash("notes")
    cluster.start("notes")
    cluster.sleep(1)
    client.read()
    cluster.assert_linearizable(Note)
