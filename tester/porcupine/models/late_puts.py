"""Puts that may take effect after they have returned, for the models of versioned keys.

    put(k, version 1)   attempt 1 ------------------ late ------------------> takes effect
                        attempt 2 --> refused     put(k, version 0) --> OK

The checker assumes that each operation takes effect before it returns, even one that ends in MAYBE. So a late attempt
must be added to the history as a separate operation that never returns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from tester.porcupine.operation_timeline import Operation


def with_late_puts(history: Sequence[Operation], retried: Iterable[Operation] | None = None) -> list[Operation]:
    """Returns `history` with one more operation for each put that may take effect after its return.

    The added operation is a copy of the put that never returns. A put needs no copy if, before its call, the key was
    known to have reached the expected version: the refusal then shows that the key is past that version for good. A put
    also needs no copy if the history has too few operations for the key to reach the expected version.

    Args:
        history: operations of `kv_model` or `transaction_model`.
        retried: the puts that were refused after a retry. The default is the puts that ended in MAYBE.
    """
    reached: dict[str, list[tuple[float, int]]] = defaultdict(list)
    for operation in history:
        if operation.return_time is not None and operation.output.err == "OK":
            version = operation.output.version if operation.input.op == "get" else operation.input.version + 1
            reached[operation.input.key].append((operation.return_time, version))

    def is_ahead(put: Operation) -> bool:
        return 0 < put.input.version < len(history) and not any(
            at <= put.call_time and version >= put.input.version for at, version in reached[put.input.key]
        )

    if retried is None:
        retried = (put for put in history if put.output is not None and put.output.err == "MAYBE")
    ahead = enumerate(filter(is_ahead, retried), 1)
    return [*history, *(Operation(f"{put.client_id}/late{number}", put.input, put.call_time) for number, put in ahead)]
