"""A process that does one job after the other: python -P -m tester.course.grade.worker FD FOLDER.

    Task --FD--> worker: the submission's files into FOLDER/trees/DIGEST, one graded test on them --FD--> Result
                  \\-- its fork server --fork--> a process for each server and clerk: there the submission's code runs

Nothing of a submission runs in this process: it is read, compiled and drawn here, no more. When the other end of the
socket is gone the worker ends, at the next heartbeat at the latest, and all processes below it with it.
"""

from __future__ import annotations

import gc
import os
import shutil
import socket
import sys
import threading
import time
import traceback
from collections.abc import Callable, Sequence
from pathlib import Path

from msgspec.structs import replace

from labrpc.errors import HarnessError
from labrpc.hosts.fork_server import innermost_site
from labrpc.virtual.processes import ProcessMachines
from labrpc.wire.socket_messages import receive, send
from tester.base.course_parts import use_inherited_course
from tester.clusters.run import Run
from tester.course.grade import grading_options, process_usage
from tester.course.grade.artefacts import DRAWN_EVENTS, NO_REPLAY, artefacts_of, replay_command
from tester.course.grade.jobs_and_outcomes import Job
from tester.course.grade.submission_names import is_name
from tester.course.grade.worker_messages import TOKEN, Beat, Task, decode_task, encode
from tester.engine import interrupts
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import graded_test
from tester.engine.result import Result, storable
from tester.report.failures.evidence import Evidence
from tester.report.failures.second_run import later_symptoms

__all__ = ["answer_of", "main", "run_worker"]

BEAT_S = 1.0
"""Seconds between two signs of life."""

_SYMPTOMS_S = 5.0
"""Seconds of the run's clock in which later symptoms are looked for."""
_MOST_SENTENCE = 2_000
_JOBS_A_COLLECTION = 20


def answer_of(job: Job, solution: Path, *, explain: bool, wall_limit_s: float) -> Result:
    """Does `job` on the code in `solution`; called on the main thread.

    Args:
        explain: whether the artefacts of a run that fails are wanted.
    """
    began, wall_began, cpu_began = time.process_time(), time.monotonic(), _cpu_below()
    try:
        run = Run(job.seed, grading_options.options(solution))
        watch = _Watch(run, wall_limit_s)
        test = graded_test(job.test)
        with test.source_hidden_if_secret(), attempt(test, run, during=watch) as made:
            answer = _judge(made, watch, solution, explain=explain)
    except Exception as error:  # whatever it is, it is not the submission's
        answer = Result(fault="".join(traceback.format_exception(error)))
    cpu_s = time.process_time() - began + max(0.0, _cpu_below() - cpu_began)
    return replace(answer, cpu_s=round(cpu_s, 3), wall_s=round(time.monotonic() - wall_began, 3))


def _cpu_below() -> float:
    return sum(map(process_usage.cpu_seconds, process_usage.below(os.getpid())))


def _judge(made: Attempt, watch: _Watch, solution: Path, *, explain: bool) -> Result:
    run, error = made.run, made.error
    result = Result.of(made)
    if error is None or result.fault:
        return result
    replay = NO_REPLAY if graded_test(made.test.name).is_secret else replay_command(made.test.name, run.seed)
    submission = f"{solution.resolve()}{os.sep}"  # students know their files without it
    evidence = Evidence(run, error, made.test.name, replay, most_events=DRAWN_EVENTS[0], unnamed=submission)
    assert evidence.verdict is not None
    sentence = evidence.verdict.text[:_MOST_SENTENCE]
    if result.is_over and watch.site():
        sentence += f"; half a second before that a server was at {watch.site()}"
    artefacts = {}
    if explain and run.clusters:
        symptoms = [] if result.is_over else later_symptoms(made, within_s=_SYMPTOMS_S)
        artefacts = artefacts_of(evidence, symptoms)
    verdict = storable(evidence.verdict, text=sentence, unnamed=submission)
    return replace(result, verdict=verdict, busy=watch.busy if result.is_over else None, artefacts=artefacts)


# ------------------------------------------------------------------ a run that takes too long


