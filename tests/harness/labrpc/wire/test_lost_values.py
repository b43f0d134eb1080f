"""A value that a dataclass does not carry gives a warning, and a constant does not."""

from __future__ import annotations

import contextlib

import pytest

from labrpc.base.code_rules import LOST_VALUE
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster
from tester.clusters.run import Run

OFFICE = """
from dataclasses import dataclass

from labrpc import message

@message
@dataclass
class Task:
    number: int
    reduces = 0

class Office:
    def constant(self):
        return Task(1)

    def assigned(self):
        task = Task(1)
        task.reduces = 3
        return task

    def in_a_list(self):
        return [self.constant(), self.assigned()]
"""


@pytest.mark.parametrize(
    ("method", "warnings"), [("constant", []), ("assigned", [LOST_VALUE]), ("in_a_list", [LOST_VALUE])]
)
def test_only_a_value_that_is_lost_gives_a_warning(tmp_path, monkeypatch, method, warnings):
    (tmp_path / "office.py").write_text(OFFICE)
    monkeypatch.syspath_prepend(tmp_path)
    with contextlib.closing(Run(1)) as run:
        cluster = OwnCluster(run, "office:Office", 2, settings=ProjectSettings(tmp_path))
        for server in (0, 0, 1):
            cluster.server(server).call(method)

        assert [warning.rule for warning in cluster.coordinator.diagnosed] == warnings
