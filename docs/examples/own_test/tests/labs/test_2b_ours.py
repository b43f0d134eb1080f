from tester.testing import Rule, part

NO_OLD_ENTRIES = Rule("no-old-entries", "A leader does not send an entry that all servers have long had.")


@part("2B", points=10)
def test_no_old_entries(raft_cluster):
    """A second after all servers have applied an entry, no AppendEntries carries it."""
    cluster = raft_cluster(servers=3)
    old = cluster.one("old", servers=3)
    cluster.sleep(1)

    def check(message):
        if message.method == "Raft.append_entries" and message.is_request:
            first = message.body.prev_log_index + 1
            if message.body.entries and first <= old:
                text = f"sent the entry at index {first} again, a second after all servers had applied it"
                raise NO_OLD_ENTRIES.failed(f"server {message.source} {text}", message.source, events=[message.event])

    cluster.on_message(check)
    cluster.one("new", servers=3)
