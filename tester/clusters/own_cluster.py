"""A cluster that runs your own server classes, with clients whose operations are checked against a model.

    cluster = own_cluster(Replica, 3)        the fixture: starts three servers
    cluster.server(0).status()               a call from the test: any public method, without a network
    cluster.client(Client).write("x")        an operation: the same, on a client's host, and kept in the history
    cluster.assert_linearizable(Register)

The manual's tutorial on testing your own servers is the guide.
"""

from __future__ import annotations

import dataclasses
import functools
import inspect
from collections.abc import Callable, Hashable, Mapping, Sequence
from pathlib import Path
from typing import Any

from labrpc.base.host_names import host_title
from labrpc.base.project import import_name
from labrpc.errors import NoEffect, UsageError
from labrpc.storage.file_system.disks import DISK_SIZE, Disks
from labrpc.wire.codec import CodecError, Record, decode, encode
from labrpc.wire.journal import Printed
from raftlab.variables import set_by_tests
from tester.clusters.cluster import Cluster, Server
from tester.clusters.own.class_model import Asked, Told, class_model
from tester.clusters.own.find_project import ProjectSettings, find_project, name_of
from tester.clusters.own.project_messages import ProjectMessages
from tester.clusters.own.script import Script
from tester.clusters.run import Run
from tester.judge.history_clock import HistoryClock
from tester.judge.linearizability import NotLinearizable, Undecided, refutation_of
from tester.porcupine import Model, Operation
from tester.trace.journal_reader import read

__all__ = ["Asked", "ClassCluster", "OwnClient", "OwnCluster", "OwnServer", "Script", "Told", "Undecided"]

__tracebackhide__ = True

Class = type | str | Script
"""A class, or its name as `module:Class`. A server may also be a `Script`."""


class _Methods:
    """Makes `handle.name(…)` short for `handle.call("name", …)`."""

    def call(self, control: str, *args: Any) -> Any:
        raise NotImplementedError

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name.startswith("_"):
            raise AttributeError(name)

        def method(*args: Any, **named: Any) -> Any:
            if named:
                raise UsageError(
                    f"keyword arguments cannot be sent to a host; pass {', '.join(named)} to {name}() by position"
                )
            return self.call(name, *args)

        method.__qualname__ = name
        return method


class OwnServer(_Methods, Server):
    """A handle on one server, with the public methods of the server's class.

    The methods return None while the server is down. Attributes cannot be read. Use `call` for methods named `call`,
    `index`, `is_up` or `name`. Results are copies. They are objects of the test's own classes, or plain records if the
    test has not imported the class's module.
    """

    _cluster: ClassCluster

    def call(self, control: str, *args: Any) -> Any:
        """Calls the method with the name `control`."""
        return self._cluster.control(self.name, control, *args)

    def ask(self, *args: Any) -> Any:
        """Calls the server's own method `ask`."""
        return self.call("ask", *args)


class OwnClient(_Methods):
    """A handle on one client. It has the public methods of the client's class. Only one call may run at a time."""

    def __init__(self, cluster: ClassCluster, name: str) -> None:
        self.name = name
        self._cluster = cluster
        self._busy = False
        self._unfinished = 0
        """How many of this client's operations timed out. After each timeout the checker sees a new client id."""

    @property
    def is_up(self) -> bool:
        return self._cluster.coordinator.is_up(self.name)

    def call(self, control: str, *args: Any) -> Any:
        """Calls the method named `control`, and records the call in the history. Returns None if the client crashed.

        Raises:
            TimeoutError: raised by the method. The operation may take effect at any later time, or never.
            NoEffect: raised by the method. The operation is left out of the history.
        """
        if self._busy:
            raise UsageError(
                f"{host_title(self.name)} is still running another operation; start one client for each task"
            )
        if not self.is_up:
            return None
        history, clock = self._cluster.history, self._cluster._history_clock
        client = f"{self.name}/{self._unfinished}" if self._unfinished else self.name
        asked = Operation(client, Asked(control, self._cluster._copy(args)), clock.call_time(self.name))
        history.append(asked)
        self._busy = self._cluster._has_operations = True
        try:
            result = self._cluster.control(self.name, control, *args)
        except TimeoutError:
            self._unfinished += 1
            raise
        except NoEffect:
            del history[_index_of(asked, history)]
            raise
        finally:
            self._busy = False
        if result is not None or self.is_up:
            output, returned = Told(self._cluster._copy(result)), clock.return_time()
            history[_index_of(asked, history)] = dataclasses.replace(asked, output=output, return_time=returned)
        return result


