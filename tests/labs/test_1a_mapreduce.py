"""Part 1A: MapReduce, with workers that crash and stall."""

from __future__ import annotations

from collections import Counter

from tester.testing import PATIENCE, TASK_TIMEOUT, WORKER_CRASH, WORKERS_PAUSE, about, job_storm, long_fault, part

TEXTS = {
    "harbour.txt": "the ferry leaves at six\nthe gulls follow the ferry\nnobody counts the gulls\n",
    "kitchen.txt": "bread rises overnight\nthe kettle sings at six\nquince jam in every jar\n",
    "orchard.txt": "wasps visit the quince\nunder a ladder dozes your dog\nnobody picks plums\n",
    "station.txt": "the last train leaves\nempty platforms hum overnight\n",
}
ODD_TEXTS = {"empty.txt": "", "notes/día 1.txt": 'crème brûlée, "twice"\n钥匙 a\\b key:value\nthe ferry\n'}
SHORT = {"song.txt": "row row your boat\ndown the stream\n"}

SLOW = 6.0
"""Seconds of a slow task. Idle workers ask for work in less time, and no coordinator may give up on it."""

GRACE = 2.0
"""Seconds that a coordinator may need to notice an overdue task, and that a worker may sleep before it asks."""

MOST_EFFECTS = 100
"""More than a worker needs for the short job. A worker's effects are its requests; a write is two of them."""


@part("1A", points=5)
def test_word_count(mapreduce_cluster):
    """Three workers count words, and get what a run without machines gets. Then they do a job without input."""
    for texts in ({**TEXTS, "chorus.txt": "la " * 10_001}, {}):
        cluster = mapreduce_cluster(texts)
        for _ in range(3):
            cluster.worker(map_takes=0.2)
        cluster.finish()


@part("1A", points=5)
def test_index(mapreduce_cluster):
    """An index of where words stand. Names, keys and values are any text, and some tasks have nothing to do."""
    cluster = mapreduce_cluster({**SHORT, **ODD_TEXTS}, job="index", reduces=11)
    for _ in range(2):
        cluster.worker(map_takes=0.2)
    cluster.finish()


def demand_parallel(cluster, function: str) -> None:
    for _ in range(3):
        cluster.worker(**{f"{function}_takes": SLOW})
    cluster.finish()
    first, *others = sorted(cluster.began[function].values()) or [0.0]
    spread = ", and keys must be spread over them" if function == "reduce" else ""
    with cluster.examining(cluster.left_idle(function, SLOW)):
        assert any(each < first + SLOW for each in others), (
            f"while one worker was in {function} for {SLOW:g} s, neither of two others called {function}: "
            f"tasks must run in parallel{spread}"
        )


@part("1A", points=4)
def test_maps_in_parallel(mapreduce_cluster):
    """Each worker's first call to `map` takes 6 s. A second worker must call `map` in that time (requirement 4)."""
    demand_parallel(mapreduce_cluster(TEXTS, reduces=1), "map")


@part("1A", points=4)
def test_reduces_in_parallel(mapreduce_cluster):
    """Each worker's first call to `reduce` takes 6 s. A second worker must call `reduce` in that time."""
    demand_parallel(mapreduce_cluster({"all.txt": "".join(TEXTS.values())}), "reduce")


@part("1A", points=5)
@about(WORKERS_PAUSE)
def test_no_task_twice(mapreduce_cluster):
    """Nothing fails, so each file is mapped once and each key is reduced once, although each task takes 9 s.

    Idle workers must pause between their requests (requirement 8). In two more jobs, a worker joins just before a
    task is overdue.
    """
    cluster = mapreduce_cluster(TEXTS, reduces=2, stalls="steps", latency=0)
    cluster.sleep(SLOW)
    workers = [cluster.worker(map_takes=9, reduce_takes=9) for _ in range(5)]
    cluster.wait_for_job()
    calls = Counter(call for worker in workers for call in cluster.calls_of(worker))
    for (function, subject), times in calls.items():
        with cluster.examining(cluster.handed_out(function, subject)):
            assert times == 1, (
                f"{function} was called {times} times for {subject!r}, though no worker failed and each call took less "
                f"than {TASK_TIMEOUT:g} s"
            )
    cluster.finish()

    for function in ("map", "reduce"):
        ask_just_too_early(mapreduce_cluster(SHORT, reduces=1), function)


