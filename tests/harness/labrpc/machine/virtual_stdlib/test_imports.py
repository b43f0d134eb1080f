"""Which modules server code may import, what it reads about the others, and that hosts share no module."""

from __future__ import annotations

import importlib
import re
import sys

import pytest

from labrpc.machine import allowed_modules
from tests.harness.labrpc.machine.virtual_stdlib.conftest import Run


@pytest.mark.parametrize(
    ("statement", "advice"),
    [
        ("input()", "comes in calls"),
        ("import sys; sys.stdin.readline()", "comes in calls"),
        ("import os; os.fork()", "os.fork: a server is one process; use threading"),
        ("import os; os._exit(1)", "the test stops or crashes it"),
        ("import sys; sys.nonsense", "sys.nonsense"),
        ("import concurrent.futures; concurrent.futures.ProcessPoolExecutor()", "ThreadPoolExecutor"),
        pytest.param(
            "import concurrent.futures; concurrent.futures.InterpreterPoolExecutor()",
            "ThreadPoolExecutor",
        ),
        *((f"import {name}", advice) for name, advice in sorted(allowed_modules.REFUSED.items()) if name != "urllib"),
        ("import urllib.request", "end.call"),
        *((f"import asyncio, {name}", "end.call") for name in ("select", "selectors", "socket")),
        ("open('state.json')", "since its start"),
    ],
)
def test_an_error_for_a_refused_module_says_what_to_use_instead(run: Run, statement: str, advice: str) -> None:
    outcome = run(
        f"""
        try:
            {statement}
        except Exception as error:
            print(error)
        """
    )
    assert len(outcome.lines) == 1
    assert advice in outcome.lines[0]


@pytest.mark.slow
def test_every_allowed_module_can_be_imported(run: Run) -> None:
    names = allowed_modules.ALLOWED | allowed_modules.PRIVATE | allowed_modules.OVERLAYS
    names = sorted(name for name in names if name.partition(".")[0] not in allowed_modules.NETWORK)  # only for projects
    outcome = run("\n".join(f"import {name}" for name in names))
    for name in names:
        real = importlib.import_module(name)
        assert (name in allowed_modules.OVERLAYS) <= (outcome.host.loader.modules.get(name, real) is not real)
    assert not allowed_modules.ALLOWED & allowed_modules.OVERLAYS
    assert not allowed_modules.ALLOWED & set(allowed_modules.REFUSED)


@pytest.mark.parametrize("name", ["datetime", "io", "pickle", "queue", "random", "secrets", "threading", "weakref"])
def test_a_replaced_module_has_all_public_names_of_pythons_own(run: Run, name: str) -> None:
    public = importlib.import_module(name).__all__
    outcome = run(f"import {name}; print([each for each in {public!r} if not hasattr({name}, each)])")
    assert outcome.lines == ["[]"]


@pytest.mark.parametrize(
    "statement",
    [
        "from threading import *; Lock()",
        "from queue import *; Queue()",
        "from time import *; sleep(1)",
        "from random import *; randint(1, 2)",
        "from datetime import *; datetime.now()",
        "from os.path import *; join('a', 'b')",
        "import os; os.path.join(os.getenv('HOME', ''), 'x'), os.environ.get('X'), os.cpu_count(), os.sep",
        "import sys; assert sys.modules[__name__].__dict__ is globals() and sys.version_info > (3, 11)",
        "import sys; sys.intern('x'), sys.maxsize, sys._getframe(), sys.argv",
        "import threading; threading.settrace(print), threading.gettrace(), threading.stack_size(65536)",
        "import threading; threading.currentThread().getName(), threading.Event().isSet()",
    ],
)
def test_ordinary_uses_work(run: Run, statement: str) -> None:
    run(statement)


def test_code_can_fall_back_if_a_third_party_package_is_missing(run: Run) -> None:
    outcome = run(
        """
        try:
            import orjson as json
        except ModuleNotFoundError as error:
            import json
            print(error.name, error)
        print(json.dumps([]))
        """
    )
    assert outcome.lines == [
        "orjson server code may not import orjson: only the standard library, labrpc and your own modules",
        "[]",
    ]


@pytest.mark.parametrize(
    ("statement", "meant"),
    [
        ("from messages import TERM; TERM", "raft.messages"),
        ("import messages; messages.TERM", "raft.messages"),
        ("from core.log import TERM; TERM", "raft.core.log"),
        ("from log import TERM; TERM", "raft.core.log"),
    ],
)
def test_an_own_module_without_its_package_is_named_in_full(run: Run, statement: str, meant: str) -> None:
    files = dict.fromkeys(("raft/messages.py", "raft/core/messages.py", "raft/core/log.py"), "TERM = 0")
    outcome = run("import raft.node", {**files, "raft/node.py": statement}, expects_reports=True)
    assert re.findall(r"`from (\S+) import", outcome.reports[0].text) == [meant]


