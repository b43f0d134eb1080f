"""Changes to the reference's workers and coordinator that cannot spoil the output of a MapReduce job."""

from __future__ import annotations

from tester.instructor.samples.planted_changes import Replacement
from tests.safe_changes.family import FOREVER, Family, Place

__all__ = ["MAPREDUCE"]

_WORKER, _COORDINATOR = "mapreduce/worker.py", "mapreduce/coordinator.py"

MAPREDUCE = Family(
    "mapreduce",
    "",
    tests=[
        "test_word_count",
        "test_index",
        "test_maps_in_parallel",
        "test_reduces_in_parallel",
        "test_no_task_twice",
        "test_nobody_leaves_early",
        "test_workers_crash_and_stall",
        "test_crash_at_each_effect",
        "test_worker_comes_back",
        "test_job_storm",
    ],
    parts=["1A"],
    places={
        "worker_constants": Place(_WORKER, "class Worker:"),
        "coordinator_constants": Place(_COORDINATOR, "class Coordinator:"),
        "report_answered": Place(_COORDINATOR, "        return True"),
        "worker": Place(_WORKER, "        self.storage = storage"),
        "assigned": Place(_WORKER, "                (self._do_map if"),
        "report": Place(_WORKER, '                self.coordinator.call("Coordinator.report", task)'),
        "leave": Place(_WORKER, "                return\n"),
        "write": Place(_WORKER, "        self.storage.write(draft, contents)"),
        "rename": Place(_WORKER, "        self.storage.rename(draft, name)"),
        "coordinator": Place(_COORDINATOR, "        self.attempts = 0"),
        "chosen": Place(_COORDINATOR, "            if number is None:"),
        "handed_out": Place(_COORDINATOR, "            file = self.files[number]"),
        "reported": Place(_COORDINATOR, "            self.unfinished[task.kind].pop("),
        "done": Place(_COORDINATOR, "            return not self.unfinished[Kind.REDUCE]"),
    },
    groundwork=[
        Replacement(_WORKER, "import time\n", "import threading\nimport time\n"),
        Replacement(_COORDINATOR, "import math\n", "import math\nimport random\n"),
    ],
)
add = MAPREDUCE.add

REPORT = "A report is true whenever all files of its task exist, and the coordinator ignores a repeated report."
DRAFT = "No other worker reads a draft, and only the files out-0 to out-(reduces - 1) are output."
ANY_ORDER = "All attempts at a task write the same files, so any task of the current phase may go to any worker."

# ------------------------------------------------------------------ workers

add(
    "reports-its-last-task-again",
    REPORT,
    worker="self.last = None",
    report="""
        if self.last:
            self.coordinator.call("Coordinator.report", self.last)
        self.last = task""",
)
add(
    "reports-late-from-a-timer",
    REPORT,
    report="""
        threading.Timer(0.3, self.coordinator.call, ("Coordinator.report", task)).start()
        continue""",
)
add(
    "reports-the-output-of-others",
    REPORT,
    report="""
        for number in range(task.reduces if task.kind is Kind.REDUCE else 0):
            if number != task.number and f"out-{number}" in self.storage.list():
                self.coordinator.call("Coordinator.report", Task(Kind.REDUCE, number))""",
)
add(
    "skips-a-task-whose-files-exist",
    REPORT,
    assigned="""
        last = f"map-{task.number}-{task.reduces - 1}" if task.kind is Kind.MAP else f"out-{task.number}"
        if last in self.storage.list():
            self.coordinator.call("Coordinator.report", task)
            continue""",
)
add(
    "does-each-task-twice",
    "The second execution writes the same files as the first one.",
    report="(self._do_map if task.kind is Kind.MAP else self._do_reduce)(task)",
)
add("names-drafts-like-output", DRAFT, write='draft = f"out-{task.reduces + task.attempt}"')
add("writes-half-a-draft-first", DRAFT, write="self.storage.write(draft, contents[: len(contents) // 2])")
add("leaves-a-copy-of-each-file", DRAFT, rename='self.storage.write(f"{name}.{task.attempt}", contents)')
add(
    "lingers-after-the-job",
    "After the job is done, the coordinator answers every question with LEAVE.",
    leave="""
        for _ in range(3):
            time.sleep(4)
            self.coordinator.call("Coordinator.ask", None)""",
)

# ------------------------------------------------------------------ the coordinator

add(
    "hands-out-tasks-at-random",
    ANY_ORDER,
    chosen="number = random.choice([each for each, free_from in tasks.items() if free_from <= now] or [None])",
)
add(
    "starts-backup-tasks",
    ANY_ORDER,
    chosen="""
        if number is None and tasks:
            number = next((each for each, free_from in tasks.items() if free_from <= now + TASK_TIMEOUT - 3), None)""",
)
add(
    "withholds-a-task-at-times",
    "The worker asks again, as it does when no task is available.",
    chosen="if random.random() < 0.2:\n    number = None",
)
add(
    "ignores-reports-of-old-attempts",
    "The task stays unfinished, as it would if the worker had crashed before its report.",
    coordinator="self.latest = {}",
    handed_out="self.latest[kind, number] = self.attempts",
    reported="if self.latest.get((task.kind, task.number)) != task.attempt:\n    return True",
)
add(
    "says-done-late",
    "A result of False promises nothing.",
    coordinator="self.reported_at = 0.0",
    reported="""
        if task.number in self.unfinished[task.kind]:
            self.reported_at = time.monotonic()""",
    done="if time.monotonic() < self.reported_at + 3:\n    return False",
)

# ------------------------------------------------------------------ delays

delay = MAPREDUCE.add_delay

delay("workers-ask-rarely", worker_constants="POLL_INTERVAL = 8.0")
delay("long-task-timeout", coordinator_constants="TASK_TIMEOUT = 40.0")
delay("coordinator-sleeps-with-the-lock", chosen="time.sleep(0.5)")
delay("never-answers-a-report-at-times", report_answered=f"if random.random() < 0.2:\n    {FOREVER}")
