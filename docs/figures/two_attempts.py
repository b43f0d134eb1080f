"""Part 1A: two workers execute the same task. The run is one of the reference solution."""

from drawing import Drawing
from journal_run import play_on
from story_diagram import Remark, draw_story

from tester.clusters.mapreduce_cluster import MapReduceCluster

__all__ = ["draw"]


def _steps(cluster: MapReduceCluster) -> None:
    slow_worker = cluster.worker(reduce_takes=0.5)
    cluster.wait_for_call(slow_worker, "reduce")
    cluster.network.pause(slow_worker)
    cluster.sleep(10)
    cluster.worker()
    cluster.wait_for_job()
    cluster.network.resume(slow_worker)
    cluster.finish()


def draw() -> Drawing:
    run = play_on(MapReduceCluster, _steps, inputs={"song.txt": "row row your boat"}, reduces=1)
    rows = [
        run.request("w0 → coordinator", "Coordinator.ask", "a task, please"),
        run.reply("coordinator → w0", "map task 0", kind="MAP", number=0),
        run.request("w0 → coordinator", "Coordinator.report", "task done", kind="MAP", number=0),
        run.request("w0 → coordinator", "Coordinator.ask", "a task, please"),
        run.reply("coordinator → w0", "reduce task 0", kind="REDUCE", number=0),
        run.fault("w0", "paused"),
        Remark("Ten seconds pass. Has worker 0 crashed, or is it only slow?"),
        run.request("w1 → coordinator", "Coordinator.ask", "a task, please"),
        run.reply("coordinator → w1", "reduce task 0", kind="REDUCE", number=0),
        run.request("w1 → storage", "Storage.rename", "save out-0", body=("draft-3", "out-0")),
        run.request("w1 → coordinator", "Coordinator.report", "task done", kind="REDUCE", number=0),
        Remark("The job is done, so its user may read the file out-0."),
        run.fault("w0", "resumed"),
        run.request("w0 → storage", "Storage.rename", "save out-0", body=("draft-2", "out-0")),
        Remark("The task has run twice. The output must still be correct."),
    ]
    title = (
        "Worker 0 receives a reduce task and is paused. Ten seconds later, the coordinator gives the task to worker "
        "1, which saves the output. Worker 0 then continues, and saves the same file again."
    )
    return draw_story(run, ["w0", "coordinator", "storage", "w1"], rows, title)