@pytest.mark.parametrize("statement", ["from . import {}", "from raft import {}", "import raft.{0} as {0}"])
def test_two_modules_may_import_each_other(run: Run, statement: str) -> None:
    files = {
        "raft/log.py": f"{statement.format('node')}\ndef last(): return node.NAME",
        "raft/node.py": f"{statement.format('log')}\nNAME = 'node'\ndef last(): return log.last()",
    }
    assert run("from raft import node; print(node.last())", files).lines == ["node"]


def test_the_error_for_a_circular_import_of_names_says_so(run: Run) -> None:
    files = {"raft/log.py": "from .node import NAME\nTERM = 0", "raft/node.py": "from .log import TERM\nNAME = ''"}
    outcome = run("import raft.log", files, expects_reports=True)
    assert "cannot import name 'TERM' from partially initialized module 'raft.log'" in outcome.reports[0].text
    assert "circular import" in outcome.reports[0].text


def test_a_package_may_reuse_the_name_of_its_submodule(run: Run) -> None:
    files = {
        "raft/net/__init__.py": "from .config import config",
        "raft/net/config.py": "config, TICK = {'servers': 3}, 0.1",
    }
    assert run("from raft.net.config import TICK; from raft.net import config; print(config)", files).lines == [
        "{'servers': 3}"
    ]


def test_a_star_import_imports_the_submodules_in_all(run: Run) -> None:
    files = {"raft/net/__init__.py": "__all__ = ['peers', 'TICK']; TICK = 1", "raft/net/peers.py": "COUNT = 3"}
    assert run("from raft.net import *; print(peers.COUNT, TICK)", files).lines == ["3 1"]


def test_a_folder_without_an_init_file_is_a_package(run: Run) -> None:
    files = {"raft/net/peers.py": "COUNT = 3"}
    source = "from raft.net.peers import COUNT; from .net import peers; print(COUNT, peers.COUNT)"
    assert run(source, files).lines == ["3 3"]


def test_type_hints_of_a_class_are_resolved_in_its_own_module(run: Run) -> None:
    files = {
        "raft/entry.py": """
            from __future__ import annotations
            from typing import ClassVar, NamedTuple
            class Entry(NamedTuple):
                term: int
            class Log:
                entries: list[Entry]
                first: ClassVar[Entry | None]
            """
    }
    source = "from typing import get_type_hints; from raft.entry import *; print(get_type_hints(Log))"
    expected = "{'entries': list[raft.entry.Entry], 'first': typing.ClassVar[raft.entry.Entry | None]}"
    assert run(source, files).lines == [expected]


def test_lazy_imports_get_the_servers_own_modules(run: Run) -> None:
    importlib.import_module("concurrent.futures.thread")  # this process has the real one, too
    source = """
        lazy import time
        lazy from concurrent.futures import ThreadPoolExecutor
        lazy from raft.terms import TERM
        with ThreadPoolExecutor(1) as pool:
            pool.submit(time.sleep, 3000).result()
        print(TERM, time.monotonic() // 1000)
        """
    assert run(source, {"raft/terms.py": "TERM = 7"}).lines == ["7 3.0"]


def test_process_ids_differ_between_servers_but_not_between_runs(run: Run) -> None:
    source = "import os; print(os.getpid())"
    first, again, other = (run(source, name=name).lines for name in ("server-0", "server-0", "server-1"))
    assert first == again
    assert first != other


def test_hosts_share_no_module_and_no_counter(run: Run) -> None:
    first = run(
        """
        import queue, random, sys, threading, time
        for module in (queue, random, sys, threading, time):
            module.mark = "mine"
        threading.excepthook = None
        threading.Thread(target=print).start()
        threading.stack_size(65536)
        random.seed(1)
        """
    )
    second = run(
        """
        import queue, random, sys, threading, time
        print([hasattr(module, "mark") for module in (queue, random, sys, threading, time)])
        print(threading.excepthook, threading.stack_size(), threading.Thread(target=print).name)
        print(sys.modules["threading"] is threading)
        """,
        name="server-1",
    )
    assert second.lines[0] == str([False] * 5)
    assert "excepthook" in second.lines[1]
    assert second.lines[1].endswith("0 Thread-1 (print)")
    assert first.host.loader.modules["threading"] is not second.host.loader.modules["threading"]
    assert not hasattr(sys.modules["threading"], "mark")


@pytest.mark.parametrize(
    "statement", ["import only_here.typo", "from only_here.log import TREM", "import only_here.core.typo", "import a.b"]
)
def test_describing_a_failed_import_runs_no_code_outside_the_host(run: Run, statement, tmp_path, monkeypatch) -> None:
    """Python's `traceback` would import the package, to look for a similar name."""
    (tmp_path / "only_here.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    files = dict.fromkeys(("only_here/log.py", "only_here/core/log.py"), "TERM = 0")
    program = f"import traceback\ntry:\n    {statement}\nexcept ImportError:\n    print(traceback.format_exc())"

    assert "Error: " in "".join(run(program, files).lines)
    assert "only_here" not in sys.modules
