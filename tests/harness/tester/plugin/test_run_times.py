"""What runs took is known to the next session: on this machine, and for the same folder of code."""

from __future__ import annotations

import platform

import pytest

from tester.plugin.run_times import Record, RunTimes


@pytest.fixture
def session(tmp_path):
    """A session of pytest: its runs are those given, and the next session knows of them."""

    def begin(*runs: tuple[str, float, bool], kind: str = "virtual", code: str = "code") -> RunTimes:
        times = RunTimes(tmp_path / ".raftlab" / "run-times.json", kind, tmp_path / code)
        for seed, (test, seconds, passed) in enumerate(runs):
            times.add(test, seconds, passed=passed, seed=seed)
        times.save()
        return times

    return begin


def test_the_next_session_knows_what_each_test_takes_and_its_first_failure(session):
    session(("a", 1.0, True), ("a", 3.0, False), ("a", 2.0, False), ("b", 5.0, True))
    assert session().records() == {"a": Record(2.0, 3, 2, failed_seed=1), "b": Record(5.0, 1, 0)}


def test_saving_twice_counts_each_run_once(session):
    session(("a", 1.0, False)).save()
    assert session().records() == {"a": Record(1.0, 1, 1, failed_seed=0)}


def test_a_test_that_passes_loses_its_seed_and_keeps_its_counts(session):
    session(("a", 1.0, False))
    session(("a", 3.0, True))
    assert session().records() == {"a": Record(3.0, 2, 1)}


def test_a_pass_with_another_seed_keeps_the_failing_seed(session):
    session(("a", 1.0, True), ("a", 1.0, False))
    session(("a", 1.0, True))
    assert session().records()["a"].failed_seed == 1


def test_runs_of_another_kind_and_of_other_code_tell_nothing(session):
    session(("a", 1.0, True))
    assert session(kind="real").records() == session(code="elsewhere").records() == {}


def test_runs_of_another_machine_tell_nothing(session, monkeypatch):
    session(("a", 1.0, True))
    monkeypatch.setattr(platform, "node", lambda: "another")
    assert session().records() == {}


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"version": 2}', b"\xff"])
def test_a_damaged_file_is_written_anew(session, tmp_path, content):
    (tmp_path / ".raftlab").mkdir()
    (tmp_path / ".raftlab" / "run-times.json").write_bytes(content)
    assert session().records() == {}
    session(("a", 1.0, True))
    assert session().records() == {"a": Record(1.0, 1)}


def test_without_a_place_to_write_it_is_forgotten(session, tmp_path):
    (tmp_path / ".raftlab").write_text("a file")
    session(("a", 1.0, True))
    assert session().records() == {}
    assert (tmp_path / ".raftlab").read_text() == "a file"
