"""Output helpers that the commands share: consoles, tables, bar charts, and the state of a cluster.

The functions import rich themselves, since that is slow and nodes do not need it.
"""

from __future__ import annotations

from collections.abc import Container, Mapping, Sequence
from typing import TYPE_CHECKING

from kvraft.service.process.survey import Survey

if TYPE_CHECKING:
    from rich.console import Console
    from rich.table import Table


ROLE_STYLES = {"leader": "bold green", "candidate": "yellow", "follower": ""}

PLAIN_WIDTH = 200
"""The width of output that is not a terminal. It is wide enough that addresses are not truncated."""


def console(*, stderr: bool = False, is_plain: bool = False) -> Console:
    """Returns a console that ignores markup and respects NO_COLOR. With `is_plain`, it never acts as a terminal."""
    from rich.console import Console

    made = Console(stderr=stderr, highlight=False, markup=False, force_terminal=False if is_plain else None)
    if not made.is_terminal:
        made.width = PLAIN_WIDTH
    return made


def new_table(*titles: str, left: Container[str]) -> Table:
    """Returns an empty table without borders. Columns are right-aligned, except those whose title is in `left`."""
    from rich.table import Column, Table

    columns = [Column(title, justify="left" if title in left else "right") for title in titles]
    return Table(*columns, box=None, pad_edge=False)


def bar_chart(counts: Sequence[int]) -> str:
    """Returns a one-line bar chart with a character for each count."""
    most = max(counts, default=0)
    return "".join(" ▁▂▃▄▅▆▇█"[round(8 * count / most)] if most else " " for count in counts)


def status_table(survey: Survey, rates: Mapping[str, float] | None = None) -> Table:
    """Returns a table with a row for each node. `rates` maps addresses to operations per second."""
    titles = ("node", "address", "role", "term", "commit", "applied", "lag", "log MB", "keys", "op/s")
    table = new_table(*titles, left=("address", "role"))
    newest = max((status.commit_index for status in survey.answers.values()), default=0)
    roles = {member.id: "" if member.is_voter else "learner" for member in survey.members.members}
    for number, address, status in survey.rows:
        if status is None:
            silent = "answers only the leader" if number in survey.with_leader else "does not answer"
            if (leader := survey.silent_leader) is not None and leader.id == number:
                silent = "leader, does not answer"
            table.add_row("?" if number is None else str(number), address, silent, style="red")
            continue
        table.add_row(
            str(status.id),
            address,
            roles.get(status.id, "no member") or status.role,
            str(status.term),
            str(status.commit_index),
            str(status.applied_index),
            str(newest - status.applied_index),
            f"{status.log_bytes / 1e6:.1f}",
            str(status.keys),
            f"{rates.get(address, 0):.0f}" if rates is not None else "",
            style=ROLE_STYLES.get(status.role, ""),
        )
    return table


def status_lines(survey: Survey, rates: Mapping[str, float]) -> str:
    """Returns a one-line summary of `status_table`, for logs."""
    parts = [
        f"{number}: down" if node is None else f"{number}: {node.role} term {node.term} applied {node.applied_index}"
        for number, _, node in survey.rows
        if number is not None
    ]
    return f"{'; '.join(parts) or survey.problem}; {sum(rates.values()):.0f} op/s"
