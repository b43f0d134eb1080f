"""A host's hashed words are translated where they are displayed."""

from labrpc.simulation.diagnosis_text import displayed


def test_a_bare_name_of_a_host_becomes_its_title():
    assert "UsageError: server 1 has no method" in displayed("UsageError: 1 has no method Raft.vote; it has Raft.ask")


def test_the_name_of_a_class_is_not_taken_for_a_host():
    text = "UsageError: Shop has no method buy; it has sell"
    assert displayed(text) == text
