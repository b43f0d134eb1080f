"""Draws the servers' logs side by side in the terminal, as Figures 6 to 8 of the paper do.

index      1  2  3  4  5
server 0  ▒▒  1  2] 4  4
server 1  ▒▒  1] 3
"""

from __future__ import annotations

from collections.abc import Iterator

from rich.text import Text

from labrpc.base.host_names import group_of, host_title
from labrpc.base.verdict import Verdict
from tester.judge.convergence import CONVERGES
from tester.judge.following import CONSISTENCY_CHECK, FOLLOWS, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.trace.run_elements import RunTrace
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE

__all__ = ["LEGEND", "is_about_logs", "log_lines"]

LEGEND = "terms as sent or acknowledged; ] ends what it said or was told is committed; ▒ may be compacted"

_COLOURS = ("green", "yellow", "blue", "magenta", "cyan", "red")
_MOST_COLUMNS = 24
_OF_LOGS = CONSISTENCY_CHECK, CONVERGES, FOLLOWS, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, OFFERS_ITS_LOG, UP_TO_DATE
"""Rules about logs. The logs are shown for these even if the verdict names no index."""


def is_about_logs(verdict: Verdict) -> bool:
    return verdict.index is not None or verdict.breaks(*_OF_LOGS)


def log_lines(trace: RunTrace, verdict: Verdict, *, width: int) -> Iterator[Text]:
    """Draws the final logs of the group that `verdict` is about. Long logs are shown around the verdict's index."""
    group = group_of(verdict.hosts[0]) if verdict.hosts else ""
    known = trace.logs_at(trace.end)
    logs = {name: known.get(name, ([0], 0)) for name in trace.servers if group_of(name) == group}
    longest = max((len(terms) - 1 for terms, _ in logs.values()), default=0)
    if not longest:
        return
    commits = {progress.lane: progress.commit_index for progress in trace.progress}
    titles = max(len(host_title(name)) for name in logs) + 2
    cell = len(str(max(longest, *(max(terms) for terms, _ in logs.values())))) + 2
    columns = max(1, min(_MOST_COLUMNS, (width - titles - 2) // cell))
    last = min(longest, max((verdict.index or longest) + columns // 3, columns))
    indices = range(max(1, last - columns + 1), last + 1)
    heads = (f"{index:>{cell - 1}}{'*' if index == verdict.index else ' '}" for index in indices)
    yield Text(f"{'index':<{titles}}{''.join(heads)}".rstrip(), style="dim")
    for name, (terms, snapshot) in logs.items():
        line = Text(f"{host_title(name):<{titles}}")
        for index in (index for index in indices if index < len(terms)):
            term = terms[index]
            text, style = f"{term or '?':>{cell - 1}}", f"black on {_COLOURS[term % len(_COLOURS)]}" if term else ""
            line.append(*(("▒" * (cell - 1), "dim") if index <= snapshot else (text, style)))
            line.append("]" if index == commits.get(name) else " ", "bold")
        line.append(f"… {len(terms) - 1}" if len(terms) - 1 > last else "", "dim")
        line.rstrip()
        yield line