class ClassCluster(Cluster):
    """Starts servers from classes in the code under test.

    Args:
        classes: one class for all servers, or a list with a class for each, or a dict from names to classes.
        servers: the number of servers in each group, if `classes` is a single class.
        groups: if not 0, there are groups 1 to `groups`, and server 0 of group 2 is called "2.0".
        arguments: values for constructors that have parameters of these names.
        patience: the timeout in seconds for a method that the test calls.
        threads_may_die: whether an uncaught exception in a thread is only a warning, as it is in plain Python.
        disks: keeps the hosts' files across crashes. Without it, a host starts with an empty folder each time.
        options: passed on to `Cluster`.

    Raises:
        UsageError: the arguments do not fit each other, or hosts cannot import a class.
    """

    server_class = OwnServer
    root = Path()
    """The folder to which the paths of scripts are relative."""
    clients_letter = "c"
    """The first letter of the clients' host names; see `labrpc.base.host_names`."""
    passes_timeouts = True
    """Whether a method's `TimeoutError` or `NoEffect` is raised in the test. Otherwise it fails the run."""

    def __init__(
        self,
        run: Run,
        classes: Class | Sequence[Class] | Mapping[str, Class],
        servers: int | None = None,
        *,
        groups: int = 0,
        arguments: Mapping[str, Any] | None = None,
        patience: float = 30.0,
        threads_may_die: bool = False,
        disks: Disks | None = None,
        **options: Any,
    ) -> None:
        by_name = _by_name(classes, servers, groups)
        self._classes = {name: cls if isinstance(cls, Script) else name_of(cls) for name, cls in by_name.items()}
        self._threads_may_die = threads_may_die
        self._messages: ProjectMessages | None = None
        if run.options.project is not None:
            self._messages = ProjectMessages(run.options.bundle(), is_sandboxed=run.options.sandbox)
        self._arguments = self._encoded(arguments or {}, list(by_name.values()))
        self._patience_ns = round(patience * 1e9)
        self._clients = 0
        self._has_operations = False
        self._checked: tuple[Model, Sequence[Operation]] | None = None
        self.history: list[Operation] = []
        """The clients' operations in the order of their calls. Inputs are `Asked`, outputs `Told`, times in ns."""
        super().__init__(run, list(by_name), program="tester.programs.own_class", **options)
        self._history_clock = HistoryClock(self.coordinator)
        self.coordinator.disks = disks
        self.start_all()

    def client(self, cls: type | str, *, arguments: Mapping[str, Any] | None = None) -> OwnClient:
        """Starts a client of class `cls`, on a host of its own.

        Raises:
            UsageError: the class's module is not under test.
        """
        module, _, title = name_of(cls).partition(":")
        if self.run.options.project is not None and module not in self.run.options.bundle().modules:
            raise UsageError(f"{module} is not among the servers' code; build the cluster with clients=[{title}]")
        number = self._clients
        self._clients += 1
        name = f"{self.clients_letter}{number}"
        given = self._encoded(arguments or {}, [cls])
        self._boot_object(name, name_of(cls), me=number, arguments=given)
        return OwnClient(self, name)

    def control(self, host: str, method: str, *args: Any) -> Any:
        """Calls a method of the object on `host`. Returns a copy of the result, or None if the host is down.

        Raises:
            TimeoutError, NoEffect: raised by the method.
        """
        if not isinstance(method, str):
            raise UsageError(f"call() takes the name of a method first, not {method!r:.40}")
        sent = args if self._messages is None else self._messages.for_hosts(args)
        result = self.coordinator.control(host, method, *sent, limit_ns=self._patience_ns)
        if self.passes_timeouts and isinstance(result, Record) and result.type_name == "RaisedTimeout":
            raise TimeoutError(f"{method}() of {host_title(host)} timed out: {result.fields.get('text')}")
        if self.passes_timeouts and isinstance(result, Record) and result.type_name == "RaisedNoEffect":
            raise NoEffect(f"{method}() of {host_title(host)} had no effect: {result.fields.get('text')}")
        return result if self._messages is None else self._messages.for_test(result)

    def assert_linearizable(
        self, model: Callable[[], Any] | Model, *, key: Callable[..., Hashable] | None = None, timeout: float = 30.0
    ) -> None:
        """Checks that the clients' operations so far are linearizable with respect to `model`.

        Args:
            model: a class with the clients' methods, or a `Model` of `Asked` and `Told`.
            key: computes a key from an operation's method and arguments, if `model` is a class. Each key is checked
                separately.
            timeout: seconds of wall time that the check may take. A hunt may allow less.

        Raises:
            AssertionError: they are not linearizable. The message names an operation that fits into no order.
            Undecided: the check timed out.
            UsageError: there are no operations, the class lacks a method, or `timeout` is not positive.
        """
        if not timeout > 0:
            raise UsageError(f"timeout {timeout} is not positive; pass math.inf for no limit")
        if not (self.history or self._has_operations):
            raise UsageError(
                "the history is empty: it records only calls made through cluster.client(…), not direct calls to "
                "servers"
            )
        if not (callable(model) or isinstance(model, Model)):
            raise UsageError(f"the model is an object, not a class; pass the class {type(model).__name__} itself")
        chosen = model if isinstance(model, Model) else class_model(model, key)
        found = refutation_of(chosen, self.history, timeout=min(timeout, self.run.longest_check_s))
        self._checked = chosen, list(self.history)
        if found is not None:
            raise found.verdict(read(self.journal)).error(NotLinearizable)

    def operations(self) -> tuple[Model, Sequence[Operation]] | None:
        return self._checked

    def _copy(self, value: Any) -> Any:
        """Returns a copy of `value` whose messages use the test's own classes, if the test has imported them."""
        if self._messages is not None:
            return self._messages.for_test(value)
        data = encode(value)
        try:
            return decode(data)
        except CodecError:
            return value

    def _encoded(self, arguments: Mapping[str, Any], classes: Sequence[Class]) -> bytes:
        """Encodes `arguments` for the constructors of `classes`. Raises `UsageError` for a name that none takes."""
        built = [cls for cls in classes if not isinstance(cls, Script)]
        for name in arguments:
            if not any(isinstance(cls, str) or _takes(cls, name) for cls in built):
                titles = " or ".join(dict.fromkeys(name_of(cls).partition(":")[2] for cls in built)) or "a script"
                raise UsageError(f"arguments= has the key {name!r}, which is not a parameter of {titles}")
        return encode(dict(arguments) if self._messages is None else self._messages.for_hosts(dict(arguments)))

    def _boot(self, name: str) -> None:
        peers, cls = self.peers_of(name), self._classes[name]
        if not isinstance(cls, Script):
            self._boot_object(name, cls, me=peers.index(name), peers=peers, arguments=self._arguments)
            return
        if self.run.options.is_real:
            raise UsageError("a script needs the virtual clock; leave out --clock real")
        modules = {*map(import_name, self.run.options.bundle().modules)}
        config = {**cls.config(self.root, modules), "threads_may_die": self._threads_may_die}
        if (project := self.run.options.project) is not None and project.views:
            config["folder"] = project.folders.index(str(cls.place(self.root)[1]), 1)
        config["env"] = self._variables() | config["env"]
        self.coordinator.boot(name, "tester.programs.own_script", self.names, config)

    def _boot_object(self, host: str, cls: str, **more: Any) -> None:
        config = {"class": cls, "names": self.names, "passes_timeouts": self.passes_timeouts, **more}
        config |= {"threads_may_die": True} if self._threads_may_die else {}
        config |= {"env": variables} if (variables := self._variables()) else {}
        self.coordinator.boot(host, self.program, self.names, config)

    def _variables(self) -> dict[str, str]:
        return set_by_tests() if self.run.options.project and not self.run.options.sandbox else {}


