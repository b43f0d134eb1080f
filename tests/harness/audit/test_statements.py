"""The audit refutes a sentence in which one value is false, and skips the words that it does not understand."""

from __future__ import annotations

import pytest

from labrpc.wire.journal import Saving
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.report.clues.refusing import conflict_kept
from tester.trace.run_elements import Note
from tests.harness.audit import statement_checks
from tests.harness.audit.acts import Acts
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.doctored_statements import SENTENCES, audit_of, lies_of, truth_of
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.statements import VERBS, statements_in
from tests.harness.tester.report.clues.test_claims import APPEND, Story, append
from tests.harness.tester.report.clues.test_relevance import apply

CASES = [(check, sentence) for check, sentences in SENTENCES.items() for sentence in sentences]


@pytest.mark.parametrize(("check", "sentence"), CASES, ids=[truth_of(sentence)[:60] for _, sentence in CASES])
def test_each_value_of_a_sentence_is_checked(check, sentence):
    true = audit_of(truth_of(sentence))

    assert true.looks[check]
    assert true.problems == []
    assert [lie for lie in lies_of(sentence) if check not in audit_of(lie).failed] == []


def test_each_verb_has_a_doctored_sentence():
    statements = [statement for _, sentence in CASES for statement in statements_in(truth_of(sentence))]

    assert {(verb.act, verb.is_denial) for verb in VERBS} <= {(each.act, each.is_denial) for each in statements}


@pytest.mark.parametrize(
    "text",
    [
        "server 1 has mislaid index 9 of term 7",
        "server 1 has not applied index 9",
        "no server applied index 9 within 10 s",
        "the test waited until server 1 applied index 9",
        "if server 1 restarted at 9.000 s, it would lose its vote",
        "server 1 would restart, and then it applied index 9",
        "a copy of server 1 was started; it voted for server 2 in term 9",
        "server 1 has never restarted and applied index 9",
        "server 1 applied index 9 or a snapshot",
        "a client of server 1 sent 9 requests",
        "server 1 sent 900 requests per second",
        "server 1 did not return from get() within 30 s",
        "clerk 0's acquire() returned at 9.000 s",
        "the request was answered by server 2",
    ],
)
def test_words_that_state_no_known_act_are_skipped_and_not_refuted(text):
    assert not audit_of(text).looks


def test_a_pronoun_may_stand_for_a_host_without_a_name():
    assert audit_of("server 1 follows another server, which had applied index 1").problems == []


def test_the_audit_refutes_a_snapshot_that_was_an_empty_argument(monkeypatch):
    story = Story()
    apply(story, "1", 1)
    story.add(Saving, "1", 1, 10, 0, 0)
    story.rpc("0", "1", APPEND, append(1, 0, 1), term=1, success=True)
    monkeypatch.setattr(Note, "has_snapshot", property(lambda note: note.snapshot_size >= 0))

    [clue] = story.clues(conflict_kept, KEEPS_ACKNOWLEDGED.broken("", "1", term=1, index=2))
    statement_checks.examine(Sentence(clue, (), story.events), Acts(story.events), audit := Audit())

    [(check, subject)] = audit.problems
    assert check is Check.NAMED_ACT
    assert subject.startswith("'because the server had already saved a snapshot'")
