"""Compares what findings say about a server's own commit index with its recorded fields; see sentences.py."""

from __future__ import annotations

from tests.harness.audit.checks import Check
from tests.harness.audit.recorded_fields import RecordedFields
from tests.harness.audit.sentences import Sentence, phrase


def _last_commit_index(sentence: Sentence, host: str) -> int | None:
    """Returns the server's commit index at the end of the run, or None if the design's fields are not known."""
    states = RecordedFields(sentence.recording).incarnations(host)[-1]
    values = [state.commit for state in states if state.commit is not None and state.at <= sentence.end_ns]
    return values[-1] if values else None


@phrase(Check.OWN_COMMIT_INDEX, r"^server (\S+) (?:was told|announced) that index (\d+) .*, but its \w+ is (\d+)$")
def _own_commit_index(sentence, host, index, own):
    assert int(own) < int(index)
    assert _last_commit_index(sentence, host) in (None, int(own))


@phrase(Check.HAS_NOT_COMMITTED, r"^leader (\S+) has not committed index (\d+), which")
def _has_not_committed(sentence, host, index):
    assert (_last_commit_index(sentence, host) or 0) < int(index)


PHRASES = _own_commit_index, _has_not_committed
