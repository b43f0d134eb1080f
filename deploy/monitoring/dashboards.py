"""Generates grafana/dashboards/*.json from dashboards.toml. `make dashboards` runs it."""

from __future__ import annotations

import json
import re
import tomllib
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
SOURCE = HERE / "dashboards.toml"
TARGET = HERE / "grafana" / "dashboards"

DATASOURCE = {"type": "prometheus", "uid": "${datasource}"}
HEIGHTS = {"stat": 4, "state": 8, "timeseries": 8}
PLUGINS = {"stat": "stat", "state": "state-timeline", "timeseries": "timeseries"}
STATE_COLOURS = ("blue", "orange", "green")
KEYS = {
    *("title", "description", "unit", "kind", "width", "thresholds", "max", "decimals", "right"),
    *("queries", "quantiles", "window", "shows", "none", "states", "stacked"),
}


SERIES = re.compile(r"\b(up\b|(?:raft|kv|process|python_gc)_\w+)(?:\{([^}]*)\})?")
CLIENT_SERIES = ("kv_client_", "kv_request_", "kv_observed_")


def dashboards() -> dict[str, dict[str, Any]]:
    """The dashboards by name, in Grafana's JSON model."""
    described = tomllib.loads(SOURCE.read_text())
    return {name: _dashboard(each) for name, each in described.items()}


def text_of(dashboard: dict[str, Any]) -> str:
    """The text of a dashboard's file."""
    return json.dumps(dashboard, indent=2, ensure_ascii=False) + "\n"


def _of_chosen_cluster(expression: str) -> str:
    """Restricts each series in `expression` to the cluster that is chosen at the top of the dashboard."""

    def restrict(series: re.Match[str]) -> str:
        jobs = 'job=~"$clients"' if series[1].startswith(CLIENT_SERIES) else 'job="$job"'
        if series[1].startswith("kv_failover_"):  # both nodes and clients have it
            jobs = 'job=~"$job|$clients"'
        matchers = [jobs, 'cluster="$cluster"', series[2]]
        return f"{series[1]}{{{','.join(filter(None, matchers))}}}"

    return SERIES.sub(restrict, expression)


def _dashboard(described: dict[str, Any]) -> dict[str, Any]:
    return {
        "uid": described["uid"],
        "title": described["title"],
        "description": described["description"],
        "tags": ["kvraft"],
        "schemaVersion": 39,  # of Grafana 11; newer versions convert it
        "version": 1,
        "editable": True,
        "graphTooltip": 1,  # one crosshair for all panels
        "time": {"from": "now-15m", "to": "now"},
        "refresh": "5s",
        "timepicker": {},
        "timezone": "browser",
        "annotations": {"list": [_elections()]},
        "templating": {"list": _variables()},
        "links": [
            {
                "title": "kvraft",
                "type": "dashboards",
                "tags": ["kvraft"],
                "asDropdown": False,
                "keepTime": True,
                "includeVars": True,
                "icon": "external link",
                "targetBlank": False,
                "tooltip": "",
                "url": "",
            }
        ],
        "panels": _panels(described["row"]),
    }


def _elections() -> dict[str, Any]:
    """An annotation that marks each election on all panels, at the first step of the time axis that follows it."""
    victories = "raft_leader_elected_total"
    # Grafana joins marks at neighbouring steps into a band, so neither comparison may look back further than one step.
    has_grown = f"{victories} > last_over_time({victories}[1m] offset $__interval)"
    # Within one long step, a node can restart, which resets its count, and then win again.
    has_won_after_restart = f"increase({victories}[$__interval]) > 0"
    return {
        "name": "Elections",
        "datasource": DATASOURCE,
        "enable": True,
        "hide": False,
        "iconColor": "orange",
        "expr": _of_chosen_cluster(f"{has_grown} or {has_won_after_restart}"),
        "step": "1s",
        "titleFormat": "node {{node}} was elected",
    }


