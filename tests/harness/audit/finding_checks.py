"""Compares what findings, clues and verdicts say about a server's own state with the witness; see sentences.py."""

from __future__ import annotations

from tests.harness.audit.checks import Check
from tests.harness.audit.designs import State
from tests.harness.audit.sentences import Sentence, phrase


def _last_states(sentence: Sentence, host: str) -> list[State]:
    return sentence.witness.states(host, sentence.end_ns)


def _terms_as(sentence: Sentence, host: str, role: str) -> set[int]:
    states = sentence.witness.history(host, sentence.end_ns)
    assert states, "the server could not be read"
    return {state.term for state in states if state.role == role}


@phrase(Check.OWN_COMMIT_INDEX, r"^server (\S+) (?:was told|announced) that index (\d+) .*, but its [\w ]+ is (\d+)$")
def _own_commit_index(sentence, host, index, own):
    assert int(own) < int(index)
    assert any(state.commit == int(own) for state in _last_states(sentence, host))


@phrase(Check.OWN_LOG_LENGTH, r"^server ([\d.]+).* of its (\d+) log entries")
def _own_log_length(sentence, host, length):
    assert any(state.log.last == int(length) for state in _last_states(sentence, host))


@phrase(Check.PRESENT_ROLE, r"server ([\d.]+)(?:,| is| is still) (?:a|the) (follower|candidate|leader)(?:[,;]|$)")
def _present_role(sentence, host, role):
    assert any(state.role == role for state in _last_states(sentence, host))


@phrase(Check.LEADER_OF_A_TERM, r"leader ([\d.]+) of term (\d+)|server ([\d.]+) (?:is|was) the leader of term (\d+)")
def _leader_of_a_term(sentence, *groups):
    host, term = filter(None, groups)
    assert int(term) in _terms_as(sentence, host, "leader")


@phrase(
    Check.NO_CANDIDACY,
    r"server (\S+) (?:never|did not|has not|was not|was never) "
    r"(?:ran|run|stood|stand|(?:became |become )?a candidate|start(?:ed)? an election) (?:for|in) term (\d+)",
)
def _no_candidacy(sentence, host, term):
    assert int(term) not in _terms_as(sentence, host, "candidate")


PHRASES = _own_commit_index, _own_log_length, _present_role, _leader_of_a_term, _no_candidacy
