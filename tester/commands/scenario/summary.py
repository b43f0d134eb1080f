"""Sums up a scenario that has ended, in the words and figures that both the terminal and the page show."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import NamedTuple

from labrpc.base.histogram import Histogram, merged
from tester.clusters.raft_cluster import ELECTION_TIMEOUT
from tester.commands.scenario.settings import MOST_OPERATIONS, OFFERED
from tester.commands.scenario.silence import SILENT_SECONDS
from tester.commands.scenario.stage import Stage
from tester.load.backlog import Backlog
from tester.load.outcome import Outcome
from tester.load.plans import SCENARIOS
from tester.load.recoveries import Happened, calm_seconds, judge_recoveries
from tester.porcupine import CheckResult, check_operations


class Ending(NamedTuple):
    """How a run has ended.

    Attributes:
        label: PASSED, STOPPED, FAILED, OVERLOADED, or UNDECIDED if the tester itself has failed.
        is_time_limit: whether the cluster has missed a time limit.
    """

    label: str
    detail: str
    is_time_limit: bool = False


class Table(NamedTuple):
    """Rows of texts below their `heads`. The first cell of a row is its title."""

    heads: Sequence[str]
    rows: Sequence[Sequence[str]]


@dataclass(frozen=True, kw_only=True)
class Summary:
    """What is said about a run.

    Attributes:
        settings: the part and the options, in one line.
        counts: pairs of a title and a text.
    """

    ending: Ending
    outcome: Outcome
    ended_at: float
    settings: str
    tables: list[Table]
    counts: list[tuple[str, str]]
    warnings: list[str]
    notes: list[str]

    @classmethod
    def of(cls, stage: Stage, ending: Ending) -> Summary:
        outcome = outcome_of(stage, ending)
        warnings = [f"warning: {warning}" for warning in stage.cluster.run.warnings]
        # A failure explains the backlog better than the rate does.
        if outcome.backlog is not None and outcome.backlog.is_missed and ending.label != "FAILED":
            warnings.insert(0, f"Rate missed: {outcome.backlog.warning}")
        return cls(
            ending=ending,
            outcome=outcome,
            ended_at=stage.ended_at,
            settings=_settings_line(stage),
            tables=[_speed(stage, outcome), *_steps(stage)],
            counts=_counts(stage, outcome),
            warnings=warnings,
            notes=_notes(stage, ending),
        )

    def recoveries(self, title: str, faults: Sequence[Happened]) -> Table:
        rows = []
        for fault in faults:
            end = max(fault.ended, fault.began + (fault.recovery or 0))
            elections = (at for at, _, role, _ in self.outcome.roles if role == "leader" and fault.began < at < end)
            elected = next((f"{at - fault.began:.2f} s" for at in elections), "-")
            rows.append((f"{fault.began:5.1f} s {fault.text}", elected, fault.recovery_text))
        return Table((title, "new leader", "first answer"), rows)

    @staticmethod
    def footnote(faults: Sequence[Happened]) -> str:
        """Explains the asterisk in the recoveries of `faults`. Returns "" if they have none."""
        return "* after the end of the fault" if any(fault.recovery_text.endswith("*") for fault in faults) else ""


def ending_without_failure(stage: Stage, *, was_stopped: bool) -> Ending:
    """Returns the ending of a run that has not failed. A run that was stopped has not checked its history yet."""
    label = "STOPPED" if was_stopped else "PASSED"
    history = stage.cluster.operations()
    if history is None:
        return Ending(label, "no rule broken")
    if was_stopped and check_operations(*history) is not CheckResult.OK:
        return Ending(label, "the history is not linearizable; for a report, let the run finish")
    answered = sum(second.done for second in stage.statistics.seconds)
    return Ending(label, f"no rule broken; {answered:,} operations are linearizable")


def outcome_of(stage: Stage, ending: Ending) -> Outcome:
    settings, statistics = stage.settings, stage.statistics
    seconds = min(stage.ended_at, stage.load_ends)
    # After the load, a time without answers is an outage only if a client is waiting.
    asked_until = stage.ended_at if stage.call_by_client else seconds
    _judge_faults(stage, asked_until, has_hung=ending.is_time_limit)
    fault_free = [statistics.second(number) for number in _fault_free_seconds(stage)]
    backlog = None
    if settings.rate:
        was_stopped = stage.ended_at < stage.load_ends
        backlog = Backlog.of(settings.rate, stage.backlog, statistics.seconds, fault_free, was_stopped=was_stopped)
    return Outcome.of(
        statistics,
        fault_free,
        seconds=seconds,
        load_began=stage.load_began or 0.0,
        series_until=asked_until,
        settings=asdict(settings),
        shows=OFFERED[settings.scenario],
        promises=[],
        happened=stage.faults,
        operations=statistics.outcomes.total(),
        roles=stage.roles,
        backlog=backlog,
    )


def _judge_faults(stage: Stage, until: float, *, has_hung: bool) -> None:
    for fault in stage.faults:
        fault.ended = fault.ended or stage.ended_at
    judge_recoveries(stage.faults, stage.statistics, until, math.inf)
    for fault in stage.faults:
        fault.is_late = has_hung and fault.recovery is None
        # A fault is not free of outages if an operation has been waiting ever since.
        waits = (stage.ended_at - call.due for call in stage.call_by_client.values() if call.called < fault.ended)
        fault.slowest = max([fault.slowest, *waits])


def _fault_free_seconds(stage: Stage) -> list[int]:
    if stage.load_began is None:
        return []
    # In the first second of the load, the clerks are still looking for the leader.
    warm_at = stage.load_began + ELECTION_TIMEOUT
    periods = calm_seconds(stage.faults, min(stage.ended_at, stage.load_ends), ELECTION_TIMEOUT)
    return [number for begin, end in periods for number in range(math.ceil(max(begin, warm_at)), int(end))]


def _settings_line(stage: Stage) -> str:
    settings = stage.settings
    clients = "1 client" if settings.clients == 1 else f"{settings.clients} clients"
    rate = f"{settings.rate:g} op/s" if settings.rate else "no fixed rate"
    return f"part {settings.part}, {settings.nodes} servers, {clients}, {rate}, seed {stage.cluster.run.seed}"


def _speed(stage: Stage, outcome: Outcome) -> Table:
    unanswered = list(stage.call_by_client.values())
    # While all clients hang, further operations queue behind them.
    due_times = [*(call.due for call in unanswered), *(stage.never_begun if unanswered else ())]
    fault_free_rate, whole_rate = outcome.throughput
    rows = []
    if fault_free := _fault_free_seconds(stage):
        waiting = [call.due for call in unanswered if call.called < fault_free[-1] + 1]
        rows.append(("without a fault", f"{fault_free_rate:,.0f} op/s", *_latencies(stage, outcome.times, waiting)))
    rows.append(("whole run", f"{whole_rate:,.0f} op/s", *_latencies(stage, outcome.whole_times, due_times)))
    return Table(("", "answers", "p50", "p99", "slowest"), rows)


def _latencies(stage: Stage, answered: Histogram, due_times: Sequence[float]) -> list[str]:
    """Returns p50, p99 and the maximum. One that unanswered operations with `due_times` raise is only a lower bound."""
    with_waits = merged([answered])
    for due in due_times:
        if stage.ended_at > due:
            with_waits.add(stage.ended_at - due)
    cells = []
    for percent in (50, 99, 100):
        if with_waits.percentile(percent) > answered.percentile(percent):
            cells.append(f"> {1e3 * with_waits.percentile(percent):,.0f} ms")
        else:
            cells.append(f"{1e3 * answered.percentile(percent):,.0f} ms" if answered.count else "-")
    return cells


def _steps(stage: Stage) -> list[Table]:
    """Returns the table that shows where an operation's time goes, if enough operations were measured."""
    if (steps := stage.times.typical()) is None:
        return []
    heads = ["until sent", "until applied", "until answered"]
    to_send, *later_steps = (f"{step / 1e6:,.1f} ms" for step in steps)
    cells = [to_send, *(f"+ {step}" for step in later_steps)]
    if stage.settings.has_store:
        return [Table(["p50 at the leader", *heads], [["a put", *cells]])]
    return [Table(["p50 at the leader", *heads[:2]], [["a command", *cells[:2]]])]


