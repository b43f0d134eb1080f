"""Says what kind of failure a broken rule stands for. All parts of a report ask here.

Each rule of the lab has a row in `TOPICS`. A course's own rule gets a plain topic from its declaration.
"""

from __future__ import annotations

from typing import Literal, NamedTuple

from labrpc.analysis.recording.recording import Variable
from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.verdict import ASSERTION, RULES, Verdict
from tester.judge.applied_commands import SAME_COMMAND
from tester.judge.convergence import CONVERGES
from tester.judge.elections import MAJORITY, NEW_INDEX, ONE_LEADER, TRUE_ROLE
from tester.judge.graded_rules import SENDS_AGAIN, STEPS_DOWN, SUBMIT_SUCCEEDS
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.log_matching import ONE_ENTRY, SAME_PREFIX, TERMS_RISE
from tester.judge.old_verdicts import OLD
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME, SAME_TERM
from tester.judge.started_commands import STARTED_COMMAND


class Topic(NamedTuple):
    """What a report does about one rule. `topic_of` copies the attributes from `is_safety` on from the `Rule`.

    Attributes:
        failure: "wrong" if an event or a check breaks the rule, "stuck" if the test waits for the cluster in vain,
            "raised" if a thread dies, and "code alone" if neither a subject nor a state explains the failure.
        variable: the variable of Raft whose last write before the blamed event is the decision to show.
        detail: what the arrows show: the entries of the "log", or also the "commit" index.
        picture: "logs" if the logs matter even though the verdict names no entry, and "disk" if a save does.
    """

    failure: Literal["wrong", "stuck", "raised", "code alone"] = "wrong"
    variable: Variable | None = None
    detail: Literal["", "log", "commit"] = ""
    picture: Literal["", "logs", "disk"] = ""
    is_safety: bool = False
    is_progress: bool = False
    is_of_raft: bool = False
    is_local: bool = False
    spares_clerks: bool = False

    @property
    def is_rafts_safety(self) -> bool:
        return self.is_safety and self.is_of_raft


def _rows(topic: Topic, *rule_names: str) -> dict[str, Topic]:
    return dict.fromkeys(rule_names, topic)


_WRONG, _STUCK = Topic(), Topic("stuck")

