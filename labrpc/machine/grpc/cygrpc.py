"""Builds a host's replacement for grpcio's native module, `grpc._cython.cygrpc`."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType, SimpleNamespace
from typing import Any, NoReturn

from labrpc.machine.grpc import aio_channels, operations
from labrpc.machine.grpc.aio_servers import AioServer
from labrpc.machine.grpc.channels import Channel, ConnectivityState
from labrpc.machine.grpc.core import refuse
from labrpc.machine.grpc.servers import Server
from labrpc.wire.grpc_frames import Code

_DO_NOTHING = """
    auth_context block_if_fork_in_progress build_census_context channel_credentials_insecure
    enter_user_request_generator fork_register_channel fork_unregister_channel get_deadline_from_context init_grpc_aio
    insecure_server_credentials peer_identities peer_identity_key return_from_user_request_generator shutdown_grpc_aio
    uninstall_context
    """.split()  # noqa: SIM905 - a table of words
"""These functions return None, because a host never forks, and its calls are neither traced nor authenticated."""

_OF_AIO = "AbortError", "AioChannel", "BaseError", "InternalError", "UsageError", "get_working_loop"
_OF_TLS = "cert", "credentials", "privatekey", "ssl"
"""A name that contains one of these words belongs to TLS or to another kind of authentication."""


class _EndOfStream:
    def __bool__(self) -> bool:
        return False


_NAMES: dict[str, Any] = {
    **dict.fromkeys(_DO_NOTHING, lambda *args: None),
    **{name: getattr(operations, name) for name in operations.__all__ if name.endswith(("Operation", "Type", "Queue"))},
    **{name: getattr(aio_channels, name) for name in _OF_AIO},
    "AioServer": AioServer,
    "Channel": Channel,
    "ChannelArgKey": SimpleNamespace(primary_user_agent_string=b"grpc.primary_user_agent"),
    "CompressionAlgorithm": SimpleNamespace(none=0, deflate=1, gzip=2),
    "ConnectivityState": SimpleNamespace(**{state.name: int(state) for state in ConnectivityState}),
    "EOF": _EndOfStream(),
    "GRPC_COMPRESSION_CHANNEL_DEFAULT_ALGORITHM": "grpc.default_compression_algorithm",
    "GRPC_COMPRESSION_REQUEST_ALGORITHM_MD_KEY": "grpc-internal-encoding-request",
    "InitialMetadataFlags": SimpleNamespace(
        used_mask=0xA4, wait_for_ready=operations.WAIT_FOR_READY, wait_for_ready_explicitly_set=0x80
    ),
    "LocalConnectionType": SimpleNamespace(uds=0, local_tcp=1),
    "PropagationConstants": SimpleNamespace(GRPC_PROPAGATE_DEFAULTS=0xFFFF),
    "Server": Server,
    "StatusCode": SimpleNamespace(**{code.name.lower(): int(code) for code in Code}),
    "WriteFlag": SimpleNamespace(no_compress=2),
    "g_gevent_activated": False,
    "get_fork_epoch": lambda: 0,
    "schedule_coro_threadsafe": aio_channels.schedule_coro_threadsafe,
}


class _Unknown(type):
    """The type of a name that this package does not define. grpcio may use it in annotations, but may not call it."""

    on_call: Callable[[], NoReturn]

    def __call__(cls, *args: object, **options: object) -> NoReturn:
        cls.on_call()


def module_for(host: Any, advice: str) -> ModuleType:
    """Returns the module for `host`. `advice` says what to do if grpcio calls a function that the module lacks."""

    def unknown(name: str) -> type:
        def on_call() -> NoReturn:
            if any(word in name.lower() for word in _OF_TLS):
                remedy = "use grpc.insecure_channel and add_insecure_port in the test"
                refuse(f"gRPC with TLS or other credentials ({name})", remedy)
            refuse(f"grpcio's native function {name}", advice)

        if name.startswith("__"):
            raise AttributeError(name)
        return _Unknown(name, (), {"on_call": staticmethod(on_call)})

    def fork_managed_thread(target: Callable[..., object], args: tuple[object, ...] = ()) -> object:
        context = host.loader.import_module("contextvars").copy_context()
        return host.loader.import_module("threading").Thread(target=lambda: context.run(target, *args))

    module = ModuleType("grpc._cython.cygrpc")
    vars(module).update(
        _NAMES,
        __getattr__=unknown,
        ForkManagedThread=fork_managed_thread,
        # grpcio calls this on the thread that is about to run a handler. Reports then treat each call as a new thread.
        install_context_from_request_call_event=lambda event: host.begin_task_step(event.call),
    )
    return module