def _counts(stage: Stage, outcome: Outcome) -> list[tuple[str, str]]:
    answered = outcome.whole_times.count
    operations = f"{answered:,} answered, {len(stage.call_by_client):,} unanswered"
    if outcome.backlog is not None and outcome.backlog.never_begun:
        operations += f", {outcome.backlog.never_begun:,} never begun"
    counts = [("operations", operations)]
    if answered:
        rpcs, size, saves = (stage.costs[name] / answered for name in ("rpcs", "bytes", "saves"))
        counts.append(("for each operation", f"{rpcs:.1f} Raft RPCs, {size:,.0f} bytes sent, {saves:.1f} saves"))
    return counts


def _silence_note(stage: Stage) -> str:
    silences = stage.watch.silences
    seconds = sum((silence.ended or stage.ended_at) - silence.began for silence in silences)
    when = f"At {silences[0].began:.1f} s"
    if len(silences) > 1:
        when = f"{len(silences)} times, first at {silences[0].began:.1f} s"
    paused = "the faults" if stage.settings.clients == 1 else "the faults and all clients but one"
    return (
        f"{when}, nothing had been answered for {SILENT_SECONDS:g} s without a fault. "
        f"The tester paused {paused}, and waited {seconds:.1f} s for an answer."
    )


def _notes(stage: Stage, ending: Ending) -> list[str]:
    settings = stage.settings
    delays = f"a message takes {settings.network_ms:g} ms, a save {settings.disk_ms:g} ms"
    notes = [f"Simulated: {delays}, and code almost no time."]
    if stage.cluster.run.options.is_real:
        notes = [f"No benchmark: real time includes the tester's work and {settings.network_ms:g} ms for each message."]
    if stage.watch.silences:
        notes.append(_silence_note(stage))
    if stage.load_ends < settings.seconds:
        notes.append(f"The load ended after {stage.load_ends:.1f} s, at the limit of {MOST_OPERATIONS:,} operations.")
    if SCENARIOS[settings.scenario].must_install and ending.label == "PASSED" and not stage.has_sent_a_snapshot:
        if settings.has_snapshots:
            notes.append("No server was sent a snapshot. Do your servers take any? If they do, try a higher --rate.")
        else:
            notes.append(f"Part {settings.part} has no snapshots, so the follower caught up from the leader's log.")
    return notes
