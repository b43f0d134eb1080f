"""Fixtures of the harness's own tests: clusters that run a snippet of server code."""

from __future__ import annotations

import contextlib
import functools
import shutil
import signal
import textwrap
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

import pytest
import typer.main
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

import tester.instructor  # noqa: F401 - as under `tester`, it supplies the starter code of a checkout
from labrpc.base.random_streams import Streams
from labrpc.simulation.disturbance import Disturbance
from labrpc.virtual.busy_threads import busy_listeners
from labrpc.virtual.untrusted_child import Bounds
from tester.base.course_parts import active_course, use_course
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Run
from tester.parts import course_folder
from tests.harness import shell_variables
from tests.harness.marks import pytest_collection_modifyitems  # noqa: F401  (a hook)
from tests.harness.own_pytest import TEMPORARY_ROOT, run_in_process
from tests.harness.verdicts import golden_file_of

SNIPPET = "tests.harness.programs.snippet"
ROOT = Path(__file__).parents[2]
PROGRAMS = {SNIPPET: Path(__file__).parent / "programs" / "snippet.py"}

HEADER = f"""\
{(Path(__file__).parent / "programs" / "ping.py").read_text()}
import queue, random, threading, time
from labrpc import annotate, decode, encode, rpc

"""

REACH = (Path(__file__).parent / "programs" / "reach.py").read_text()
"""Server code that gets past the allow-list of imports, to put above a hostile snippet."""

Lab = Callable[..., Cluster]

