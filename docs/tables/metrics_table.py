"""The tables of the service's metrics and alerts, from their help strings and from alerts.yml.

The series are read from the source code, because a node creates its gauges only while it is running. test_metrics.py
compares the result with what a real node and a real client export.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import yaml

__all__ = ["table"]

ROOT = Path(__file__).parents[2]

_SOURCES = {"node": ("metrics/metrics.py", "metrics/node_gauges.py"), "client": ("client_metrics.py",)}


def table(subject: str) -> str:
    """Returns the table of the "alerts", or of the series that a "node" or a "client" exports."""
    if subject == "alerts":
        return "\n".join(["| Alert | What it means and what to check |", "|---|---|", *_alerts()])
    series = sorted(each for file in _SOURCES[subject] for each in _series_in(ROOT / "kvraft" / "service" / file))
    rows = (f"| `{name}` | {', '.join(labels)} | {text} |" for name, labels, text in series)
    return "\n".join(["| Series | Labels | Meaning |", "|---|---|---|", *rows])


def _alerts() -> Iterator[str]:
    for group in yaml.safe_load((ROOT / "deploy/monitoring/alerts.yml").read_text(encoding="utf-8"))["groups"]:
        for rule in group["rules"]:
            yield f"| `{rule['alert']}` | {rule['annotations']['description']} |"


def _series_in(file: Path) -> Iterator[tuple[str, list[str], str]]:
    """Yields the name, the labels and the help string of each series that a module defines."""
    calls = (node for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))) if isinstance(node, ast.Call))
    for call in sorted(calls, key=lambda call: call.lineno):
        match ast.unparse(call.func), call.args:
            case "counter" | "level" | "histogram" | "_GroupHistogram" | "gauge", [ast.Constant() as name, text, *rest]:
                labels = ast.literal_eval(rest[0]) if rest else []
            case "mine", [ast.Constant() as name, text, _]:
                labels = ["node"]
            case "CounterMetricFamily", [ast.Constant() as name, text, _]:
                labels = []
            case _:
                continue
        yield ast.literal_eval(name), labels, ast.literal_eval(text)
