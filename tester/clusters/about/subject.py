"""The mark `about`, and the check that a test's required behaviours have occurred in a run."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import pytest

from labrpc.base.verdict import Rule
from labrpc.errors import UsageError
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.clusters.situations.situation import Situation
from tester.clusters.storm.small_scenario import SMALL
from tester.judge.scope import Scope

__tracebackhide__ = True

SUBJECT_OCCURS = Rule(
    "subject-occurs",
    "The situation that a test is meant to check, such as a snapshot being taken, actually occurs during the test.",
    kind="progress",
)


@dataclass(frozen=True)
class Subject:
    """A situation that must occur in a test's last cluster.

    Attributes:
        has_occurred: checks, without changing the cluster, whether the situation occurred. In doubt it returns False.
        bring_about: causes the situation in any correct solution, on a network without faults, and checks the outcome.
    """

    has_occurred: Callable[[Any], bool]
    bring_about: Callable[[Any], object]

    def demand(self, cluster: Cluster) -> None:
        """Causes the situation if it has not occurred yet, whether by chance or because of the solution's design.

        A shrunk run never omits these steps.

        Raises:
            AssertionError: the situation still does not occur, or the solution fails in it.
        """
        if self.has_occurred(cluster):
            return
        cluster.events.are_certain = cluster.network.events.are_certain = True
        cluster.network.heal()
        cluster.network.reliable = True
        self.bring_about(cluster)


def about(*topics: Rule | Subject | Situation) -> pytest.MarkDecorator:
    """Marks a test with its topics: the rules that can fail the test, and the behaviours that must occur in it.

    A rule that shows only a risk costs all points of a test that is about it.
    Each scripted situation among the topics is played after the test, on a cluster of its own.
    The mark also works as `pytestmark`, for a whole file.

    Raises:
        UsageError: a topic is not a rule, a required behaviour or a situation.
    """
    for topic in topics:
        if not isinstance(topic, Rule | Subject | Situation):
            raise UsageError(f"about() takes Rule and Subject objects, not {topic!r}; import one, such as TIMER_RESET")
    return pytest.mark.about(*topics)


class Topics(NamedTuple):
    """The rules, required behaviours and situations that the marks of one test declare."""

    scope: Scope = Scope()
    subjects: tuple[Subject, ...] = ()
    situations: tuple[Situation, ...] = ()

    @classmethod
    def of(cls, part: str, marks: Iterable[pytest.Mark]) -> Topics:
        """Collects the topics from `marks`, which list the test's own marks before those of its file.

        In the result, the file's required behaviours come first, because they are the most basic.
        """
        marks = list(marks)
        topics = [topic for mark in reversed(marks) if mark.name == "about" for topic in mark.args]
        rules = frozenset(topic for topic in topics if isinstance(topic, Rule))
        subjects = tuple(topic for topic in topics if isinstance(topic, Subject))
        scope = Scope(part, rules, gives_partial_credit=any(mark.name == "partial_credit" for mark in marks))
        return cls(scope, subjects, tuple(topic for topic in topics if isinstance(topic, Situation)))

    def demand_subjects(self, run: Run) -> None:
        """Calls `Subject.demand` for each behaviour, and plays the situations. Call it after the test has returned."""
        if run.plan.overrides.get(SMALL):  # a hunt's small scenario stays small
            return
        for subject in self.subjects:
            if not run.clusters or not isinstance(cluster := run.clusters[-1], Cluster):
                raise UsageError(
                    "the test's `about` mark names a Subject, but the test has built no cluster; remove the mark"
                )
            subject.demand(cluster)
        for situation in self.situations:
            if missed_step := situation.play(run):
                run.missed_situations.append((situation.action, missed_step))
