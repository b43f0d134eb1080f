"""The part of the page's data that is about the code under test: its fields, and the lines behind the events."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from labrpc.analysis.recording.recording import Origin, Recording
from tester.report.drawings.page_data import Interned
from tester.trace.source_lines import SourceLines


def code_of(recording: Recording | None, hosts: Sequence[str]) -> dict[str, Any] | None:
    """Returns the page's data about the code, ready for JSON, or None without a recording.

    Field names and values are indices into `texts`. A value of -1 means that the field is gone. A place is an index
    into `places`, whose rows are [thread, site, the sites of its callers…]. A site is an index into `sites`, whose rows
    are [file, line, function].
    """
    if recording is None:
        return None
    texts, places, sites = Interned(), Interned(), Interned()
    numbers = {host: number for number, host in enumerate(hosts)}
    source = SourceLines(recording.sources)

    def place(origin: Origin) -> int:
        return places((origin.thread, origin.stack))

    changes = [
        [
            change.origin.at,
            numbers[change.origin.host],
            texts(change.field),
            -1 if change.value is None else texts(change.value),
            texts(change.items),
            place(change.origin),
        ]
        for change in recording.changes
        if change.origin.host in numbers
    ]
    origins = {order: place(origin) for order, origin in recording.origins.items()}
    rows = [[thread, *map(sites, stack)] for thread, stack in places.all]
    files = {site.rpartition(":")[0] for site in sites.all}
    return {
        "begin": recording.begin,
        "end": recording.end,
        "changes": changes,
        "origins": origins,
        "places": rows,
        "sites": [[site.rpartition(":")[0], int(site.rpartition(":")[2]), source.function(site)] for site in sites.all],
        "sources": {file: recording.sources.get(file, "") for file in sorted(files)},
        "texts": texts.all,
    }