class OwnCluster(ClassCluster):
    """Starts servers from your own classes. Their project becomes the code under test, instead of a lab solution.

    Args:
        clients: the client classes that are not in the same packages as the server classes.
        settings: the project's settings. The fixture reads them from pytest's configuration.
        power_loss, disk_size, files: see `labrpc.storage.file_system.disks.Disks`.
        classes, servers, groups, arguments, patience, options: see `ClassCluster`.
    """

    def __init__(
        self,
        run: Run,
        classes: Class | Sequence[Class] | Mapping[str, Class],
        servers: int | None = None,
        *,
        groups: int = 0,
        arguments: Mapping[str, Any] | None = None,
        clients: Sequence[Class] = (),
        patience: float = 30.0,
        settings: ProjectSettings | None = None,
        power_loss: bool = False,
        disk_size: int = DISK_SIZE,
        files: Mapping[str, bytes | str] | None = None,
        **options: Any,
    ) -> None:
        settings = settings or ProjectSettings(Path.cwd())
        self.root, wanted = settings.root, (*_by_name(classes, servers, groups).values(), *clients)
        scripts = [cls.place(self.root) for cls in wanted if isinstance(cls, Script)]
        names = [name_of(cls).partition(":")[0] for cls in wanted if not isinstance(cls, Script)]
        project = find_project(tuple(sorted({*names})), settings, tuple(dict.fromkeys(scripts)))
        run.options = dataclasses.replace(run.options, project=project, solution=None)
        self._disks = options["disks"] = Disks(power_loss=power_loss, disk_size=disk_size, files=files)
        super().__init__(run, classes, servers, groups=groups, arguments=arguments, patience=patience, **options)

    def files(self, host: int | str) -> dict[str, bytes]:
        """Returns the contents of each file of a server or client, by absolute path. The host may be down."""
        return self._disks.of(self._host(host)).files()

    def output(self, host: int | str) -> list[str]:
        """Returns the lines that a server or client has written to stdout and stderr, in all its incarnations."""
        name = self._host(host)
        return [event.text for event in self.journal if type(event) is Printed and event.host == name]


def _by_name(
    classes: Class | Sequence[Class] | Mapping[str, Class], servers: int | None, groups: int
) -> dict[str, Class]:
    """Returns the class of each server, by server name."""
    if isinstance(classes, Mapping):
        if servers is not None or groups:
            raise UsageError(
                "a dict of classes already names every server; leave out the numbers of servers and groups"
            )
        return dict(classes)
    if isinstance(classes, str) or not isinstance(classes, Sequence):
        classes = [classes] * (1 if servers is None else servers)
    if servers not in (None, len(classes)):
        raise UsageError(f"there are classes for {len(classes)} servers, not for {servers}; leave out the number")
    prefixes = [f"{group}." for group in range(1, groups + 1)] or [""]
    return {f"{prefix}{number}": cls for prefix in prefixes for number, cls in enumerate(classes)}


@functools.cache
def _takes(cls: type, name: str) -> bool:
    return any(
        param.name == name or param.kind is param.VAR_KEYWORD for param in inspect.signature(cls).parameters.values()
    )


def _index_of(operation: Operation, history: Sequence[Operation]) -> int:
    """Finds `operation` in `history`. Its index may have changed, since earlier operations can be removed."""
    return next(place for place in reversed(range(len(history))) if history[place] is operation)