class _Watch:
    """In the last half of the wall limit: how busy the run's servers are, and shortly before the end where one is.

    A run whose servers computed is slow; one whose servers did not was kept waiting, or the supervisor took that time.

    While it is on, the test fails when the wall limit is over.
    """

    def __init__(self, run: Run, limit_s: float) -> None:
        self._run = run
        self._limit_s = limit_s
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._look, name="watch", daemon=True)
        self.busy: float | None = None
        self._stacks: list[str] = []

    def site(self) -> str:
        """The submission's line, "" if it is not known."""
        files = self._run.options.bundle().files
        return next(filter(None, (innermost_site(stack, files) for stack in self._stacks)), "")

    def __enter__(self) -> _Watch:
        self._thread.start()
        self._lift = interrupts.limit_wall_time(self._limit_s)
        return self

    def __exit__(self, *_: object) -> None:
        self._lift()
        self._ended.set()
        self._thread.join()

    def _look(self) -> None:
        if self._ended.wait(self._limit_s / 2):
            return
        at, used = time.monotonic(), _cpu_below()
        if self._ended.wait(max(0.0, self._limit_s / 2 - 0.5)):
            return
        if used:
            self.busy = round((_cpu_below() - used) / (time.monotonic() - at), 2)
            machines = [cluster.machines for cluster in self._run.clusters]
            self._stacks = [stack for its in machines if isinstance(its, ProcessMachines) for stack in its.stacks()]


# ------------------------------------------------------------------ the process


def _tree(task: Task, trees: Path) -> Path:
    """The folder of the submission of `task`. There is one at a time in `trees`, under a name of ours.

    Raises:
        HarnessError: its files did not come along, and are not here.
    """
    path = trees / task.job.digest
    if task.files is not None:
        shutil.rmtree(trees, ignore_errors=True)
        path.mkdir(parents=True)
        for name, content in task.files.items():
            if not is_name(name):
                raise HarnessError(f"{name!r} is no name of a student's file")
            (path / name).parent.mkdir(parents=True, exist_ok=True)
            (path / name).write_bytes(content)
    elif not path.is_dir():
        raise HarnessError(f"the files of {task.job.digest} are not here")
    return path


def main(connection: socket.socket, folder: Path, answer_to: Callable[[Task, Path], Result]) -> None:
    """Answers what is asked over `connection` until that is closed."""
    sending = threading.Lock()
    threading.Thread(target=_beat, args=(connection, sending, folder), name="beat", daemon=True).start()
    done = 0
    gc.collect()
    gc.freeze()
    while (asked := receive(connection)) is not None:
        task = decode_task(asked)
        solution = _tree(task, folder / "trees")
        answer = answer_to(task, solution)
        with sending:
            send(connection, encode(answer))
        del task, asked, answer
        done += 1
        if done % _JOBS_A_COLLECTION == 0:
            gc.collect()


def _beat(connection: socket.socket, sending: threading.Lock, folder: Path) -> None:
    """Says that this process is there; ends it, and removes its files, when there is nobody to hear it."""
    while True:
        with sending:
            try:
                send(connection, encode(Beat(process_usage.memory_of_self())))
            except OSError:
                shutil.rmtree(folder, ignore_errors=True)
                os._exit(1)
        time.sleep(BEAT_S)


def run_worker(arguments: Sequence[str], answer_to: Callable[[Task, Path], Result]) -> None:
    """Runs this process as a worker of `tester.course.grade.worker_pool`.

    Args:
        arguments: the number of the socket's file descriptor (on Windows, of the pool's port), and the worker's folder.
        answer_to: does the job that is asked for on the solution in the given folder.
    """
    descriptor, folder = arguments
    use_inherited_course()
    held = process_usage.take_cpu()
    if held is not None:
        os.environ["PYTEST_XDIST_WORKER"] = f"gw{held[0]}"  # which CPU a run takes, is asked there
    if TOKEN in os.environ:
        connection = socket.create_connection(("127.0.0.1", int(descriptor)))
        connection.sendall(os.environ[TOKEN].encode())
    else:
        connection = socket.socket(fileno=int(descriptor))
    main(connection, Path(folder), answer_to)


def _answer(task: Task, solution: Path) -> Result:
    return answer_of(task.job, solution, explain=task.explain, wall_limit_s=task.wall_limit_s)


if __name__ == "__main__":
    run_worker(sys.argv[1:], _answer)
