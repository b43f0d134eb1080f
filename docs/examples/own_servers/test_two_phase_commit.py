from two_phase_commit import Coordinator, Participant

SERVERS = {"coordinator": Coordinator, "left": Participant, "right": Participant}


def states(cluster) -> list[str]:
    return [cluster.server(name).status() for name in ("left", "right")]


def all_decide(cluster) -> bool:
    return cluster.wait_until(lambda: set(states(cluster)) <= {"committed", "aborted"}, within=3)


def begin_and_crash(cluster) -> None:
    """Crashes the coordinator at an effect that the seed draws, or after a second if it has fewer effects."""
    cluster.crash("coordinator", before_effect=1 + cluster.random.below(12))
    cluster.server("coordinator").begin()
    cluster.sleep(1)
    if cluster.server("coordinator").is_up:
        cluster.crash("coordinator")


def test_nobody_blocks(own_cluster) -> None:
    """Fails if the crash comes after a participant is asked to vote and before it is told the outcome."""
    cluster = own_cluster(SERVERS)
    begin_and_crash(cluster)
    assert all_decide(cluster), f"a participant is blocked: {states(cluster)}"


def test_all_agree_after_a_restart(own_cluster) -> None:
    """The disks keep the votes and the decision, though messages are lost and a participant crashes too."""
    cluster = own_cluster(SERVERS, reliable=False)
    begin_and_crash(cluster)
    cluster.crash("left")
    cluster.start("left")
    cluster.start("coordinator")
    assert all_decide(cluster), f"a participant is blocked: {states(cluster)}"
    outcome = "committed" if cluster.server("coordinator").status() == "committed" else "aborted"
    assert states(cluster) == [outcome, outcome]