def ask_just_too_early(cluster, function: str) -> None:
    """A worker is slow in the job's only task for `function`, and a second worker joins after almost 10 s."""
    earliest_timeout = cluster.now + TASK_TIMEOUT  # no task can be assigned before the first worker starts
    first = cluster.worker(**{f"{function}_takes": TASK_TIMEOUT})
    cluster.wait_for_call(first, function)
    cluster.sleep(max(earliest_timeout - 0.3 - cluster.now, 0))
    second = cluster.worker()
    cluster.finish()
    began = cluster.began[function].get(second, earliest_timeout)
    with cluster.examining(cluster.left_idle(function, began - cluster.began[function][first])):
        assert began >= earliest_timeout, (
            f"a second worker called {function} at {began:.3f} s, less than {TASK_TIMEOUT:g} s after the first worker "
            f"had started; the job has only one {function} task, and the first worker was still executing it"
        )


@part("1A", points=5)
def test_nobody_leaves_early(mapreduce_cluster):
    """Workers without a task stay, and done() is False, while the last map and the last reduce take their time.

    After that job, done() must stay True. In a second job, a worker has no task for 30 s, and then no worker asks for
    a task for 30 s.
    """
    cluster = mapreduce_cluster(SHORT, reduces=2)
    for seconds in (1, 2, 3):
        cluster.worker(map_takes=seconds, reduce_takes=seconds)
    cluster.wait_for_job()
    # A timer that outlives its task would fire in this time, and `is_done` fails if the job begins again.
    cluster.wait_until(lambda: not cluster.is_done(), within=TASK_TIMEOUT + GRACE, every=1)
    cluster.finish()

    # On a faster network, workers without pauses would cost much CPU time.
    lose_one_task_repeatedly(mapreduce_cluster(SHORT, reduces=1, latency=0.005))


def lose_one_task_repeatedly(cluster) -> None:
    """Three workers in turn crash in the only map task, while a fourth waits. The fourth is then paused in the task."""
    idle = [cluster.worker(map_takes=1) for _ in range(4)]
    while idle:
        cluster.wait_until(
            lambda: cluster.began["map"].keys() & idle or cluster.is_done(), within=TASK_TIMEOUT + PATIENCE, every=0.5
        )
        if cluster.is_done():  # a shrunk run has omitted a crash
            break
        worker = next((worker for worker in idle if worker in cluster.began["map"]), idle[0])
        reason = f"it is idle, and no worker has started the only map task in the last {TASK_TIMEOUT + PATIENCE:g} s"
        cluster.wait_for_call(worker, "map", within=0, reason=reason)
        idle.remove(worker)
        if idle:
            cluster.crash(worker)
        else:
            with long_fault(cluster, "pauses the only worker"):
                cluster.network.pause(worker)
            cluster.is_done()  # this fails if the coordinator has given up the job
            cluster.network.resume(worker)
    cluster.finish()


@part("1A", points=5)
@about(WORKER_CRASH)
def test_workers_crash_and_stall(mapreduce_cluster):
    """Eight workers crash between any two of their requests, or stall for up to 20 s, and new workers join."""
    cluster = mapreduce_cluster(TEXTS, reduces=2)
    random, worker = cluster.random, ""
    for _ in range(4):
        for _ in range(2):
            stall = random.between(TASK_TIMEOUT - 1, 2 * TASK_TIMEOUT) if random.chance(400) else 0.0
            worker = cluster.worker(**{"map_takes" if random.chance(500) else "reduce_takes": stall})
            cluster.crash(worker, before_effect=2 + random.below(18))
        if cluster.wait_until(cluster.is_done, within=random.between(2, 14), every=1):
            break
        if cluster.is_at_work(worker) and random.chance(300):
            cluster.crash(worker)  # while it works, sleeps or waits for an answer
    cluster.worker()
    # Each of the eight may yet hold up the job twice: when it stalls, and when it crashes.
    cluster.wait_until(cluster.is_done, within=8 * 2 * TASK_TIMEOUT, every=1)
    cluster.finish()


def effects(run) -> range:
    """Before which effects to crash a worker, one job for each. On the real clock, at 10 s a job, only some."""
    return range(2, MOST_EFFECTS, 5 if run.options.is_real else 1)