# No test draws a seed by chance, and none fails for a slow machine.
settings.register_profile("ours", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("ours")

# Hypothesis also draws constants from all imported modules, so its examples would depend on the earlier tests.
providers._get_local_constants = lambda: providers._local_constants

# For each call of a command, Typer reads the annotations of all commands. That takes longer than most commands do.
typer.main.get_params_from_function = functools.cache(typer.main.get_params_from_function)

if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:  # a shell ignores it in the background, and tests send it
    signal.signal(signal.SIGINT, signal.default_int_handler)


def header_line(offset: int) -> int:
    """Where line `offset` of a snippet, counted from 1, stands in raft/__init__.py."""
    return HEADER.count("\n") + offset


class FixedDisturbance(Disturbance):
    """Disturbance with fixed settings, where the seed would choose them."""

    def __init__(self, mean_gap_steps: int = 0, longest_stall_ns: int = 0, longest_async_save_ns: int = 0) -> None:
        super().__init__(Streams(0), "none")
        self.mean_gap_steps = mean_gap_steps
        self.longest_stall_ns = longest_stall_ns
        self.longest_async_save_ns = longest_async_save_ns


@pytest.hookimpl(trylast=True)  # pytest's own output still follows NO_COLOR
def pytest_configure() -> None:
    shell_variables.replace()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    with golden_file_of(item):
        return (yield)


def pytest_collection_finish() -> None:
    """Commands that run in this process import the tests of a course, whose marks this pytest must not refuse."""
    pytest.mark._config = None


def pytest_runtest_teardown() -> None:
    """A command that ran in this process may have loaded a course, and with its settings, tests and solution."""
    if active_course().path or course_folder() is not None:
        use_course(None)


@pytest.fixture(scope="session", autouse=True)
def own_temporary_root(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """A pytest that a test starts must not delete what earlier runs of these tests have left: that takes minutes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(TEMPORARY_ROOT, str(tmp_path_factory.mktemp("pytests")))
        yield


@pytest.fixture(scope="session", autouse=True)
def no_notes_on_busy_threads() -> Iterator[None]:
    """Silences this pytest's note, which bypasses the capture. Many servers in these tests spin on purpose."""
    listeners, busy_listeners[:] = busy_listeners[:], []
    yield
    busy_listeners[:] = listeners


@pytest.fixture
def unused_port() -> Iterator[Callable[[], int]]:
    """A function that reserves a port until the test ends. Its servers can listen there, and no other test gets it."""
    from kvraft.service.process.cluster import node_ports  # gRPC takes long to import

    with contextlib.ExitStack() as ports:
        yield lambda: ports.enter_context(node_ports(1))[0]


@pytest.fixture(params=["threads", "processes"])
def world(request: pytest.FixtureRequest) -> str:
    """Both virtual worlds, one after the other."""
    return request.param


@pytest.fixture
def lab(tmp_path: Path) -> Iterator[Lab]:
    """Builds and starts a cluster whose servers run `snippet`'s class Server.

    `lab(snippet, servers=2, world="threads", clock="virtual", seed=1, disturbance=…, start=True, **options of Cluster)`
    """
    runs: list[Run] = []

    def build(
        snippet: str,
        servers: int = 2,
        *,
        world: str = "threads",
        clock: str = "virtual",
        seed: int = 1,
        disturbance: Disturbance | None = None,
        step_wall_limit_s: float = 20.0,
        sandbox: bool = False,
        start: bool = True,
        latency: float | None = 0.001,
        **options: Any,
    ) -> Cluster:
        folder = tmp_path / f"solution-{len(runs)}" / "raft"
        folder.mkdir(parents=True)
        (folder / "__init__.py").write_text(HEADER + textwrap.dedent(snippet).lstrip("\n"))
        chosen = Options(
            clock=clock,
            servers=world,
            solution=folder.parent,
            programs=PROGRAMS,
            sandbox=sandbox,
            bounds=Bounds(step_wall_s=step_wall_limit_s),
            disturbance=disturbance or FixedDisturbance(),
        )
        run = Run(seed, chosen)
        runs.append(run)
        cluster = Cluster(run, servers, program=SNIPPET, latency=latency, **options)
        if start:
            cluster.start_all()
        return cluster

    yield build
    for run in runs:
        run.close()


@pytest.fixture
def run_pytest(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> Callable[..., pytest.RunResult]:
    """Runs pytest in a folder of its own, on part 2A or on `tests`. With None, `arguments` name the tests.

    It runs in this process, which saves a second, unless `own_process` is set. It starts no workers, unless `spread`
    leaves that to the plugin.
    """
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS"):
        monkeypatch.delenv(name, raising=False)
    fixed = ("-p", "no:cacheprovider", "--keep-no-failures", "--rootdir", str(ROOT), "-c", str(ROOT / "pyproject.toml"))

    def run(
        *arguments: str,
        tests: str | None = str(ROOT / "tests" / "labs" / "test_2a_election.py"),
        spread: bool = False,
        own_process: bool = False,
    ) -> pytest.RunResult:
        given = (*fixed, *(() if spread else ("-n", "0")), *([] if tests is None else [tests]), *arguments)
        return pytester.runpytest_subprocess(*given) if own_process or spread else run_in_process(pytester, *given)

    return run


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    """The system's Chromium. Its headless shell is preferred: it has no windows to build, and takes half the time."""
    playwright = pytest.importorskip("playwright.sync_api", reason="playwright is not installed")
    names = "chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"
    executable = next(filter(None, map(shutil.which, names)), None)
    if executable is None:
        pytest.skip("no Chromium is installed: apt-get install chromium-headless-shell")
    with playwright.sync_playwright() as api:
        found = api.chromium.launch(executable_path=executable, args=["--no-sandbox"])
        yield found
        found.close()


@pytest.fixture
def color_scheme() -> str:
    """The colour scheme that the browser asks for; see `tests.harness.pages.IN_LIGHT_AND_DARK`."""
    return "light"


@pytest.fixture
def open_in_browser(browser: Any, color_scheme: str) -> Iterator[Callable[..., Any]]:
    """Opens files. At the end, the page must have logged no error, shown no dialog and loaded no other file."""
    complaints: list[str] = []
    requests: list[str] = []
    opened: list[str] = []
    page = browser.new_page(viewport={"width": 1300, "height": 800}, color_scheme=color_scheme)
    page.on("console", lambda message: complaints.append(message.text))
    page.on("pageerror", lambda error: complaints.append(str(error)))
    page.on("dialog", lambda dialog: (complaints.append(dialog.message), dialog.dismiss()))
    page.on("request", lambda asked: requests.append(asked.url.partition("#")[0]))

    def open_file(path: Path, link: str = "") -> Any:
        opened.append(path.as_uri())
        page.goto(opened[-1] + link)
        return page

    yield open_file
    page.close()
    assert complaints == []
    assert set(requests) == set(opened)
