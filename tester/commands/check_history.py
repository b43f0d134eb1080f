"""The command `tester check-history`: checks whether a recorded history is linearizable.

file or stdin --> any_history --> verdict --> text, HTML page, or JSON
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.progress import BarColumn, DownloadColumn, Progress, TextColumn, TimeElapsedColumn
from rich.text import Text

from labrpc.base.output_paths import DASH_HELP, STDOUT, check_one_stdout, name_of, output_path, write_output
from labrpc.errors import HarnessError, UsageError
from labrpc.virtual.untrusted_child import harmless
from tester.histories.any_history import FORMATS, check_length, read_any
from tester.histories.history_file import History
from tester.histories.jepsen import JepsenOptions
from tester.histories.jepsen_events import JepsenEvent
from tester.histories.jepsen_notation import NOTATIONS
from tester.histories.named_models import KNOWN_MODELS
from tester.histories.verdict import CheckedHistory, judge
from tester.porcupine import (
    CheckResult,
    Contradiction,
    HistoryError,
    LinearizationInfo,
    Model,
    ModelError,
    Operation,
    find_contradiction,
    visualize_html,
)
from tester.porcupine.evidence.explain import where
from tester.porcupine.time_limit import TimeLimit

_CONTRADICTION_S = 10.0
_LONGEST_TEXT = 2_000
_EXIT_CODES = {CheckResult.OK: 0, CheckResult.ILLEGAL: 1, CheckResult.UNKNOWN: 2}
_STYLES = {CheckResult.OK: "bold green", CheckResult.ILLEGAL: "bold red", CheckResult.UNKNOWN: "bold yellow"}
_HEADLINES = {
    CheckResult.OK: "OK: the history is {}",
    CheckResult.ILLEGAL: "ILLEGAL: the history is not {}",
}


@dataclass(frozen=True, slots=True)
class _Evidence:
    """The evidence for a verdict. It is empty unless the history is illegal or an HTML page was requested."""

    info: LinearizationInfo
    contradiction: Contradiction | None

    @property
    def proofs(self) -> list[tuple[Operation, str]]:
        """The operations of the contradiction, each with what it proves."""
        found = self.contradiction
        if found is None:
            return []
        operations = (self.info.partitions[found.partition][index] for index in found.operations)
        return list(zip(operations, found.proofs, strict=True))


def list_models(console: Console) -> None:
    """Prints each model's name and title, with a legal sequence of operations in Jepsen's notation as an example."""
    for name, known in KNOWN_MODELS.items():
        console.print(Text.assemble((f"{name:16}", "bold"), known.title), soft_wrap=True)
        example = NOTATIONS[name].example if name in NOTATIONS else "only in the lab's own format"
        console.print(Text(f"{'':18}{example}", style="cyan"), soft_wrap=True)


def check_history(
    console: Console,
    progress_console: Console,
    *,
    file: str,
    model_name: str | None,
    file_format: str,
    timeout: float,
    html: Path | None,
    as_json: bool,
    initial: str | None,
    options: JepsenOptions,
) -> int:
    """Checks the history, and returns the exit code: 0 linearizable, 1 not linearizable, 2 undecided.

    Args:
        file: a path, or "-" for stdin.
        progress_console: shows a progress bar while the file is read, if it is a terminal. It also gets the verdict if
            the page goes to standard output.
        timeout: seconds after which the check gives up, or 0 for no limit.
        html: where to write the history as an HTML page.
        initial, options: see `judge`.

    Raises:
        UsageError: the file cannot be read, or does not contain a history of the model.
    """
    if file_format not in FORMATS:
        raise UsageError(f"unknown format {file_format!r}; choose one of {', '.join(FORMATS)}")
    if model_name is not None and model_name not in KNOWN_MODELS:
        raise UsageError(f"unknown model {model_name!r}; choose one of {', '.join(KNOWN_MODELS)}: see --model list")
    if not timeout >= 0:
        raise UsageError(f"timeout {timeout} is negative; give seconds, or 0 for no limit")
    if not file:
        raise UsageError("name the file with the history, or - for stdin")
    check_one_stdout({"--html": html, "--json": as_json})
    console = progress_console if html == STDOUT else console
    name = "stdin" if file == "-" else file
    try:
        recorded = _read(file, model_name, file_format, progress_console)
        with progress_console.status("checking"):  # seen on a terminal only
            limit = TimeLimit(timeout or None)
            verdict = judge(recorded, model_name, options, initial, limit)
            evidence = _evidence(verdict, limit, has_page=html is not None)
    except OSError as error:
        raise UsageError(f"cannot read {name}: {error.strerror or error}") from error
    except (UsageError, HistoryError) as error:
        raise UsageError(f"{name}: {harmless(str(error), _LONGEST_TEXT)}") from error
    except ModelError as error:
        raise HarnessError(f"{name}: {error}") from error
    if html is not None:
        _write_page(verdict, evidence, html)
    if as_json:
        print(json.dumps(_as_json(verdict, evidence, html), ensure_ascii=console.options.ascii_only), file=console.file)
    else:
        for text, style in _lines(verdict, evidence, timeout, html):
            console.print(Text(harmless(text, _LONGEST_TEXT), style=style), soft_wrap=True)
    return _EXIT_CODES[verdict.result]


def _read(file: str, model_name: str | None, file_format: str, console: Console) -> History | list[JepsenEvent]:
    if file == "-":
        return read_any(sys.stdin.buffer, model_name, file_format)
    if Path(file).is_file():  # a pipe can be read only once
        with open(file, "rb") as source:
            check_length(source)
    with open(file, "rb") as source:
        if not console.is_terminal:
            return read_any(source, model_name, file_format)
        columns = (TextColumn("{task.description}", markup=False), BarColumn(), DownloadColumn(), TimeElapsedColumn())
        with Progress(*columns, console=console, transient=True) as progress:
            watched = progress.wrap_file(source, total=Path(file).stat().st_size, description=f"reading {file}")
            return read_any(watched, model_name, file_format)


def _evidence(verdict: CheckedHistory, limit: TimeLimit, *, has_page: bool) -> _Evidence:
    info = verdict.check.info() if has_page or verdict.result is CheckResult.ILLEGAL else LinearizationInfo([])
    return _Evidence(info, find_contradiction(verdict.model, info, timeout=limit.at_most(_CONTRADICTION_S)))


def _write_page(verdict: CheckedHistory, evidence: _Evidence, path: Path) -> None:
    unit = verdict.history.time_unit
    page = visualize_html(verdict.model, evidence.info, time_unit=unit, contradiction=evidence.contradiction)
    try:
        write_output(path, page)
    except OSError as error:
        raise UsageError(f"cannot write {name_of(path)}: {error.strerror or error}") from error


def _lines(
    verdict: CheckedHistory, evidence: _Evidence, timeout: float, html: Path | None
) -> Iterator[tuple[str, str]]:
    """Yields (text, style) for each line of the report."""
    unknown = f"UNKNOWN: no verdict within {timeout:g} s; give it longer with --timeout, or 0 for no limit"
    if verdict.is_vacuous:
        unknown = "UNKNOWN: nothing was checked"
    elif verdict.needs_initial:
        unknown = "UNKNOWN: the verdict depends on the registers' initial value"
    yield _HEADLINES.get(verdict.result, unknown).format(verdict.model.property), _STYLES[verdict.result]
    if evidence.contradiction is not None:
        yield evidence.contradiction.headline, ""
        for place, (operation, proof) in enumerate(evidence.proofs, 1):
            mark = f"({place}) " if evidence.contradiction.title else ""
            yield f"  {mark}{where(operation, verdict.model.describe_operation)}: {proof}", ""
    elif evidence.info.explanation is not None:
        yield evidence.info.explanation, ""
    for note in verdict.notes:
        yield note, "yellow"
    operations, clients, keys = _counts(verdict.history)
    on_keys = f" on {_count(keys, 'key')}" if keys else ""
    counts = f"{_count(operations, 'operation')} of {_count(clients, 'client')}{on_keys}"
    yield f"{counts}, checked as {verdict.history.model_name} in {verdict.seconds:.2f} s", "dim"
    if html is not None:
        yield f"The history as a page: {name_of(html)}", ""
    elif verdict.result is CheckResult.ILLEGAL:
        yield "To draw it, add: --html history.html", ""


def _as_json(verdict: CheckedHistory, evidence: _Evidence, html: Path | None) -> dict[str, Any]:
    operations, clients, keys = _counts(verdict.history)
    info, model = evidence.info, verdict.model
    return {
        "verdict": verdict.result.value,
        "explanation": info.explanation,
        "culprit": info.culprit and _described(model, info.partitions[info.culprit[0]][info.culprit[1]]),
        "contradiction": [{**_described(model, operation), "proves": proof} for operation, proof in evidence.proofs],
        "notes": verdict.notes,
        "model": verdict.history.model_name,
        "operations": operations,
        "clients": clients,
        "keys": keys,
        "seconds": round(verdict.seconds, 6),
        "html": None if html is None else str(html),
    }


def _described(model: Model, operation: Operation) -> dict[str, Any]:
    return {
        "client": operation.client_id,
        "call": operation.call_time,
        "return": operation.return_time,
        "description": model.describe_operation(operation.input, operation.output),
    }


def _counts(history: History) -> tuple[int, int, int]:
    """Returns the numbers of operations, clients and keys. A history of a single object has 0 keys."""
    operations = history.operations
    keys = {key for operation in operations for key in getattr(operation.input, "keys", [operation.input.key])} - {None}
    return len(operations), len({operation.client_id for operation in operations}), len(keys)


def _count(number: int, thing: str) -> str:
    return f"{number:,} {thing}{'' if number == 1 else 's'}"


def register(app: typer.Typer) -> None:
    app.command(
        "check-history",
        epilog="Exit codes: 0 if the history is linearizable, 1 if it is not, 2 for a usage error or if the check "
        "was undecided, and 3 for an internal error of raftlab.",
    )(check_history_command)


def _for_jepsen(names: str, text: str) -> Any:
    return typer.Option(names, help=text, show_default=False, rich_help_panel="How to interpret a Jepsen history")


def check_history_command(
    file: Annotated[
        str,
        typer.Argument(help="The file that contains the history. Use - to read standard input.", show_default=False),
    ] = "",
    model: Annotated[
        str | None,
        typer.Option(
            help="The data type that the history should behave like, such as a register. Use --model list to see all "
            "models, each with an example.",
            show_default="the model that the history names",
        ),
    ] = None,
    file_format: Annotated[
        str,
        typer.Option(
            "--format",
            help="The format of the input: jsonl for any kind of JSON, edn for EDN and Jepsen's log files, or auto "
            "to detect the format.",
        ),
    ] = "auto",
    timeout: Annotated[float, typer.Option(help="Give up after this many seconds. Use 0 for no limit.")] = 60.0,
    html: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help=f"Draw the history as an HTML page, and write the page to this file. {DASH_HELP}",
            show_default=False,
        ),
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as one line of JSON.")] = False,
    initial: Annotated[
        str | None,
        typer.Option(
            help="The initial value of each register or counter, in EDN notation. Without this option, a Jepsen "
            "history that needs its registers to begin at a value such as 0 is undecided.",
            show_default="nil for registers, 0 for counters",
        ),
    ] = None,
    keys: Annotated[
        bool | None,
        _for_jepsen(
            "--keys/--no-keys",
            "Whether the :value field of each operation is a pair \\[key value], as in histories with several keys. By "
            "default, this is assumed if the value of every call has that form.",
        ),
    ] = None,
    by_time: Annotated[
        bool | None,
        _for_jepsen(
            "--by-time/--by-line",
            "With --by-time, the events are ordered by their :time field. With --by-line, they are ordered by their "
            ":index field or their position in the file. By default, the :index field decides. Without that field, "
            "the position decides, unless the times contradict it.",
        ),
    ] = None,
    failed_cas_compared: Annotated[
        bool,
        _for_jepsen(
            "--failed-cas-compared",
            "If a compare-and-set operation failed without an error, assume that it found a value other than the "
            "expected one, as the tests of the Go library porcupine do. By default, such operations are ignored.",
        ),
    ] = False,
    skip_nil_reads: Annotated[
        bool, _for_jepsen("--skip-nil-reads", "Ignore reads that returned nil, as Knossos does.")
    ] = False,
) -> None:
    """Check whether a history of operations is linearizable.

    A history records the operations that clients called, when each one started
    and ended, and what it returned. The history is linearizable if each operation
    appears to take effect at one instant between its start and its end.

    The command reads histories from the testing tools Jepsen, Knossos and
    Maelstrom. A history can be a log file, JSON, or EDN (the data format of
    Clojure).

    For example:

      tester check-history jepsen.log --model cas-register --html history.html

    raftlab has its own format for histories, which the command reads too. In this
    format, a header line is followed by one line for each operation:

    {"format": "raftlab-history", "version": 1, "model": "register"}
    {"client":0,"call":1,"return":5,"input":{"op":"write","value":3},"output":{}}
    {"client":1,"call":8,"return":null,"input":{"op":"read"},"output":null}
    """
    if model == "list":
        list_models(Console(highlight=False))
        return
    code = check_history(
        Console(highlight=False),
        Console(stderr=True, highlight=False),
        file=file,
        model_name=model,
        file_format=file_format,
        timeout=timeout,
        html=html,
        as_json=as_json,
        initial=initial,
        options=JepsenOptions(keys, by_time, failed_cas_compared, skip_nil_reads),
    )
    raise typer.Exit(code)
