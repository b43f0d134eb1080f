"""The cluster of part 1A: a coordinator, the storage, and workers w0, w1, … that the test starts.

The output must be correct as soon as any host reports that the job is done: the coordinator through `done()`, or a
worker by returning from `run()`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from typing import Any

from msgspec.structs import replace

from labrpc.base.host_names import host_title
from labrpc.errors import CodeFault, InvariantViolation
from labrpc.wire.journal import Annotated, Controlled, Faulted, Journal, Returned, Sent
from labrpc.wire.journal_search import Search, first, latest, naming
from tester.base.text import listed
from tester.clusters.cluster import Task
from tester.clusters.examining import latest_request, latest_result
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Run
from tester.judge.control_results import RESULT_TYPES, checked
from tester.judge.graded_rules import JOB_ENDS, TASKS_GO_ON, WORKERS_LEAVE, WORKERS_PAUSE
from tester.judge.job_output import ExpectedOutput

__all__ = ["TASK_TIMEOUT", "MapReduceCluster"]

__tracebackhide__ = True

TASK_TIMEOUT = 10.0
"""Seconds after which a coordinator gives a task to another worker."""

PATIENCE = 30.0
"""A timeout in seconds. A job has this long to end after the last fault, and its workers then as long to exit."""

_MANY_REQUESTS = 200
"""A worker that sends the coordinator more requests than this in a second gets a warning."""

_MOST_REQUESTS = 5000
"""With more requests than this in a second, virtual time nearly stands still. A pause of 1 ms is far from that."""

_WRITE_PATIENCE = 3.0
_STORAGE_TIME = 0.1
"""Seconds in which the storage answers a request."""

_TIME_LIMIT = 300.0
_SERVERS = {
    "coordinator": "tester.programs.mapreduce_coordinator:build",
    "storage": "tester.programs.mapreduce_storage:Storage",
}


class MapReduceCluster(ClassCluster):
    """Starts the coordinator and the storage of one job. Methods identify workers by name.

    Args:
        inputs: the contents of each input file, by name.
        job: one of `tester.programs.mapreduce_jobs.JOBS`.
        reduces: the number of reduce tasks.
    """

    protocol = "mapreduce"

    clients_letter = "w"
    passes_timeouts = False

    def __init__(
        self, run: Run, inputs: Mapping[str, str], *, job: str = "count", reduces: int = 3, **options: Any
    ) -> None:
        arguments = {"files": list(inputs), "reduces": reduces, "inputs": dict(inputs)}
        super().__init__(run, _SERVERS, arguments=arguments, patience=_TIME_LIMIT, time_limit=_TIME_LIMIT, **options)
        self._job = job
        self._input_clause = "" if inputs else "; this job has no input files"
        files = "1 input file" if len(inputs) == 1 else f"{len(inputs) or 'no'} input files"
        tasks = "1 reduce task" if reduces == 1 else f"{reduces} reduce tasks"
        self._stage = f"in job {len(run.clusters)} of the test, with {files} and {tasks}"
        self._scenario = f"the test runs a job with {files} and {tasks}"
        self._expected = ExpectedOutput(job, inputs, reduces)
        self._runs: dict[str, Task] = {}
        self.began: dict[str, dict[str, float]] = {"map": {}, "reduce": {}}
        """When each worker first called "map" and "reduce", in seconds, as `began[function][worker]`."""
        self._takes_by_worker: dict[str, dict[str, float]] = {}
        self._was_done = False
        self._requests = Counter[tuple[str, int]]()
        """(worker, second of the run) -> the number of its requests to the coordinator."""
        self._has_warned = False
        self.journal.subscribe(self._annotated, [Annotated])
        self.journal.subscribe(self._count_request, [Sent])

    def worker(self, *, map_takes: float = 0.0, reduce_takes: float = 0.0) -> str:
        """Starts a new worker and returns its name.

        The worker's first call of map takes `map_takes` seconds, and its first call of reduce `reduce_takes` seconds.
        """
        takes = {"map": map_takes, "reduce": reduce_takes}
        arguments = {"job": self._job, "takes": takes}
        client = self.client("tester.programs.mapreduce_worker:WatchedWorker", arguments=arguments)
        self._takes_by_worker[client.name] = dict(takes)

        def run() -> None:
            client.run()
            if client.is_up:
                self._demand_output(f"{host_title(client.name)} has returned from run()", client.name)

        self._runs[client.name] = self.spawn(run)
        return client.name

    def is_at_work(self, worker: str) -> bool:
        """Whether a worker has neither crashed nor returned."""
        return self.coordinator.is_up(worker) and not self._runs[worker].done

    def calls_of(self, worker: str) -> list[tuple[str, str]]:
        """Returns ("map", file) or ("reduce", key) for each call that a worker has made."""
        try:
            return [(str(function), str(subject)) for function, subject in self.control(worker, "calls")]
        except TypeError, ValueError:
            text = f"{host_title(worker)} has changed the tester's record of its map and reduce calls"
            with self.examining():
                raise RESULT_TYPES.broken(text, worker, call="calls").error(CodeFault) from None

    def is_done(self) -> bool:
        """Whether the coordinator reports that the job is done.

        Raises:
            InvariantViolation: the job is reported as done, but the output is wrong.
            AssertionError: the job has been reported as done before, but is not now.
        """
        done = checked("coordinator", "done", self.coordinator.control("coordinator", "done"), self.coordinator)
        if done:
            self._demand_output("done() is True", "coordinator")
            self._was_done = True
        elif self._was_done:
            with self.examining():
                raise JOB_ENDS.failed("done() was True, and is False again; it must stay True once the job is done")
        return done is True

    def wait_for_call(self, worker: str, function: str, *, within: float = PATIENCE, reason: str = "") -> None:
        """Waits until `worker` calls `function` ("map" or "reduce"). All other workers must be busy or down.

        Args:
            within: the time limit in seconds, or 0 if the test has already waited.
            reason: why the worker must get a task, for the verdict. It continues the word "though".

        Raises:
            AssertionError: the job ends or the wait times out before the call.
        """
        deadline = self.now + within
        while not self.wait_until(lambda: worker in self.began[function], within=min(1, deadline - self.now)):
            if (is_done := self.is_done()) or self.now >= deadline:
                text = f"{host_title(worker)} has not called {function}"
                if is_done:
                    text += " before done() was True"
                elif within:
                    text += f" within {within:.3g} s"
                text += f", though {reason or 'the test expects it to get a task'}"
                with self.examining(latest(Sent, source="coordinator", target=worker), latest_request(by=worker)):
                    raise TASKS_GO_ON.failed(text + self._circumstances(), worker)

    def resume_for_one_write(self, worker: str, *, crashes: bool = False) -> None:
        """Lets a paused worker run until it has written a file, and pauses it again before it can rename the file.

        With `crashes`, the worker instead crashes when the file is half written. A worker that writes no file within
        a few seconds keeps running.
        """
        last_method = "Storage.begin_write" if crashes else "Storage.end_write"
        is_watching = True

        def on_request(sent: Sent) -> None:
            nonlocal is_watching
            if is_watching and (sent.source, sent.method) == (worker, last_method):
                is_watching = False
                self.coordinator.clock.at(self.coordinator.now, self.network.pause, worker)

        self.journal.subscribe(on_request, [Sent])
        self.network.resume(worker)
        is_paused = self.wait_until(lambda: not is_watching, within=_WRITE_PATIENCE)
        is_watching = False
        self.sleep(_STORAGE_TIME)
        if crashes and is_paused:
            self.crash(worker, before_effect=1)
            self.network.resume(worker)

    def wait_for_job(self) -> None:
        """Waits until the coordinator reports that the job is done.

        The time limit starts when the last call of map or reduce that the test has slowed down has ended.

        Raises:
            AssertionError: the wait times out, or the output is wrong.
        """
        began = self.coordinator.now
        if not (
            self.wait_until(self.is_done, within=0.3, every=0.1)
            or self._wait_patiently(self.is_done, self.now, self._runs, every=0.5)
        ):
            fault = self._progress_of_output()
            with self.examining(
                latest(Sent, source="coordinator"),
                latest_result("done"),
                first(Controlled, lambda call: call.at >= began, name="done"),
            ):
                raise JOB_ENDS.failed(
                    f"done() is still False after {PATIENCE:g} s; {fault}{self._circumstances()}", "coordinator"
                )

    def finish(self) -> None:
        """Waits until the job is done and all workers have left, and ends the run.

        Raises:
            AssertionError: a wait times out, or the output is wrong.
        """
        self.wait_for_job()
        ended = self.coordinator.now
        for worker, task in self._runs.items():
            if not self._wait_patiently(lambda task=task: task.done, ended / 1e9, [worker]):  # type: ignore[misc]
                self._blame_a_stuck_handler(worker)
                with self.examining(
                    task,
                    latest_request(by=worker, to="coordinator"),
                    latest(Returned, lambda end: end.at <= ended, host="coordinator"),
                ):
                    raise WORKERS_LEAVE.failed(
                        f"{host_title(worker)} is still in run(), {PATIENCE:g} s after the job was done; run() must "
                        f"return when the job ends{self._input_clause}",
                        worker,
                    )
        self.is_done()  # this fails if the job is not done any more
        self.close()

    def handed_out(self, function: str, subject: str) -> Search:
        """Finds the coordinator's replies on which workers began to map the file or to reduce the key `subject`."""

        def search(journal: Journal) -> list[int]:
            replies, found = dict[str, int](), []
            for number, event in enumerate(journal, 1):
                if type(event) is Sent and event.source == "coordinator":
                    replies[event.target] = number
                elif type(event) is Annotated and event.tag == f"{function}()" and event.text.startswith(repr(subject)):
                    found.append(replies.get(event.host, number))
            return found[:2]

        return search

    def left_idle(self, function: str, seconds: float) -> Search:
        """Finds the first call of `function`, and the coordinator's last reply to another worker within `seconds`."""

        def search(journal: Journal) -> list[int]:
            busy, began = next(iter(self.began[function].items()), ("", 0.0))
            end = (began + seconds) * 1e9
            reply = latest(Sent, lambda sent: sent.target != busy and sent.at < end, source="coordinator")
            return first(Annotated, tag=f"{function}()")(journal) + reply(journal)

        return search

    def _blame_a_stuck_handler(self, worker: str) -> None:
        """Fails the run if `worker` is still in run() because the coordinator has not answered it.

        A handler may wait for a task, so call this only long after the end of the job.
        """
        open_calls = self.coordinator.unanswered(len(self.journal))
        messages = {call.message for call in open_calls if call.source.name == worker}
        for sent in self.journal:
            if type(sent) is not Sent or sent.message not in messages:
                continue
            waited = self.now - sent.at / 1e9
            if waited >= TASK_TIMEOUT:  # a request that a polling worker has just sent proves nothing
                with self.examining(latest(Sent, message=sent.message)):
                    raise WORKERS_LEAVE.failed(
                        f"the coordinator has not answered {sent.method} from {host_title(worker)} for {waited:.0f} s, "
                        f"and that worker is still in run(), {PATIENCE:g} s after the job was done",
                        "coordinator",
                    )

    def _wait_patiently(
        self, condition: Callable[[], object], since: float, workers: Collection[str], *, every: float = 0.05
    ) -> bool:
        """Waits for `condition` until `PATIENCE` has passed both `since` and the last slow call of the `workers`."""
        while not condition():
            if self.now >= max(since, self._end_of_slow_calls(workers)) + PATIENCE:
                return False
            self.sleep(every)
        return True

    def _end_of_slow_calls(self, workers: Collection[str]) -> float:
        """Returns when the calls end that the test has slowed down in `workers` so far, or 0 if there are none."""
        ends = [0.0]
        for function, began_by_worker in self.began.items():
            for worker in began_by_worker.keys() & workers:
                if seconds := self._takes_by_worker[worker][function]:
                    ends.append(began_by_worker[worker] + seconds)
        return max(ends)

    def _annotated(self, event: Annotated) -> None:
        if event.tag in ("map()", "reduce()"):
            self.began[event.tag.removesuffix("()")].setdefault(event.host, event.at / 1e9)

    def _count_request(self, sent: Sent) -> None:
        if sent.target != "coordinator" or sent.reply_to:
            return
        key = sent.source, sent.at // 1_000_000_000
        self._requests[key] += 1
        limit = self._requests[key] - 1
        if limit not in (_MANY_REQUESTS, _MOST_REQUESTS):
            return
        text = (
            f"{host_title(sent.source)} has sent the coordinator more than {limit} requests in a second; a worker "
            "without a task must sleep before it asks again"
        )
        if limit == _MOST_REQUESTS:
            self.coordinator.rule_broken(WORKERS_PAUSE.broken(text, sent.source, events=[len(self.journal)]))
        elif not self._has_warned:
            self._has_warned = True
            self.coordinator.warnings.append(text)

    def _progress_of_output(self) -> str:
        """Describes the output of a job that has not ended."""
        outputs = self.control("storage", "outputs")
        if not outputs:  # perhaps no reduce task has run, so a remark on how to write the files would mislead
            return "there is no output file yet"
        return str(self._expected.fault_in(outputs) or "expected True because the output is complete")

    def _demand_output(self, why: str, host: str) -> None:
        """Checks the output. The running task's latest call has just shown that `host` takes the job for done."""
        call = self.latest_call()
        if fault := self._expected.fault_in(self.control("storage", "outputs")):
            half_written = [latest(Sent, source=writer, method="Storage.begin_write") for writer in fault.hosts]
            text = f"{why}, but {fault}{self._input_clause}"
            fault = replace(fault, text=text, hosts=tuple(dict.fromkeys((*fault.hosts, host))))
            raise naming(fault, self.journal, *half_written, _late_requests, call).error(InvariantViolation)

    def _circumstances(self) -> str:
        """Returns clauses on what the test has done that may explain why the job does not go on, or ""."""
        clauses = self._input_clause
        if crashed := [host_title(worker) for worker in self._runs if not self.coordinator.is_up(worker)]:
            clauses += f"; {', '.join(crashed)} crashed"
        if paused := [host_title(worker) for worker in self._runs if self.coordinator.is_paused(worker)]:
            clauses += f"; the test keeps {listed(paused)} paused"
        return clauses


def _late_requests(journal: Journal) -> list[int]:
    """Finds how the worker that came back last went on: its first request, and its first one to the coordinator.

    A worker comes back if the test resumes it, or if it had no reply from the coordinator for `TASK_TIMEOUT`.
    """
    answered: dict[str, int] = {}
    resumed: set[str] = set()
    back: dict[str, int] = {}
    found: list[int] = []
    for number, event in enumerate(journal, 1):
        if type(event) is Faulted and event.kind == "resume":
            resumed.add(event.detail)
        elif type(event) is Sent and event.source == "coordinator":
            answered[event.target] = event.at
        elif type(event) is Sent and not event.reply_to:
            worker = event.source
            if worker in resumed or event.at - answered.get(worker, event.at) >= TASK_TIMEOUT * 1e9:
                if event.target == "coordinator":
                    found = sorted({back.pop(worker, number), number})
                    resumed.discard(worker)
                    answered.pop(worker, None)
                elif worker not in back:
                    found, back[worker] = [number], number
    return found
