"""The command line of `tester check-history`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "check-history",
        epilog="Exit codes: 0 linearizable, 1 not linearizable, 2 no verdict or a usage error, 3 a harness error.",
    )(check_history_command)


def _for_jepsen(names: str, text: str) -> Any:
    return typer.Option(names, help=text, show_default=False, rich_help_panel="What Jepsen's histories leave open")


def check_history_command(
    file: Annotated[str, typer.Argument(help="The file with the history; - reads stdin.", show_default=False)] = "",
    model: Annotated[
        str | None,
        typer.Option(
            help="The model to check against; --model list shows all, with an example each.",
            show_default="the one that the history names",
        ),
    ] = None,
    file_format: Annotated[
        str,
        typer.Option("--format", help="jsonl: any JSON; edn: EDN and Jepsen's logs; auto: detect it."),
    ] = "auto",
    timeout: Annotated[float, typer.Option(help="Give up after this many seconds; 0: never.")] = 60.0,
    html: Annotated[
        Path | None, typer.Option(help="Draw the history as an HTML page in this file.", show_default=False)
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the verdict as one line of JSON.")] = False,
    initial: Annotated[
        str | None,
        typer.Option(help="Where registers or counters begin, in EDN.", show_default="nil, or 0 if only that fits"),
    ] = None,
    keys: Annotated[bool | None, _for_jepsen("--keys/--no-keys", "Whether each value is a key and its value.")] = None,
    by_time: Annotated[bool | None, _for_jepsen("--by-time/--by-line", "What orders the events.")] = None,
    failed_cas_compared: Annotated[
        bool, _for_jepsen("--failed-cas-compared", "A cas that fails without an error found another value.")
    ] = False,
    skip_nil_reads: Annotated[bool, _for_jepsen("--skip-nil-reads", "A read of nil says nothing.")] = False,
) -> None:
    """Check whether a recorded history is linearizable.

    A history lists the clients' operations: who called what, when, and what was
    returned. Those of Jepsen, Knossos and Maelstrom are read as EDN, JSON or log.
    The lab's own begin with a header, and each operation is a line:

    {"format": "raftlab-history", "version": 1, "model": "register"}

    {"client": 0, "call": 100, "return": 250, "input": {"op": "write", "value": 3}, "output": {}}

    {"client": 1, "call": 300, "return": null, "input": {"op": "read"}, "output": null}

    For example: tester check-history jepsen.log --model cas-register --html history.html
    """
    from tester.histories.check_history import check_history, list_models
    from tester.histories.jepsen import JepsenOptions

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
        reading=JepsenOptions(keys, by_time, failed_cas_compared, skip_nil_reads),
    )
    raise typer.Exit(code)
