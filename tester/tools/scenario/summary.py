"""Sums up a scenario that has ended: as an `Outcome` for its page, and as one screen of text."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import asdict

from rich.text import Text

from tester.clusters.raft_cluster import ELECTION_TIMEOUT
from tester.porcupine import CheckResult, check_operations
from tester.scenario.backlog import Backlog
from tester.scenario.outcome import Outcome, Promise
from tester.scenario.plans import SCENARIOS
from tester.scenario.recoveries import calm_seconds, judge_recoveries
from tester.scenario.screen import Moment, line, overview
from tester.tools.scenario.settings import OFFERED
from tester.tools.scenario.stage import Stage

__all__ = ["ALL_RULES", "outcome_of", "summary", "verdict_so_far"]

ALL_RULES = "all rules"

_MOST_RECOVERIES = 3


def verdict_so_far(stage: Stage, *, is_checked: bool) -> Promise:
    """Returns the verdict on a run that has not failed. Checks its history, unless the run has done so itself."""
    history = stage.cluster.operations()
    if history is None:
        return Promise(ALL_RULES, True, f"{stage.statistics.outcomes.total():,} commands in part {stage.settings.part}")
    model, operations = history
    if is_checked or check_operations(model, operations) is CheckResult.OK:
        return Promise(ALL_RULES, True, f"{len(operations):,} operations are linearizable")
    return Promise(ALL_RULES, False, "the history is not linearizable; for a report, let the run finish")


def outcome_of(stage: Stage, verdict: Promise) -> Outcome:
    cluster, settings, statistics = stage.cluster, stage.settings, stage.statistics
    until, was_stopped = min(cluster.now, settings.seconds), cluster.now < settings.seconds
    for fault in stage.faults:
        fault.ended = fault.ended or cluster.now
    judge_recoveries(stage.faults, statistics, until, math.inf)
    # In the first second of the load, the clerks are still looking for the leader.
    warm_at = until if stage.load_began is None else stage.load_began + ELECTION_TIMEOUT
    periods = calm_seconds(stage.faults, until, ELECTION_TIMEOUT)
    fault_free = [second for begin, end in periods for second in statistics.between(max(begin, warm_at), end)]
    backlog = None
    if settings.rate:
        backlog = Backlog.of(settings.rate, stage.backlog, statistics.seconds, fault_free, was_stopped=was_stopped)
    notes = [_costs_sentence(stage)]
    if SCENARIOS[settings.scenario].must_install and not (stage.has_sent_a_snapshot or was_stopped):
        notes.append("No server was sent a snapshot. Do your servers take any? If they do, try a higher --rate.")
    history = cluster.operations()
    return Outcome.of(
        statistics,
        fault_free,
        seconds=until,
        settings={**asdict(settings), "seed": cluster.run.seed},
        shows=OFFERED[settings.scenario],
        promises=[verdict],
        happened=stage.faults,
        operations=statistics.outcomes.total() if history is None else len(history[1]),
        roles=stage.roles,
        notes=notes,
        was_stopped=was_stopped,
        backlog=backlog,
    )


def _costs_sentence(stage: Stage) -> str:
    settings = stage.settings
    if stage.cluster.run.options.is_real:
        return f"No benchmark: real time includes the tester's work and {settings.network_ms:g} ms for each message."
    costs = f"a message takes {settings.network_ms:g} ms, a save {settings.disk_ms:g} ms, and code almost no time"
    return f"Simulated: {costs}."


def summary(stage: Stage, outcome: Outcome, moment: Moment) -> Iterator[Text]:
    """Yields the lines below the verdict."""
    yield from (line(), *overview(moment), line())
    yield line((f"{'answers':>32}{'p50':>10}{'p99':>10}{'slowest':>10}", "dim"))
    titles, histograms = ("without a fault", "whole run"), (outcome.times, outcome.whole_times)
    for title, rate, times in zip(titles, outcome.throughput, histograms, strict=True):
        latencies = "".join(f"{1e3 * times.percentile(percent):7,.0f} ms" for percent in (50, 99, 100))
        yield line(f"{title:20}", (f"{rate:7,.0f} op/s{latencies}", "bold") if times.count else "   not measured")
    if count := outcome.whole_times.count:
        rpcs, size, saves = (stage.costs[name] / count for name in ("rpcs", "bytes", "saves"))
        costs = f"{rpcs:.1f} Raft RPCs, {size:,.0f} bytes sent, {saves:.1f} saves"
        yield line(f"{'for each operation':23}", (costs, "bold"))
    yield line()
    if outcome.happened:
        yield from _recoveries(outcome)
    if outcome.backlog is not None and outcome.backlog.is_missed:
        yield Text(f"Rate missed: {outcome.backlog.warning}", "yellow")
    yield from (Text(f"warning: {warning}", "yellow") for warning in stage.cluster.run.warnings)
    yield from (Text(note, "dim") for note in outcome.notes)


def _recoveries(outcome: Outcome) -> Iterator[Text]:
    title = f"the slowest recoveries of {len(outcome.happened)}"
    yield line((f"{title:44}{'new leader':>12}{'first answer':>16}", "dim"))
    faults = sorted(outcome.happened, key=lambda fault: math.inf if fault.recovery is None else fault.recovery)
    shown_faults = faults[::-1][:_MOST_RECOVERIES]
    for fault in shown_faults:
        end = max(fault.ended, fault.began + (fault.recovery or 0))
        elections = (at for at, _, role, _ in outcome.roles if role == "leader" and fault.began < at < end)
        elected = next((f"{at - fault.began:.2f} s" for at in elections), "-")
        yield line(f"{fault.began:5.1f} s {fault.text:36}{elected:>12}", (f"{fault.recovery_text:>16}", "bold"))
    is_from_end = any(fault.recovery_text.endswith("*") for fault in shown_faults)
    yield line(("* after the end of the fault" if is_from_end else "", "dim"))
