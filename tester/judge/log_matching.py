"""Checks Log Matching on the entries that leaders send: an index and a term identify an entry and all before it."""

from __future__ import annotations

from labrpc.base.verdict import Rule
from tester.judge.raft_check import Check, RaftGroup
from tester.trace.raft_exchanges import Append

TERMS_RISE = Rule(
    "terms-rise",
    "The terms of the entries in a log never decrease from one entry to the next.",
    "Fig. 2, AppendEntries receiver 3",
    kind="safety",
    part="2B",
    observes="The entries that a leader sends, and the last entry that a candidate reports.",
    infers="That a candidate really has the entry that it reports. A probe of its disk must confirm this.",
)
ONE_ENTRY = Rule(
    "one-entry",
    "During its term, a leader creates at most one entry at each index.",
    "§5.3",
    kind="safety",
    part="2B",
    observes="The entries that leaders send.",
)
SAME_PREFIX = Rule(
    "same-prefix",
    "If two logs have an entry with the same index and term, they agree on all the entries before it.",
    "§5.3",
    kind="safety",
    part="2B",
    observes="The entries that leaders send.",
)


class LogMatching(Check):
    """Compares each entry with the first entry that was sent with the same index and term."""

    reads_logs = True

    def __init__(self, group: RaftGroup) -> None:
        super().__init__(group)
        self._sent: dict[tuple[int, int], tuple[int, int]] = {}
        """(a leader's term, index) -> (the term of the entry that the leader first sent there, the event number)."""

    def on_append(self, append: Append) -> None:
        for index, term, command, before, server in self.logs.news:
            first_term, event = self._sent.setdefault((append.term, index), (term, append.message.order))
            if term < before:
                text = f"server {server} sent an entry of term {term} at index {index}, after one of term {before}"
                is_reached = self.trace.newest_term >= before
                why = (
                    "but terms never decrease along a log (§5.3)"
                    if is_reached
                    else "though no server has sent a message in the higher term"
                )
                self.fail(TERMS_RISE, f"{text}, {why}", server, term=term, index=index)
            first = self.logs.entries[index, term]
            if first.command is not command and first.command != command:
                who = f"servers {first.sender} and {server}" if first.sender != server else f"server {server}"
                text = (
                    f"{who} sent different entries for index {index} of term {term} (§5.3, Log Matching: a leader "
                    "creates at most one entry at an index in its term)"
                )
                facts = self.facts_of_disputed(command)
                self.fail(ONE_ENTRY, text, server, first.sender, term=term, index=index, **facts)
            if first.previous_term != before:
                who = f"servers {first.sender} and {server}" if first.sender != server else f"server {server} twice"
                text = (
                    f"logs agree at index {index} (term {term}), but not before it; {who} sent that entry, once after "
                    f"an entry of term {first.previous_term} and once after one of term {before} (§5.3, Log Matching: "
                    "logs that agree at an entry agree on all before it)"
                )
                self.fail(SAME_PREFIX, text, server, first.sender, term=term, index=index)
            if first_term != term:
                text = (
                    f"server {server}, the leader of term {append.term}, sent two different entries for index "
                    f"{index}; it first sent one of term {first_term}, and later one of term {term} (§5.3: a leader "
                    "never overwrites its own entries)"
                )
                self.fail(ONE_ENTRY, text, server, term=term, index=index, earlier=event)
