"""The output of `kvraft bench`: progress on the standard error, a table at the end, and two results side by side."""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from rich.console import Console
from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

from kvraft.load import RELATIVE_ERROR, Histogram, Load, Result, Second
from kvraft.service.process import display
from labrpc.errors import UsageError
from labrpc.storage.files import fsync, replacing

PERCENTILES = (50, 95, 99, 99.9)

_SPARK_SECONDS = 30


def console(*, is_plain: bool, stderr: bool = False) -> Console:
    return display.console(stderr=stderr, is_plain=is_plain or bool(os.environ.get("NO_COLOR")))


# -------------------------------------------------------------- progress


@contextlib.contextmanager
def progress(load: Load, out: Console) -> Iterator[Any]:
    """Yields a callback that shows each `Second` of the load: in a progress bar on a terminal, otherwise as a line."""
    if not out.is_terminal:
        yield lambda second: out.print(_line(second), soft_wrap=True)
        return
    columns = (TextColumn("{task.fields[phase]:9}"), BarColumn(30), TextColumn("{task.description}"))
    with Progress(*columns, TimeRemainingColumn(), console=out, transient=True) as bars:
        whole = load.warm_up + load.seconds
        task = bars.add_task("", total=whole, phase="connects")
        rates: list[int] = []

        def update(second: Second) -> None:
            rates.append(second.done)
            bars.update(
                task,
                completed=min(load.warm_up + second.second + 1, whole),
                description=f"{display.bar_chart(rates[-_SPARK_SECONDS:])} {_figures(second)}",
                phase="warms up" if second.second < -1 else "measures",
            )

        yield update


def _line(second: Second) -> str:
    label = f"{second.second:4} s" if second.second >= 0 else "warm-up"
    return f"{label:>8}  {_figures(second)}"


def _figures(second: Second) -> str:
    text = f"{second.done:,} op/s, p50 {_ms(second.p50)}, p99 {_ms(second.p99)}, max {_ms(second.largest)} ms"
    if second.errors:
        text += f", {second.errors:,} errors"
    if second.late:
        text += f", {second.late:,} late"
    return text


# -------------------------------------------------------------- the table


def show(result: Result, out: Console) -> None:
    load = result.load
    percentiles = [f"p{percent:g} ms" for percent in PERCENTILES]
    table = display.new_table("", "op/s", "answered", "errors", *percentiles, "max ms", left=[""])
    for name, kind in result.kinds.items():
        rate = kind.answered / result.elapsed if result.elapsed else 0.0
        errors = kind.count - kind.answered
        table.add_row(name, f"{rate:,.0f}", f"{kind.answered:,}", f"{errors:,}", *_times(kind.times))
    if len(result.kinds) > 1:
        row = (f"{result.throughput:,.0f}", f"{result.answered:,}", f"{result.errors:,}")
        table.add_row("all", *row, *_times(result.times))
    if not load.is_open:
        for name in result.kinds:
            table.add_row(f"{name}, corrected", "", "", "", *_times(result.corrected(name)), style="dim")
    out.print(table)
    for line in _remarks(result):
        out.print(line, soft_wrap=True)


def _remarks(result: Result) -> Iterator[str]:
    load, facts = result.load, result.facts
    for name, kind in result.kinds.items():
        others = {outcome: count for outcome, count in kind.outcomes.items() if outcome != "OK"}
        if others:
            yield f"{name}: " + ", ".join(f"{outcome} {count:,}" for outcome, count in sorted(others.items()))
    if load.is_open:
        yield f"open loop, {load.rate:,.0f} op/s: times count from the instant at which an operation was due"
        if backlog := max((second.late for second in result.series), default=0):
            yield f"up to {backlog:,} operations were waiting for a free client, and the times include that wait"
        if result.never_begun:
            yield f"{result.never_begun:,} operations were due and never begun: the cluster cannot do this rate"
    else:
        yield (
            f"closed loop, {load.clients} clients over {load.connection_count} connections: a client that waits does "
            f"not ask; corrected: as if all had asked at even intervals"
        )
    yield from shortcomings(result)
    machine = ", ".join(_machine(facts))
    yield f"percentiles to {RELATIVE_ERROR:.1%}" + (f"; {machine}" if machine else "")


def shortcomings(result: Result) -> list[str]:
    """Returns the reasons why `result` is incomplete, such as an early stop or a lost node. The list may be empty."""
    found = [f"ended early, after {result.elapsed:.1f} s"] if result.was_stopped else []
    cluster = result.facts.get("cluster", {})
    if problem := cluster.get("problem"):
        found.append(f"{problem}; so the figures are not those of {cluster.get('nodes')} nodes")
    return found if result.answered else [*found, "no operation was answered"]


