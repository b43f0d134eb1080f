"""A cluster whose servers and clients are classes that the test picks from the solution under test.

It is meant for parts that have no cluster of their own:

    cluster = solution_cluster("twophase:Participant", 3)
    cluster.client("twophase:Client").commit()

It offers the same features as `tester.clusters.own_cluster.OwnCluster`. Classes are named by strings, because only
hosts may import a solution.
"""

from __future__ import annotations

from typing import Any

from labrpc.errors import UsageError
from tester.clusters.own_cluster import ClassCluster
from tester.parts import PACKAGES

__all__ = ["SolutionCluster"]

__tracebackhide__ = True


class MethodTimedOut(TimeoutError, AssertionError):
    """A method of the solution has raised `TimeoutError`. If the test does not catch this, the solution has failed."""


class SolutionCluster(ClassCluster):
    """Starts servers from classes that the solution defines. The arguments are those of `ClassCluster`.

    Raises:
        UsageError: a class is not in the packages of any part.
    """

    def control(self, host: str, method: str, *args: Any) -> Any:
        try:
            return super().control(host, method, *args)
        except TimeoutError as error:
            raise MethodTimedOut(str(error)) from None

    def _boot_object(self, host: str, cls: str, **more: Any) -> None:
        if cls.partition(":")[0].partition(".")[0] not in PACKAGES:
            raise UsageError(
                f"class {cls} is in none of the packages {', '.join(PACKAGES)}; add its package to the part's "
                "`packages` in course.toml"
            )
        super()._boot_object(host, cls, **more)
