"""Situations about what a leader counts when it commits an entry (Fig. 2: Leaders; Fig. 8)."""

from __future__ import annotations

from labrpc.simulation.held_messages import Flight, Treatment
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import DROP, HOLD, MOMENT, Stage, first, replies
from tester.trace.raft_exchanges import APPEND

_OLD_ENTRIES = 100
"""A leader with a no-op sends old entries without that no-op if its requests carry at most this many entries."""
_REPAIR_TIME = 20.0
"""Seconds in which a leader goes back through these entries, even by one entry for each heartbeat."""


@situation("replicates an entry of an older term, which another leader then replaces", servers=5)
def figure_8(stage: Stage) -> None:
    """Checks that the entry is not committed by three or four copies, even once the leader has a newer entry."""
    stage.lead(0, range(5))
    stage.send(range(5), rounds=1)
    index = stage.keep_alone(1)  # only server 0 has entry A
    if stage.no_ops:
        stage.start(_OLD_ENTRIES - 1)  # these entries separate A from the no-op of the next term
    stage.elect(4, range(5))
    stage.keep_alone(1)  # Fig. 8 (b): only server 4 has entry B, at the same index and with a newer term
    stage.elect(0, [1, 2, 3])
    # Fig. 8 (c): a majority has A, but A is from an older term
    if stage.no_ops:
        _send_without_the_no_op(stage, [1, 2, 3], index)
    else:
        stage.send([1, 2], rounds=4)
        stage.send([1, 2, 3], rounds=4)
    copies = [stage.witness.acknowledgements(server, index) for server in (1, 2, 3)]
    stage.aim("three followers acknowledge an entry of an older term", all(copies))
    stage.keep_alone(1)
    stage.send([1])  # an entry of the leader's own term reaches only a minority, so it commits nothing
    stage.linger()  # a leader that counts copies of A applies A now
    stage.elect(4, [2, 3])
    stage.agree([2, 3])  # Fig. 8 (d): B replaces A


def _send_without_the_no_op(stage: Stage, to: list[int], index: int) -> None:
    """Sends the servers `to` the old entry at `index`, but lets none of them accept an entry of the leader's term.

    A leader whose requests carry its whole log never gets into Figure 8 (c), and the script goes on.
    """
    repaired_servers: set[int] = set()

    def screen(flight: Flight) -> Treatment:
        append, server = stage.witness.latest_append, int(flight.rpc.target)
        if append is None or append.message.number != flight.message:
            return Treatment.PASS
        # Until the leader has gone back to `index`, the follower refuses every request, whatever it carries.
        if append.first <= index:
            repaired_servers.add(server)
        return DROP if server in repaired_servers and append.own_from else Treatment.PASS

    stage.turn(stage.actor, to, screen)
    stage.cluster.wait_until(lambda: repaired_servers.issuperset(to), within=_REPAIR_TIME, every=MOMENT)
    stage.linger()


@situation("delivers replies after the leader's log has grown")
def late_replies(stage: Stage) -> None:
    """Checks that a reply acknowledges only what its request carried, and that sending acknowledges nothing."""
    # After one round, even a leader that steps down without replies still leads. After three, a leader that does not
    # wait for replies has sent the same entry several times, and gets a reply for each.
    for rounds in (1, 3):
        stage.lead(0, [1, 2])
        stage.catch_up([1, 2])
        index = stage.keep_alone(1)
        stage.send([1, 2], replies(HOLD, APPEND), rounds=rounds)
        stage.aim("a held reply acknowledges the entry", stage.witness.acknowledgements(1, index) > 0)
        stage.keep_alone(3)
        # The replies acknowledge one entry, but the leader's log now has three more.
        stage.release(0, aim="the leader handles the replies after its log has grown")
        stage.linger()  # a leader that takes them for its whole log applies those three now
        stage.elect(1, [2])
        stage.agree([0, 2])  # this replaces the three entries that only server 0 has


@situation("lets one follower of four accept an entry again and again, while another refuses it", servers=5)
def minority(stage: Stage) -> None:
    """Checks that a new leader counts nobody at first, then each follower once, and never a refusal."""
    stage.lead(0, [1, 2])
    stage.keep_alone(3)
    stage.elect(1, [2, 3])
    index = stage.keep_alone(1)
    stage.send([2], rounds=3)
    stage.aim("one follower acknowledges the entry repeatedly", stage.witness.acknowledgements(2, index) > 1)
    stage.send([3, 4], first(1), rounds=1)
    stage.aim("another follower refuses the entry", stage.witness.has_refused(3))
    stage.send([2])
    stage.linger()
    stage.elect(0, [3, 4])
    stage.agree([3, 4])


@situation("pauses a thread that has got a reply, and resumes it when its server leads again", servers=5)
def earlier_leadership(stage: Stage) -> None:
    """Checks that neither the `match_index` nor a reply from the earlier term counts once the entries are replaced."""
    stage.lead(0, range(5))
    stage.send(range(5), rounds=1)
    index = stage.keep_alone(3)
    stage.replicate(1, index)
    index = stage.keep_alone(1)
    has_entries = stage.replicate(1, index, stage.acknowledgements(HOLD, index))
    stage.aim("a held reply acknowledges the entries", has_entries)
    stage.elect(4, [2, 3])
    stage.agree([0, 2, 3])
    stage.elect(0, [2, 3, 4])
    stage.keep_alone(2)
    stage.send([2])
    stage.keep_alone(1)
    stage.send([2], rounds=1)
    stage.release(0, aim="the leader handles a reply from its earlier term")
    stage.send([2])
    stage.linger()
    stage.elect(3, [1, 4])
    stage.agree([1, 4])  # this replaces the entries that only servers 0 and 2 have
