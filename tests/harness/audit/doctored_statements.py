"""One made-up run, and true sentences about it. In `{true|false}`, the second value makes a sentence false."""

from __future__ import annotations

import re
from collections.abc import Iterator

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted, Controlled, Reported, Returned, Saving, Stopped
from tests.harness.audit import statement_checks
from tests.harness.audit.acts import Acts
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.sentences import Sentence
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote
from tests.harness.tester.report.clues.test_relevance import INSTALL, snapshot


def _story() -> Story:
    """Each event takes a millisecond, and an RPC has four. The comments give the time of each line's first event."""
    story = Story()
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=True)  # 0.001 s
    story.rpc("0", "2", VOTE, vote(1), term=1, vote_granted=False)  # 0.005 s

    story.add(Controlled, "c0", 1, "put", encode(("k", "v", 0)))  # 0.009 s
    put = story.send("c0", "0", "KV.put", key="k", value="v", version=0)  # 0.010 s
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)  # 0.012 s
    command = Record("PutArgs", {"key": "k", "value": "v", "version": 0})
    story.add(Applied, "0", encode(Record("ApplyMsg", {"command_valid": True, "command": command, "command_index": 1})))
    story.send("0", "c0", "KV.put", put, err="OK")  # 0.017 s
    story.add(Returned, "c0", 1, encode("OK"))  # 0.019 s

    for _ in range(2):  # 0.020 s and 0.024 s
        story.rpc("0", "2", APPEND, append(1, 1) | {"leader_commit": 1}, term=1, success=False)
    story.rpc("0", "2", INSTALL, snapshot(1, 1), term=1)  # 0.028 s
    story.add(Applied, "2", encode(Record("ApplyMsg", {"snapshot_valid": True, "snapshot_index": 1})))  # 0.032 s
    story.add(Saving, "2", 1, 40, 5, 0)  # 0.033 s
    story.add(Saving, "1", 1, 70, 0, 0)  # 0.034 s
    story.add(Stopped, "2", 1, "crash")  # 0.035 s
    story.add(Booted, "2", 2, 40, 5)  # 0.036 s

    story.add(Controlled, "c1", 2, "get", encode(("k",)))  # 0.037 s
    story.rpc("c1", "0", "KV.get", {"key": "k"}, value="v", version=1, err="OK")  # 0.038 s
    story.add(Returned, "c1", 2, encode(("v", 1, "OK")))  # 0.042 s
    story.add(Booted, "1.0", 1, 0, 0)
    story.rpc("k0", "1.0", "KV.freeze", {"shard": 7, "number": 2}, err="OK")  # 0.044 s
    story.add(Reported, "1", "died", "thread applier died: KeyError: 3", "", "")  # 0.048 s

    story.add(Controlled, "c0", 3, "get", encode(("k",)))
    story.now_ms += 2000
    story.rpc("c0", "1", "KV.get", {"key": "k"}, err="WRONG_LEADER")
    return story


SENTENCES = {
    Check.NAMED_ACT: [
        "server {0|1} asked for votes in term {1|2} at {0.001|0.002} s with last_log_index {0|1}",
        "server {1|2} voted at {0.003|0.001} s for server {0|2} in term {1|2}",
        "server {2|1} refused to vote for server {0|1} in term {1|3}",
        "server {0|1} acts as the leader of term {1|2}",
        "servers 0 and {2|1} had applied index 1",
        "server {0|1} applied index {1|2} at {0.016|0.017} s",
        "server 2, which had been given the snapshot of index {1|2} at {0.032|0.033} s",
        "leader 0 of term 1 sent server {2|1} a request with prev_log_index {1|0} and leader_commit {1|0}",
        "server {1|2} acknowledged entries up to index {1|2} in term 1 at 0.014 s",
        "server {2|1} rejected a request with prev_log_index {1|2}, though it had applied index {1|3}",
        "server {2|1} was told that index {1|2} is committed",
        "server {0|2} announced that index {1|2} is committed",
        "a snapshot reached server {2|1} at {0.029|0.028} s",
        "server {2|1} is behind, because the server had already saved a snapshot",
        "server 1 has {70|40} bytes of Raft state",
        "server 2 crashed at {0.035|0.036} s, and restarted from a snapshot at {0.036|0.035} s",
        "server {1|0}: thread applier died: {KeyError|IndexError}: 3",
        "server {0|1} answered clerk {1|0}'s get({'k'|'j'}) with {OK|NO_KEY}",
        "server 0 answered clerk 1's get('k') with version {1|2}",
        "group {1|2} answered the {freeze|install} of shard {7|8} for configuration {2|3} with OK",
        "in group {1|2}, server 0 answered the freeze of shard 7",
        "clerk {0|1}'s put('k', {'v'|'w'}, version {0|1}) -> {OK|VERSION} (called at {0.009|0.010} s, returned at "
        "{0.019|0.018} s); clerk 0's put was applied at index {1|2} and was answered by server {0|1}",
        "clerk 1's get('k') returned {'v'|'w'} (version {1|2}); the request was answered by server {0|1}",
        "clerk {0|1} did not return from get() within 2 s, though {1|2} of its RPCs returned a reply",
    ],
    Check.COUNTED_ACTS: [
        "server 2 has rejected that request {2|3} times in a row since {0.022|0.023} s",
        "in the last 1 s clerk {0|1} sent get('k') {1|2} times",
    ],
    Check.DENIED_ACT: [
        "server {1|0} sent no request for votes in term 1",
        "clerk 0's put('k', version 0) returned OK, but no server answered {VERSION|OK}",
    ],
}
CHECKS = set(SENTENCES)

_CHOICE = re.compile(r"\{([^|]*)\|([^}]*)\}")


def truth_of(sentence: str) -> str:
    return _CHOICE.sub(r"\1", sentence)


def lies_of(sentence: str) -> Iterator[str]:
    """Yields `sentence` with one false value at a time."""
    for choice in _CHOICE.finditer(sentence):
        yield truth_of(sentence[: choice.start()] + choice[2] + sentence[choice.end() :])


def audit_of(text: str, audit: Audit | None = None) -> Audit:
    audit = audit or Audit()
    journal = _story().events
    statement_checks.examine(Sentence(text, (), journal), Acts(journal), audit)
    return audit


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    sentence = SENTENCES[check][0]
    audit_of(next(lies_of(sentence)) if is_doctored else truth_of(sentence), audit)
