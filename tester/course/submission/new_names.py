"""Lists the names that versions after Python 3.11 have added to modules that servers get from the standard library.

It leaves out the modules that the simulator implements itself, and names for compilers, debuggers and other systems.
"""

from __future__ import annotations

_ADDED = {
    "3.12": """
        asyncio.create_eager_task_factory asyncio.eager_task_factory calendar.Day calendar.Month collections.abc.Buffer
        csv.QUOTE_NOTNULL csv.QUOTE_STRINGS inspect.markcoroutinefunction itertools.batched logging.getHandlerByName
        logging.getHandlerNames math.sumprod types.get_original_bases typing.TypeAliasType typing.override
    """,
    "3.13": """
        asyncio.EventLoop asyncio.QueueShutDown base64.z85decode base64.z85encode copy.replace enum.EnumDict math.fma
        re.PatternError statistics.kde statistics.kde_random typing.NoDefault typing.ReadOnly typing.TypeIs
        typing.get_protocol_members typing.is_protocol warnings.deprecated
    """,
    "3.14": """
        annotationlib asyncio.capture_call_graph asyncio.format_call_graph asyncio.print_call_graph decimal.IEEEContext
        fnmatch.filterfalse functools.Placeholder heapq.heapify_max heapq.heappop_max heapq.heappush_max
        heapq.heappushpop_max heapq.heapreplace_max operator.is_none operator.is_not_none typing.evaluate_forward_ref
    """,
    "3.15": """
        math.fmax math.fmin math.integer math.isnormal math.issubnormal math.signbit re.prefixmatch typing.NoExtraItems
        typing.TypeForm typing.disjoint_base zlib.adler32_combine zlib.crc32_combine
    """,
}

NEWEST = "3.15"
"""The newest version that this list covers. The oldest ruff that raftlab allows must know that version."""

NEW_NAMES = {name: version for version, names in _ADDED.items() for name in names.split()}
"""The version of Python that has added each name."""
