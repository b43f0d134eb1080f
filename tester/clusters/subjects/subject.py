"""The mark `about`, and how a run is held to it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import pytest

from labrpc.base.verdict import Rule
from labrpc.errors import UsageError
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.clusters.storm.small_scenario import SMALL
from tester.judge.scope import Scope

__all__ = ["SUBJECT_OCCURS", "Subject", "Topics", "about"]
__tracebackhide__ = True

SUBJECT_OCCURS = Rule("subject-occurs", "What a test is about occurs in it.", kind="progress")


@dataclass(frozen=True)
class Subject:
    """Something that must occur in a test's last cluster.

    Attributes:
        has_occurred: reads that from the cluster, and changes nothing. In doubt it returns False.
        bring_about: makes it occur in any correct solution, on a network without faults, and checks the outcome.
    """

    has_occurred: Callable[[Any], bool]
    bring_about: Callable[[Any], object]

    def demand(self, cluster: Cluster) -> None:
        """Brings it about if the seed or the solution's design has avoided it. No shrunk run leaves these steps out.

        Raises:
            AssertionError: it does not occur, or the solution fails then.
        """
        if self.has_occurred(cluster):
            return
        cluster.events.are_certain = cluster.network.events.are_certain = True
        cluster.network.heal()
        cluster.network.reliable = True
        self.bring_about(cluster)


def about(*topics: Rule | Subject) -> pytest.MarkDecorator:
    """Marks a test, or as `pytestmark` all tests of a file. These rules fail it, and these subjects must occur in it.

    Raises:
        UsageError: a topic is neither a rule nor a subject.
    """
    for topic in topics:
        if not isinstance(topic, Rule | Subject):
            raise UsageError(f"about takes Rule and Subject objects, not {topic!r}; import one, such as TIMER_RESET")
    return pytest.mark.about(*topics)


class Topics(NamedTuple):
    """What the marks of one test say."""

    scope: Scope = Scope()
    subjects: tuple[Subject, ...] = ()

    @classmethod
    def of(cls, part: str, marks: Iterable[pytest.Mark]) -> Topics:
        """`marks` come the nearest first. The subjects of a whole file are the most basic, so they are due first."""
        topics = [topic for mark in reversed(list(marks)) if mark.name == "about" for topic in mark.args]
        rules = frozenset(each for each in topics if isinstance(each, Rule))
        return cls(Scope(part, rules), tuple(each for each in topics if isinstance(each, Subject)))

    def demand_subjects(self, run: Run) -> None:
        """Must be called when the test has returned; see `Subject.demand`."""
        for subject in () if run.plan.overrides.get(SMALL) else self.subjects:  # a hunt's small scenario stays small
            if not run.clusters or not isinstance(cluster := run.clusters[-1], Cluster):
                raise UsageError("the test is about a subject, but has built no cluster; remove its mark `about`")
            subject.demand(cluster)