@part("1A", points=6)
def test_crash_at_each_effect(mapreduce_cluster, lab_run):
    """The only worker crashes after its first request; in the next job after its second, and so on.

    In two more jobs, a worker joins when a lost task is overdue, and must get that task at once (requirement 5).

    On the real clock, the test tries only every fifth of these crashes, because each job takes 10 s.
    """
    for effect in effects(lab_run):
        cluster = mapreduce_cluster(SHORT, reduces=2)
        victim = cluster.worker()
        cluster.crash(victim, before_effect=effect)
        cluster.wait_until(lambda cluster=cluster, victim=victim: not cluster.is_at_work(victim), within=PATIENCE)
        if cluster.is_done():
            cluster.finish()
            break
        cluster.sleep(TASK_TIMEOUT)
        cluster.worker()
        cluster.finish()

    for function in ("map", "reduce"):
        ask_for_an_overdue_task(mapreduce_cluster(SHORT, reduces=1), function)


def ask_for_an_overdue_task(cluster, function: str) -> None:
    """A worker crashes in the only task for `function`. The next worker may need only a little longer to get there."""
    started = cluster.now
    victim = cluster.worker(**{f"{function}_takes": 1})
    cluster.wait_for_call(victim, function)
    usual_delay = cluster.began[function][victim] - started
    cluster.crash(victim)
    cluster.sleep(TASK_TIMEOUT + GRACE)
    if not cluster.is_done():  # or else a shrunk run has omitted the crash
        reason = f"it joined when the only {function} task had been unfinished for {TASK_TIMEOUT + GRACE:g} s"
        cluster.wait_for_call(cluster.worker(), function, within=usual_delay + GRACE, reason=reason)
    cluster.finish()


def give_up(cluster, function: str) -> str:
    """Starts a worker, and pauses it in its first call of `function` until the coordinator gives up on it."""
    late = cluster.worker(**{f"{function}_takes": 0.5})
    cluster.wait_for_call(late, function)
    cluster.network.pause(late)
    cluster.sleep(TASK_TIMEOUT)
    return late


def crash_in_a_rivals_file(cluster, function: str, *, late_crashes: bool) -> None:
    """Two workers have the same task. One has written a file when the other crashes in the middle of its own."""
    late = give_up(cluster, function)
    other = cluster.worker(**{f"{function}_takes": 0.5})
    cluster.wait_for_call(other, function)
    cluster.network.pause(other)
    survivor, victim = (other, late) if late_crashes else (late, other)
    cluster.resume_for_one_write(survivor)
    cluster.resume_for_one_write(victim, crashes=True)
    cluster.network.resume(survivor)
    cluster.finish()


@part("1A", points=6)
def test_worker_comes_back(mapreduce_cluster):
    """A worker was given up, and comes back when another has done its task, or is doing it. Either may crash."""
    for function, effect in (("reduce", 2), ("map", 2), ("map", 4), ("map", 6), ("map", 0)):
        cluster = mapreduce_cluster(SHORT, reduces=3)
        late = give_up(cluster, function)
        other = cluster.worker(reduce_takes=2 if function == "map" else 0)
        if function == "map":
            cluster.wait_for_call(other, "reduce")
        else:
            cluster.wait_for_job()
        if effect:
            cluster.crash(late, before_effect=effect)
        cluster.network.resume(late)
        cluster.finish()

    for function in ("map", "reduce"):  # both go on at the same instant, and a third has another task meanwhile
        cluster = mapreduce_cluster({**SHORT, "again.txt": "merrily merrily\n"}, reduces=2)
        both = [give_up(cluster, function) for _ in range(2)]
        if cluster.random.chance(500):
            for _ in range(2):
                cluster.worker(**{f"{function}_takes": 3})
            cluster.sleep(1)
        for worker in both:
            cluster.network.resume(worker)
        cluster.finish()

    for function in ("map", "reduce"):
        for late_crashes in (False, True):
            crash_in_a_rivals_file(mapreduce_cluster(SHORT, reduces=1), function, late_crashes=late_crashes)


@part("1A", points=5)
@about(WORKER_CRASH)
def test_job_storm(mapreduce_cluster, lab_run):
    """Workers come, stall and crash at drawn moments. Then a new worker must finish the job."""
    job_storm(mapreduce_cluster, lab_run, TEXTS)