def _variables() -> list[dict[str, Any]]:
    def labels(name: str, title: str, query: str, hide: int, everything: str | None) -> dict[str, Any]:
        return {
            "name": name,
            "label": title,
            "type": "query",
            "datasource": DATASOURCE,
            "query": {"qryType": 1, "query": query, "refId": "PrometheusVariableQueryEditor-VariableQuery"},
            "refresh": 2,  # with the time range
            "sort": 3,  # by number
            "multi": True,
            "includeAll": True,
            **({"allValue": everything} if everything else {}),
            "current": {"text": ["All"], "value": ["$__all"]},
            "options": [],
            "hide": hide,
        }

    def one_of(name: str, title: str, query: str) -> dict[str, Any]:
        return {**labels(name, title, query, 0, None), "multi": False, "includeAll": False, "current": {}}

    datasource = {
        "name": "datasource",
        "label": "Prometheus",
        "type": "datasource",
        "query": "prometheus",
        "current": {"text": "Prometheus", "value": "kvraft-prometheus"},  # grafana/provisioning/datasources
        "options": [],
        "hide": 0,
        "refresh": 1,
        "multi": False,
        "includeAll": False,
    }
    # Series of the store have no label `node`. Those of the chosen nodes are selected by their Prometheus instance.
    return [
        datasource,
        one_of("job", "Job", "label_values(raft_current_term,job)"),
        # Without the label `cluster` this variable is empty, which matches the series that lack the label.
        one_of("cluster", "Cluster", 'label_values(raft_current_term{job="$job"},cluster)'),
        labels("node", "Node", _of_chosen_cluster("label_values(raft_current_term,node)"), 0, ".*"),
        labels(
            "instance",
            "Instance",
            _of_chosen_cluster('label_values(raft_current_term{node=~"$node"},instance)'),
            2,
            None,
        ),
        labels("clients", "Clients' job", 'label_values(kv_client_requests_total{cluster="$cluster"},job)', 0, None),
    ]


