"""What runs took is known to the next session: on this machine, and for the same code."""

from __future__ import annotations

import platform
from pathlib import Path

import pytest

from tester.engine.waiting.run_times import RunTimes


@pytest.fixture
def code(tmp_path) -> Path:
    """A folder with code under test."""
    (tmp_path / "code" / "raft").mkdir(parents=True)
    (tmp_path / "code" / "raft" / "raft.py").write_text("first = 1\n")
    return tmp_path / "code"


@pytest.fixture
def session(tmp_path, code):
    """A session of pytest: its runs are those given, and the next session knows of them."""

    def begin(*runs: tuple[str, float, bool], workers: int = 2, kind: str = "virtual") -> RunTimes:
        times = RunTimes(tmp_path / ".raftlab" / "run-times.json", kind, workers, code)
        for test, seconds, passed in runs:
            times.add(test, seconds, passed=passed)
        times.save()
        return times

    return begin


def test_the_next_session_knows_what_each_test_takes(session):
    session(("a", 1.0, True), ("a", 3.0, False), ("b", 5.0, True))
    assert session().known(["a", "b", "c"]) == ({"a": 2.0, "b": 5.0}, False)


def test_many_runs_say_more_than_earlier_ones_and_a_few_as_much(session):
    session(("a", 1.0, True))
    session(("a", 3.0, True))
    assert session().known(["a"]) == ({"a": 2.0}, False)
    session(*[("a", 4.0, True)] * 5)
    assert session().known(["a"]) == ({"a": 4.0}, False)


def test_of_changed_code_only_runs_that_passed_are_known(session, code):
    session(("a", 2.0, True), ("a", 90.0, False), ("b", 1.0, False))
    (code / "raft" / "raft.py").write_text("first = 2\n")
    assert session().known(["a", "b"]) == ({"a": 2.0}, True)
    session(("b", 3.0, True), ("a", 1.0, False))
    assert session().known(["a", "b"]) == ({"a": 1.0, "b": 3.0}, False)


def test_a_run_alone_takes_less_than_beside_others(session):
    session(("a", 1.0, True), ("b", 1.0, True), workers=1)
    assert session(workers=4).known(["a"]) == ({"a": pytest.approx(1.4)}, False)
    session(("a", 2.0, True), ("c", 1.4, True), workers=4)
    assert session(workers=8).known(["a", "b"])[0] == {"a": 2.0, "b": pytest.approx(1.4)}
    assert session(workers=1).known(["a", "b", "c"])[0] == {"a": 1.0, "b": 1.0, "c": pytest.approx(1.0)}


def test_runs_of_another_kind_and_of_other_code_tell_nothing(session, tmp_path):
    session(("a", 1.0, True))
    assert session(kind="real").known(["a"]) == ({}, False)
    other = RunTimes(tmp_path / ".raftlab" / "run-times.json", "virtual", 2, tmp_path / "elsewhere")
    assert other.known(["a"]) == ({}, False)


def test_runs_of_another_machine_tell_nothing(session, monkeypatch):
    session(("a", 1.0, True))
    monkeypatch.setattr(platform, "node", lambda: "another")
    assert session().known(["a"]) == ({}, False)


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"version": 2}', b"\xff"])
def test_a_damaged_file_is_written_anew(session, tmp_path, content):
    (tmp_path / ".raftlab").mkdir()
    (tmp_path / ".raftlab" / "run-times.json").write_bytes(content)
    assert session().known(["a"]) == ({}, False)
    session(("a", 1.0, True))
    assert session().known(["a"]) == ({"a": 1.0}, False)


def test_without_a_place_to_write_it_is_forgotten(session, tmp_path):
    (tmp_path / ".raftlab").write_text("a file")
    session(("a", 1.0, True))
    assert session().known(["a"]) == ({}, False)
    assert (tmp_path / ".raftlab").read_text() == "a file"
