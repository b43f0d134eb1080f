"""Two-phase commit of one transaction. It is safe, but it blocks while the coordinator is down."""

import threading
import time

from labrpc import ClientEnd, Disk, rpc


class Coordinator:
    """Collects the votes, and saves its decision before anyone learns of it. It is the first of the servers."""

    def __init__(self, servers: list[ClientEnd], disk: Disk) -> None:
        self.participants = servers[1:]
        self.disk = disk
        self.state = disk.load("idle")
        if self.state == "voting":  # A crash took the votes. Nobody has committed, so it is safe to abort.
            self._enter("aborted")

    def begin(self) -> None:
        self._enter("voting")
        threading.Thread(target=self._decide).start()

    def status(self) -> str:
        return self.state

    @rpc
    def outcome(self, _: None) -> str:
        return self.state

    def _decide(self) -> None:
        """A vote that does not arrive counts as a no."""
        votes = [end.call("Participant.prepare", None, timeout=0.1) for end in self.participants]
        self._enter("committed" if all(votes) else "aborted")

    def _enter(self, state: str) -> None:
        self.disk.save(state)
        self.state = state
        print(state)


class Participant:
    """May abort on its own until it has voted yes. From then on only the coordinator can release it."""

    def __init__(self, servers: list[ClientEnd], disk: Disk) -> None:
        self.coordinator = servers[0]
        self.disk = disk
        self.lock = threading.Lock()
        self.state = disk.load("working")
        threading.Thread(target=self._finish).start()

    def status(self) -> str:
        return self.state

    @rpc
    def prepare(self, _: None) -> bool:
        """The promise is on the disk before the vote leaves. A repeated request changes nothing."""
        self._move("working", "prepared")
        return self.state != "aborted"

    def _finish(self) -> None:
        """Gives up if nobody asks for a vote in time. Otherwise asks for the outcome until there is one."""
        time.sleep(0.5)
        self._move("working", "aborted")
        while self.state == "prepared":
            outcome = self.coordinator.call("Coordinator.outcome", None, timeout=0.1)
            if outcome in ("committed", "aborted"):
                self._move("prepared", outcome)
            time.sleep(0.2)

    def _move(self, old: str, new: str) -> None:
        with self.lock:
            if self.state == old:
                self.disk.save(new)
                self.state = new
                print(new)