def _panels(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    panels: list[dict[str, Any]] = []
    y = 0
    for row in rows:
        x = height = 0
        panels.append(
            {
                "id": len(panels) + 1,
                "type": "row",
                "title": row["title"],
                "collapsed": False,
                "gridPos": {"h": 1, "w": 24, "x": 0, "y": y},
                "panels": [],
            }
        )
        y += 1
        for described in row["panel"]:
            if unknown := described.keys() - KEYS:
                raise ValueError(
                    f"panel {described['title']!r} has {', '.join(sorted(unknown))}, which is no setting of a panel"
                )
            kind, width = described.get("kind", "timeseries"), described.get("width", 8)
            if x + width > 24:
                x, y = 0, y + height
            height = HEIGHTS[kind]
            place = {"h": height, "w": width, "x": x, "y": y}
            panels.append({"id": len(panels) + 1, "gridPos": place, **_panel(described, kind)})
            x += width
        y += height
    return panels


def _panel(described: dict[str, Any], kind: str) -> dict[str, Any]:
    return {
        "type": PLUGINS[kind],
        "title": described["title"],
        "description": described["description"],
        "datasource": DATASOURCE,
        "fieldConfig": {"defaults": _defaults(described, kind), "overrides": _overrides(described)},
        "options": _options(described, kind),
        "targets": [_target(number, query, kind) for number, query in enumerate(_queries(described))],
    }


def _queries(described: dict[str, Any]) -> list[dict[str, Any]]:
    if "queries" in described:
        return list(described["queries"])
    of, where = described["quantiles"]["of"], described["quantiles"]["where"]
    window = described.get("window", "$__rate_interval")

    def rate(series: str, by: str = "") -> str:
        return f"sum{by}(rate({series}{{{where}}}[{window}]))"

    buckets = rate(f"{of}_bucket", " by (le) ")
    found = [
        {"legend": f"p{each * 100:g}", "expr": f"histogram_quantile({each}, {buckets})"} for each in (0.5, 0.95, 0.99)
    ]
    return [*found, {"legend": "mean", "expr": f"{rate(f'{of}_sum')} / {rate(f'{of}_count')}"}]


def _target(number: int, query: dict[str, Any], kind: str) -> dict[str, Any]:
    return {
        "refId": "ABCDEFGH"[number],
        "datasource": DATASOURCE,
        "editorMode": "code",
        "expr": _of_chosen_cluster(query["expr"]),
        "legendFormat": query["legend"],
        "range": kind != "stat",
        "instant": kind == "stat",
    }


def _defaults(described: dict[str, Any], kind: str) -> dict[str, Any]:
    plain_colour = "text" if kind == "stat" else "green"  # a figure without thresholds says nothing about health
    steps = [
        {"color": colour, "value": value[0] if value else None}
        for colour, *value in described.get("thresholds", [[plain_colour]])
    ]
    defaults: dict[str, Any] = {
        "unit": described.get("unit", "none"),
        "thresholds": {"mode": "absolute", "steps": steps},
        "color": {"mode": "palette-classic" if kind == "timeseries" else "thresholds"},
        "mappings": [],
    }
    if "decimals" in described:
        defaults["decimals"] = described["decimals"]
    if kind == "stat":
        # Grafana would give a missing value the colour of the lowest threshold, which is often green.
        missing = {"text": described.get("none", "no data"), "color": "red" if "none" in described else "text"}
        defaults["mappings"] = [{"type": "special", "options": {"match": "null+nan", "result": missing}}]
    if kind == "timeseries":
        defaults["min"] = 0
        if "max" in described:
            defaults["max"] = described["max"]
        defaults["custom"] = {
            "drawStyle": "line",
            "lineWidth": 1,
            "fillOpacity": 40 if described.get("stacked") else 8,
            "showPoints": "auto",
            "spanNulls": False,
            "stacking": {"mode": "normal" if described.get("stacked") else "none", "group": "A"},
            "thresholdsStyle": {"mode": "dashed" if "thresholds" in described else "off"},
        }
    if kind == "state":
        # With colours from thresholds, Grafana merges values by their thresholds and ignores the mappings.
        defaults["color"] = {"mode": "fixed", "fixedColor": "text"}
        defaults["custom"] = {"fillOpacity": 70, "lineWidth": 0}
        states = {
            str(number): {"text": text, "color": STATE_COLOURS[number], "index": number}
            for number, text in enumerate(described["states"])
        }
        defaults["mappings"] = [{"type": "value", "options": states}]
    return defaults


def _overrides(described: dict[str, Any]) -> list[dict[str, Any]]:
    """Puts the queries with `right` on the axis on the right."""
    return [
        {
            "matcher": {"id": "byFrameRefID", "options": "ABCDEFGH"[number]},
            "properties": [
                {"id": "unit", "value": described["right"]},
                {"id": "custom.axisPlacement", "value": "right"},
            ],
        }
        for number, query in enumerate(described.get("queries", ()))
        if query.get("right")
    ]


def _options(described: dict[str, Any], kind: str) -> dict[str, Any]:
    if kind == "stat":
        return {
            "reduceOptions": {"calcs": ["lastNotNull"], "fields": "", "values": False},
            "colorMode": "value",
            "graphMode": "none",
            "justifyMode": "auto",
            "orientation": "auto",
            "textMode": described.get("shows", "value"),
            "percentChangeColorMode": "standard",
            "showPercentChange": False,
            "wideLayout": True,
        }
    if kind == "state":
        return {
            "alignValue": "left",
            "mergeValues": True,
            "rowHeight": 0.8,
            "showValue": "auto",
            "legend": {"calcs": [], "displayMode": "list", "placement": "bottom", "showLegend": False},
            "tooltip": {"mode": "single", "sort": "none"},
        }
    return {
        "legend": {"calcs": ["lastNotNull", "max"], "displayMode": "table", "placement": "bottom", "showLegend": True},
        "tooltip": {"mode": "multi", "sort": "desc"},
    }


def main() -> None:
    TARGET.mkdir(parents=True, exist_ok=True)
    for name, dashboard in dashboards().items():
        (TARGET / f"{name}.json").write_text(text_of(dashboard))


if __name__ == "__main__":
    main()
