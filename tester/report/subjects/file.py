"""Describes a file of a MapReduce job: the task that wrote it, and the task that wrote the input of that one."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from difflib import SequenceMatcher

from tester.clusters.mapreduce_cluster import TASK_TIMEOUT
from tester.judge.job_output import ALL_KEYS
from tester.report.subjects.subject import ServiceCase, Subject
from tester.report.subjects.traffic import Exchange

_MOST_VERSIONS = 2


@dataclass(eq=False)
class _Task:
    """What a worker did in the storage between two of its requests to the coordinator."""

    assignment: Exchange | None
    reads: list[Exchange] = field(default_factory=list)
    report: Exchange | None = None

    @property
    def marks(self) -> set[str]:
        """The coordinator's answer and the first input. Two attempts at one task share at least one of these."""
        answers = [repr(self.assignment.reply.body)] if self.assignment and self.assignment.reply else []
        return {*answers, *(read.request.body for read in self.reads[:1])}


@dataclass(eq=False)
class _Version:
    """The contents that `task` has written. `requests` are the write, and the renames that have led to `name`."""

    name: str
    task: _Task
    requests: list[Exchange]


class File(Subject):
    """A file is followed back through the storage. If it was never written, the task that owes it stands in."""

    def __init__(self, case: ServiceCase, name: str) -> None:
        super().__init__(case)
        self._tasks: list[_Task] = []
        self._open_tasks: dict[str, _Task] = defaultdict(lambda: _Task(None))
        """For each worker, what it has done since its last request to the coordinator."""
        self._versions: dict[str, list[_Version]] = defaultdict(list)
        self._read_the_storage()
        self._readers = [task for task in (*self._tasks, *self._open_tasks.values()) if task.reads]
        self._name = name or self._poorest_output()
        self._lineage = self._versions[self._name][-_MOST_VERSIONS:]
        self._late = self._late_for(self._reducer())
        self._input = self._likeliest_input(self._lineage[-1].task) if self._lineage and not self._late else None
        if self._input is not None:
            self._lineage[:0] = self._before(self._input)[-_MOST_VERSIONS:]
        self._stand_in = None if self._lineage else self._lost_task() or self._likeliest_task()

    def _read_the_storage(self) -> None:
        for exchange in (each for each in self.case.exchanges if each.reply):
            task = self._open_tasks[exchange.sender]
            match exchange.request.method, exchange.request.body, exchange.reply and exchange.reply.body:
                case "Storage.read", str(), _:
                    task.reads.append(exchange)
                case "Storage.begin_write", (str(name), *_), _:
                    self._versions[name].append(_Version(name, task, [exchange]))
                case "Storage.rename", (str(old), str(new)), True:
                    for source in self._versions[old][-1:]:
                        self._versions[new].append(_Version(new, source.task, [*source.requests, exchange]))
                case _ if exchange.request.target == "coordinator":
                    task.report = exchange
                    self._tasks.append(task)
                    self._open_tasks[exchange.sender] = _Task(exchange)

    def _poorest_output(self) -> str:
        """If keys are missing, returns an output whose task began too early, or else one that has the fewest inputs."""

        def poverty(output: _Version) -> tuple[bool, int, int]:
            return self._late_for(output.task) is not None, -len(output.task.reads), output.requests[-1].order

        outputs = [versions[-1] for name, versions in self._versions.items() if name.startswith("out-") and versions]
        return max(outputs, key=poverty).name if outputs else ""

    def _reducer(self) -> _Task | None:
        """Returns the task that has written the file if that is an output, and otherwise one that has read it."""
        if self._lineage and self._name.startswith("out-"):
            return self._lineage[-1].task
        return next((task for task in self._readers if self._name in (read.request.body for read in task.reads)), None)

    def _late_for(self, reducer: _Task | None) -> _Task | None:
        """Returns a map task that no worker had ended when the coordinator handed out `reducer`."""
        if reducer is None or (assignment := reducer.assignment) is None:
            return None
        # A report counts even without an answer, because the coordinator may hold that back until it has work.
        requests = (each.request for each in self.case.exchanges if each.request.target == "coordinator")
        last_reports = {request.source: request.order for request in requests if request.order < assignment.order}
        map_by_read = {task.reads[0]: task for task in self._readers if self._is_of_the_jobs_input(task.reads[0])}
        ended_inputs = {read.request.body for read in map_by_read if read.order < last_reports.get(read.sender, 0)}
        return next((task for read, task in map_by_read.items() if read.request.body not in ended_inputs), None)

    def _is_of_the_jobs_input(self, read: Exchange) -> bool:
        """Whether `read` has found a file that no worker has written."""
        return read.reply is not None and read.reply.body is not None and not self._versions.get(read.request.body)

    def _before(self, read: Exchange) -> list[_Version]:
        return [version for version in self._versions[read.request.body] if version.requests[-1].order < read.order]

    def _likeliest_input(self, task: _Task) -> Exchange | None:
        """Returns the task's read of the file that had been written most often. Among equals, the last one wins."""
        reads = [read for read in reversed(task.reads) if self._before(read)]
        return max(reads, key=lambda read: len(self._before(read)), default=None)

    def _lost_task(self) -> _Task | None:
        """Returns a task whose worker is overdue, and which no other worker has ended. An answer "wait" is no task."""
        ended_marks = {mark for task in self._tasks for mark in task.marks}
        overdue_at = self.case.trace.end - TASK_TIMEOUT * 1e9
        for task in self._open_tasks.values():
            if task.assignment and task.assignment.request.sent < overdue_at and ended_marks.isdisjoint(task.marks):
                return task
        return None

    def _likeliest_task(self) -> _Task | None:
        """Returns the ended task that wrote the most similar name, or else the last one that has reported anything."""
        likeness: dict[_Task, int] = defaultdict(int)
        for version in (version for versions in self._versions.values() for version in versions):
            likeness[version.task] = max(
                likeness[version.task], SequenceMatcher(None, version.name, self._name).find_longest_match().size
            )
        reported = [task for task in self._tasks if task.reads or (task.report and task.report.request.body)]
        return max(reversed(reported), key=lambda task: likeness[task], default=None)

    def touches(self, exchange: Exchange) -> bool:
        if self._late is not None and exchange in (self._late.assignment, self._late.report):
            return True
        if self._stand_in is not None:
            return exchange in (self._stand_in.assignment, self._stand_in.report)
        is_a_step = any(exchange in (version.task.assignment, version.requests[-1]) for version in self._lineage)
        return is_a_step or exchange is self._input

    def last_right(self) -> int:
        return 0

    def may_change(self, exchange: Exchange) -> bool:
        if self._stand_in is not None:
            return exchange is self._stand_in.report
        return any(exchange is version.requests[-1] for version in self._lineage)

    @property
    def witness(self) -> Exchange | None:
        """The coordinator's last answer matters only if the file was not ready, because it let the worker go on."""
        if self._lineage and self._lineage[-1].task.report is not None:
            # Keys are missing if the coordinator hands out a reduce task before all of its input is there.
            return self._lineage[-1].task.assignment if self._late or self.case.verdict.breaks(ALL_KEYS) else None
        answers = [each for each in self.case.exchanges if each.request.target == "coordinator" and each.reply]
        own_answers = [each for each in answers if each.sender in self.case.verdict.hosts[-1:]]
        return next(reversed(own_answers or answers), None)

    def related_to(self, change: Exchange) -> list[Exchange]:
        """Returns the write of the input, and the report on which the coordinator's suspect answer was based."""
        writes = [self._before(self._input)[-1].requests[-1]] if self._input else []
        answered_at = self.witness.order if self.witness else 0
        reports = [task.report for task in self._tasks if task.reads and task.report]
        return [*writes, *[report for report in reports if report.order < answered_at][-1:]]
