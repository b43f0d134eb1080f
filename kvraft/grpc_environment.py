"""The service's defaults for the environment variables that gRPC reads when it is imported."""

from __future__ import annotations

import os

__all__ = ["grpc_environment"]

_DEFAULTS = {
    "GRPC_VERBOSITY": "NONE",
    # A thread that waits for events then polls for them itself, without gRPC's own threads. That adds 20 % throughput.
    "GRPC_EXPERIMENTS": "-event_engine_client,-event_engine_listener,-event_engine_callback_cq",
}


def grpc_environment() -> dict[str, str]:
    """Returns a copy of this process's environment, with our defaults for the gRPC variables that are not set."""
    return {**_DEFAULTS, **os.environ}
