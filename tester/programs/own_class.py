"""Runs one object of any class, as a server or as a client. The test may call its public methods."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from labrpc import Disk, NoEffect, UsageError, decode, message
from labrpc.hosts.host_program import ProgramHost
from tester.programs.named_ends import connector


@message
@dataclass(frozen=True)
class RaisedTimeout:
    """The result of a method that has raised `TimeoutError`."""

    text: str


@message
@dataclass(frozen=True)
class RaisedNoEffect:
    """The result of a method that has raised `NoEffect`."""

    text: str


class Controls:
    """Passes the test's calls on to `target`."""

    def __init__(self, target: object, passes_timeouts: bool) -> None:
        self._passes_timeouts = passes_timeouts
        self._target = target

    def __getattr__(self, name: str) -> Callable[..., Any]:
        return functools.partial(self._call, name)

    def kill(self) -> None:
        getattr(self._target, "kill", lambda: None)()

    def _call(self, name: str, *args: Any) -> Any:
        method = getattr(self._target, name, None)
        if not callable(method):
            cls = type(self._target)
            known = ", ".join(each for each in dir(cls) if not each.startswith("_") and callable(getattr(cls, each)))
            raise UsageError(f"{cls.__name__} has no method {name}; it has {known or 'none'}")
        try:
            return method(*args)
        except (TimeoutError, NoEffect) as error:
            if not self._passes_timeouts:
                raise
            return (RaisedNoEffect if isinstance(error, NoEffect) else RaisedTimeout)(str(error))


def boot(host: ProgramHost) -> Controls:
    config = host.config
    host.threads_may_die = config.get("threads_may_die", False)
    if "env" in config:
        import os  # imported here, because a host that has imported os cannot be reused

        os.environ.update(config["env"])
    module, _, path = config["class"].partition(":")
    cls: Any = functools.reduce(getattr, path.split("."), __import__(module, fromlist=["__name__"]))
    offered = _offered(host) | decode(config["arguments"])  # only now are the classes of its messages known
    wanted = inspect.signature(cls).parameters.values()
    for each in wanted:
        is_optional = each.default is not each.empty or each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)
        if each.name not in offered and not is_optional:
            raise UsageError(
                f"{path} takes {each.name}, but there are only {', '.join(offered)}; "
                f"pass it with arguments={{{each.name!r}: …}}"
            )
    named = {each.name: offered[each.name] for each in wanted if each.name in offered}
    takes_any = any(each.kind is each.VAR_KEYWORD for each in wanted)
    target = cls(**(decode(config["arguments"]) | named if takes_any else named))
    if any(getattr(getattr(type(target), name, None), "__rpc__", False) for name in dir(type(target))):
        host.serve(target)
    return Controls(target, config["passes_timeouts"])


def _offered(host: ProgramHost) -> dict[str, Any]:
    """Returns the arguments that a constructor can ask for by parameter name."""
    connect = connector(host)
    offered = {"name": host.name, "me": host.config["me"], "servers": list(host.ends), "connect": connect}
    if "peers" in host.config:
        peers = [connect(name) for name in host.config["peers"]]
        offered |= {"peers": peers, "disk": Disk(host.persister), "persister": host.persister}
    return offered