TOPICS: dict[str, Topic] = {
    # Any code. Some rules of progress are not "stuck", because a test that fails by one was waiting for nothing.
    "threads-survive": Topic("raised"),
    **_rows(Topic("code alone"), "no-race", "is-implemented", "ends-after-kill"),
    **_rows(_STUCK, "no-deadlock", "calls-return", "handlers-return", "not-paused", "run-limit"),
    **_rows(_STUCK, "subject-occurs", "run-completed", "not-skipped", "old"),
    **_rows(_WRONG, "assertion", "error", "time-limit", "run-budget", "no-spin"),
    **_rows(_WRONG, "starts", "no-misuse", "process-works", "result-types", "comes-to-rest", "figure-2"),
    # Raft's elections
    **_rows(_STUCK, "leader-in-time", "same-term"),
    **_rows(Topic(variable=Variable.ROLE), "one-leader", "majority", "true-role"),
    **_rows(Topic(variable=Variable.TERM), "steady-term", "new-timeout"),
    **_rows(_WRONG, "one-vote", "vote-stays", "no-late-vote", "no-late-request", "up-to-date", "offers-its-log"),
    **_rows(_WRONG, "newer-term", "tells-its-term", "timer-reset", "starts-as-follower", "quiet-restart"),
    "steps-down": _WRONG,
    # Raft's log
    **_rows(Topic("stuck", detail="commit", picture="logs"), "applied-in-time", "converges"),
    "sends-again": Topic("stuck", detail="commit"),
    "follows": Topic("stuck", picture="logs"),
    **_rows(Topic(picture="logs"), "consistency-check", "few-rpcs"),
    **_rows(Topic(variable=Variable.LOG), "keeps-acknowledged", "keeps-its-log", "new-index"),
    **_rows(Topic(variable=Variable.LOG), "one-entry", "same-prefix", "terms-rise"),
    **_rows(Topic(variable=Variable.COMMIT, detail="commit"), "on-a-majority", "own-term", "commit-after-check"),
    **_rows(Topic(detail="commit"), "in-order", "same-command", "started-command"),
    **_rows(Topic(variable=Variable.SNAPSHOT), "snapshot-state", "snapshot-ahead", "no-old-snapshot"),
    **_rows(_WRONG, "apply-msg", "no-empty-msg"),
    # Raft's saved state
    **_rows(Topic(variable=Variable.TERM, picture="disk"), "term-saved", "own-vote-saved"),
    **_rows(Topic(picture="disk"), "vote-saved", "entries-saved", "every-term-saved", "recoverable"),
    # Dialogues with one Raft server
    "grants-vote": _STUCK,
    **_rows(_WRONG, "term-stays", "learns-term", "checks-heartbeats", "sends-its-log", "reply-fields"),
    # Stores, locks and state machines
    "submit-succeeds": Topic("stuck", detail="commit"),
    **_rows(_STUCK, "gets-its-result", "same-state"),
    **_rows(_WRONG, "linearizable", "right-result", "known-result", "told-result", "justified-maybe"),
    **_rows(_WRONG, "certain-version", "certain-no-key", "one-holder", "fast-puts", "takes-snapshots"),
    **_rows(_WRONG, "right-count", "distinct-results", "own-result", "unchanged-command"),
    # Shards and transactions
    **_rows(_STUCK, "change-succeeds", "not-left-frozen", "commits-in-time"),
    **_rows(_WRONG, "one-owner", "installs-what-froze", "delete-after-install", "deleted-in-time", "no-lost-put"),
    **_rows(_WRONG, "only-old-is-old", "old-is-refused", "frozen-refuses", "frozen-says-so", "no-stray-request"),
    **_rows(_WRONG, "shard-waits", "move-answers", "right-configuration", "serializable", "justified-conflict"),
    "commit-asks": _WRONG,
    # MapReduce
    **_rows(_STUCK, "tasks-go-on", "job-ends", "workers-leave"),
    **_rows(_WRONG, "workers-pause", "whole-files", "output-files", "key-once", "right-lines", "all-keys"),
}
"""The topics by the rules' names, which never change. Some rules are declared in layers that reports cannot import."""


def topic_of(verdict: Verdict) -> Topic:
    rule = RULES.get(verdict.rule)
    if rule is None:  # a saved failure may name a rule of a course that is not loaded
        return _WRONG
    topic = TOPICS.get(rule.name, _STUCK if rule.kind == "progress" else _WRONG)
    return topic._replace(
        detail=topic.detail or ("log" if rule.part in ("2B", "2D") else ""),
        is_safety=rule.kind == "safety",
        is_progress=rule.kind == "progress",
        is_of_raft=rule.part.startswith("2"),
        is_local=rule.is_local,
        spares_clerks=rule.spares_clerks,
    )


# ------------------------------------------------------------------ the effects that a fact can have
# A course's own rule is in no group, since nothing is known of its causes. Its clues come from its `Cluster.clues`.

NO_LEADER = LEADER_IN_TIME, SAME_TERM
"""The servers do not settle on a leader."""

STALLED = APPLIED_IN_TIME, CONVERGES, SENDS_AGAIN, SUBMIT_SUCCEEDS
"""A command is not applied in time."""

FALSE_LEADER = ONE_LEADER, MAJORITY, TRUE_ROLE, STEPS_DOWN, NEW_INDEX
"""A server acts as a leader without the right to."""

DIVERGED = TERMS_RISE, ONE_ENTRY, SAME_PREFIX, SAME_COMMAND, STARTED_COMMAND, THREADS_SURVIVE
"""Logs contradict each other. The code's own assertions and indices often notice that first, and a thread dies."""

RIGHT_RESULT = "right-result"
"""Given by its name, because the clusters declare this rule, and they import the clues."""

WRONG_RESULT = RIGHT_RESULT, LINEARIZABLE
"""A get or put ends in a result that it must not have."""

UNSPECIFIED = ASSERTION, OLD
"""The verdict may be about anything. These are only for facts that are mistakes in every design."""