def _machine(facts: Mapping[str, Any]) -> Iterator[str]:
    machine, cluster = facts.get("machine", {}), facts.get("cluster", {})
    if "cores" in machine:
        yield f"{machine['cores']} cores"
    if machine.get("load_average") is not None:
        yield f"load average {machine['load_average']} before, {facts.get('load_average_after')} after"
    if "fsync" in facts:
        yield f"fsync {_ms(facts['fsync']['p50'])} ms, p99 {_ms(facts['fsync']['p99'])} ms"
    if cluster.get("cpu_an_operation"):
        yield f"{cluster['cpu_an_operation'] * 1e6:.0f} us of CPU an operation, nodes and clients"


def _times(times: Histogram) -> list[str]:
    return [_ms(times.percentile(percent)) for percent in PERCENTILES] + [_ms(times.largest)]


def _ms(seconds: float) -> str:
    milliseconds = seconds * 1e3
    decimals = 2 if milliseconds < 10 else 1 if milliseconds < 1000 else 0
    return f"{milliseconds:,.{decimals}f}"


# -------------------------------------------------------------- files


def result_text(result: Result) -> str:
    return json.dumps(result.as_json(), indent=1) + "\n"


def write_result(result: Result, file: Path) -> None:
    """Writes `result` to `file` as JSON, atomically.

    Raises:
        OSError: the file cannot be written.
    """
    with replacing(file) as temporary, temporary.open("w") as out:
        out.write(result_text(result))
        out.flush()
        fsync(out.fileno())
        temporary.chmod(0o644)


def read_result(file: Path) -> Result:
    """Reads a result that `write_result` has written.

    Raises:
        UsageError: `file` cannot be read, or holds no result.
    """
    try:
        data = json.loads(file.read_bytes())
    except OSError as error:
        raise UsageError(f"cannot read {file}: {error.strerror}") from None
    except (ValueError, RecursionError) as error:
        raise UsageError(f"{file} is not JSON, so not a result of kvraft bench --json: {error}") from None
    try:
        return Result.from_json(data)
    except UsageError as error:
        raise UsageError(f"{file} is not a result of kvraft bench --json: {error}") from None


# -------------------------------------------------------------- two results


def compare(old: Result, new: Result, names: tuple[str, str], out: Console) -> None:
    """Prints both results with their ratios (new over old), and then the settings and facts that differ."""
    table = display.new_table("", "", *names, "ratio", left=[""])
    for name in sorted({*old.kinds, *new.kinds}):
        if name not in old.kinds or name not in new.kinds:
            table.add_row(name, "only in one", *("yes" if name in run.kinds else "no" for run in (old, new)), "")
            continue
        before, after = old.kinds[name], new.kinds[name]
        rates = [kind.answered / run.elapsed if run.elapsed else 0.0 for kind, run in ((before, old), (after, new))]
        table.add_row(name, "op/s", *(f"{rate:,.0f}" for rate in rates), _ratio(*rates))
        for percent in PERCENTILES:
            times = before.times.percentile(percent), after.times.percentile(percent)
            table.add_row("", f"p{percent:g} ms", *map(_ms, times), _ratio(*times))
        times = before.times.largest, after.times.largest
        table.add_row("", "max ms", *map(_ms, times), _ratio(*times))
        errors = before.count - before.answered, after.count - after.answered
        if any(errors):
            table.add_row("", "errors", *(f"{count:,}" for count in errors), _ratio(*map(float, errors)))
    out.print(table)
    for name, result in zip(names, (old, new), strict=True):
        for line in shortcomings(result):
            out.print(f"{name}: {line}", soft_wrap=True)
    differences = list(_differences(old, new))
    out.print("the same settings and the same machine" if not differences else "what differs:")
    for line in differences:
        out.print(f"  {line}", soft_wrap=True)


def _ratio(old: float, new: float) -> str:
    return f"{new / old:.2f}" if old else "-"


def _differences(old: Result, new: Result) -> Iterator[str]:
    before, after = old.load.as_json(), new.load.as_json()
    for name in before:
        if before[name] != after[name]:
            yield f"{name}: {before[name]} -> {after[name]}"
    for first, second, left_out in (
        (
            old.facts.get("cluster", {}),
            new.facts.get("cluster", {}),
            {"cpu_seconds", "cpu_an_operation", "memory_bytes"},
        ),
        (old.facts.get("machine", {}), new.facts.get("machine", {}), {"at"}),
    ):
        for name in sorted({*first, *second} - left_out):
            if first.get(name) != second.get(name):
                yield f"{name}: {first.get(name)} -> {second.get(name)}"
    fsyncs = [result.facts.get("fsync", {}).get("p50") for result in (old, new)]
    if None not in fsyncs:
        yield f"fsync: {_ms(fsyncs[0])} -> {_ms(fsyncs[1])} ms"
