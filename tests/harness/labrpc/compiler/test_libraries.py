"""A project imports whatever is installed, gets plain Python's answers, and never reaches the real machine."""

import contextlib
import gc
import os
import subprocess
import sys
from pathlib import Path

import pytest

from labrpc.errors import CodeFault
from labrpc.machine import host_modules
from labrpc.machine.libraries.finder import _SHARED
from tester.clusters.own.find_project import ProjectSettings
from tester.clusters.own_cluster import OwnCluster, Script
from tester.clusters.run import Options, Run
from tests.harness.conftest import ROOT

END = "\nwith open('answer', 'w') as file: file.write(repr(answer))\n"
LIBRARIES = {
    "counting/__init__.py": "calls = []\ndef fail(): raise KeyError(7) from OSError(6)",
    "counting/words.txt": "words",
    "counting-1.5.dist-info/METADATA": "Name: counting\nVersion: 1.5",
    "counting-1.5.dist-info/entry_points.txt": "[counters]\nfirst = counting:calls",
    "spaced/inner/leaf.py": "name = __name__",
    "swapping.py": "import sys; sys.modules[__name__] = range(3)",
    "typed_set.py": "import typing\nclass Bag(typing.Set[int]):\n def put(self, x): set.add(self, x); return len(self)",
    "halfway/__init__.py": "",
    "halfway/fast/__init__.py": "import halfway.fast.core as core",
    "halfway/fast/core.py": "import halfway.fast\nimport absent",
    "reads_api.py": "import ctypes\nctypes.pythonapi.PyObject_Size\ndef size(): return 4",
    "imports_api.py": "from ctypes import pythonapi\ndef size(): return 4",
    "loads.py": "import ctypes\ntry: ctypes.CDLL(None)\nexcept OSError: raise SystemError('no C') from None\n"
    "def size(): return 4",
    "loads_late.py": "import ctypes\ndef size(): return ctypes.CDLL(None).abs(-4)",
    "searches.py": "import ctypes.util\nclass Absent(Exception): ...\ndef size():\n"
    " if not ctypes.util.find_library('c'):\n  raise Absent\n return 4",
    "does_without.py": "import ctypes\ntry: c = ctypes.CDLL(None)\nexcept OSError: c = None\n"
    "def size(): return c.abs(-4)\ndef connect(): raise ConnectionError",
    "wraps.py": "try: from imports_api import size\nexcept ImportError: raise RuntimeError('install it')",
    "writing.py": "def write(path):\n with open(path, 'w') as file: file.write('real')",
}
USERS_OF_CTYPES = "reads_api", "imports_api", "loads", "loads_late", "searches", "does_without"
PROJECT = {
    "lib/helper.py": "def fail(): raise KeyError(8)",
    "templates/page.html": "hello {{ name }}",
}
PROGRAMS = {
    "state": "import counting; counting.calls.append(1); answer = counting.calls",
    "data": """import counting, importlib.resources, pathlib, pkgutil
answer = [pkgutil.get_data('counting', 'words.txt'), (importlib.resources.files('counting') / 'words.txt').read_text()]
answer += [pathlib.Path(counting.__file__).with_name('words.txt').read_text()]""",
    "metadata": """import counting, importlib.metadata as m
answer = m.version('counting'), [point.load() is counting.calls for point in m.entry_points(group='counters')]""",
    "own folder": "import os; answer = os.path.isdir(os.path.dirname(__file__))",
    "namespace": "from spaced.inner import leaf; answer = leaf.name",
    "swapped module": "import swapping; import swapping as answer",
    "search path": """import importlib.util, os, sys
answer = [importlib.util.find_spec('helper')]
sys.path.append(os.path.join(os.path.dirname(__file__), 'lib'))
import helper; answer += [helper.__name__]""",
    "sets": """import ast, numbers, typed_set, typing
answer = isinstance(ast.literal_eval('{1}'), set), isinstance(numbers.Real.__abstractmethods__, (int, frozenset))
answer += isinstance(numbers.Real.__abstractmethods__, set), typed_set.Bag().put(1)
answer += (typing.get_origin(typing.Set[int]) is set,)""",
    "pickle": """import http, pickle, uuid
class Entry: pass
sent = [Entry, http.HTTPStatus.OK, uuid.UUID(int=1), OSError]
answer = pickle.loads(pickle.dumps(sent)) == sent""",
    "files": """import codecs, os, xml.etree.ElementTree as tree, zipfile
codecs.open('a', 'w', 'utf-8').close(); tree.ElementTree(tree.XML('<b/>')).write('b'); zipfile.ZipFile('c', 'w').close()
answer = [os.path.getsize(name) for name in 'abc']""",
    "threads": """import _thread, queue; from multiprocessing.pool import ThreadPool
box = queue.Queue(); _thread.start_new_thread(box.put, (1,))
with ThreadPool(2) as pool: answer = box.get(), pool.map(abs, [-2, -3])""",
    "imported without use": """import bdb, multiprocessing.managers, multiprocessing.shared_memory
answer = bdb.BdbQuit.__name__, multiprocessing.managers.BaseManager.__name__""",
    "global enum": """import enum
@enum.global_enum
class Phase(enum.IntEnum): HEAD = 1
answer = int(HEAD)""",
    "own module from shared ones": """import functools, inspect, sys, typing
class Entry: following: 'Entry'
@functools.singledispatch
def size(value): return 0
@size.register
def _(value: 'Entry'): return 1
answer = typing.get_type_hints(Entry) == {'following': Entry}, inspect.getmodule(Entry) is sys.modules[__name__]
answer += size(Entry()), inspect.get_annotations(Entry, eval_str=True)['following'] is Entry""",
    "failed import": """answer = []
for _ in range(2):
    try: from halfway import fast
    except ImportError as error: answer.append(error.name)""",
    "subclass of the pickler": """import io, pickle
class Entry: pass
class Mine(pickle.Pickler):
    def reducer_override(self, obj): return NotImplemented
file = io.BytesIO(); Mine(file).dump(Entry); answer = pickle.loads(file.getvalue()) is Entry""",
    "repr of builtins": "answer = repr(license)",
    "patched traceback": """from traceback import TracebackException as it
answer = hasattr(it, 'patched'); it.patched = True""",
    "checks of an event loop": """import signal, threading
answer = signal.set_wakeup_fd(-1), type(threading.RLock()).__module__""",
    "native": "import msgspec; answer = msgspec.json.encode([1])",
}
ON_LINUX = {
    "probes": """import ctypes.util, resource; from os import waitid
resource.setrlimit(resource.RLIMIT_NOFILE, (100, 200))
try: resource.setrlimit(resource.RLIMIT_NOFILE, (300, 200))
except ValueError: answer = resource.getrlimit(resource.RLIMIT_NOFILE), ctypes.util.find_library('absent')""",
    "interfaces": """import socket as s
answer = s.if_indextoname(s.if_nametoindex('lo')) in dict(s.if_nameindex()).values()""",
    "scattered read": """import socket
a, b = socket.socketpair(); a.send(b'abcde'); parts = [bytearray(2), bytearray(4)]
answer = b.recvmsg_into(parts)[:3], parts""",
    "epoll wakes for a new entry": """import os, select, threading
poller, (r, w) = select.epoll(), os.pipe()
answer = poller.poll(0.01)
threading.Timer(0.01, poller.register, [r]).start(); threading.Timer(0.05, os.write, [w, b'x']).start()
answer += [(fd == r, events) for fd, events in poller.poll()]""",
    "the default selector wakes for a new entry": """import os, selectors, threading
selector, (r, w) = selectors.DefaultSelector(), os.pipe()
os.write(w, b'x'); threading.Timer(0.01, selector.register, [r, selectors.EVENT_READ, 'it']).start()
answer = [key.data for key, _ in selector.select()]""",
    "a descriptor that is closed before the wait": """import os, select, selectors
selector, (r, w) = selectors.DefaultSelector(), os.pipe()
selector.register(r, selectors.EVENT_READ); os.close(r); answer = [selector.select(0), selector.unregister(r).events]
try: select.select([r], [], [], 0)
except OSError as error: answer.append(error.errno)""",
    "generated calls of epoll": """import os, random, select, socket
draw, answer = random.Random(1).choice, []
for _ in range(40):
    poller = select.epoll()
    fds = [*os.pipe(), *(each.detach() for each in socket.socketpair())]
    for fd in fds: os.set_blocking(fd, False)
    calls = [lambda: poller.register(fd, mask), lambda: poller.modify(fd, mask), lambda: os.write(fd, b'x')] * 3
    calls += [lambda: poller.unregister(fd), lambda: os.read(fd, 9), lambda: os.close(fd)]
    for _ in range(25):
        fd, mask = draw(fds), draw([0, 1, 4, 5]) | draw([0, select.EPOLLONESHOT])
        try: answer.append(draw(calls)())
        except OSError as error: answer.append(error.errno)
        answer.append(sorted((fds.index(fd), events) for fd, events in poller.poll(0)))""",
}
if sys.platform == "linux":
    PROGRAMS |= ON_LINUX
WEB = """import flask, requests, threading, time
app = flask.Flask(__name__)
app.get('/<name>')(lambda name: flask.render_template('page.html', name=name))
threading.Thread(target=lambda: app.run(port=80, debug=True), daemon=True).start()
time.sleep(0.1)
answer = requests.get('http://localhost/you').text"""


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


@pytest.fixture
def answers(tmp_path, monkeypatch):
    """Runs each script on a host, and returns the values of their variables `answer`."""
    write(tmp_path / "site-packages", LIBRARIES)
    write(tmp_path, PROJECT)
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    monkeypatch.chdir(tmp_path)

    def answers(scripts, imports=(), **options):
        scripts = {"main.py": scripts} if isinstance(scripts, str) else scripts
        write(tmp_path, {name: f"{text}{END}import time; time.sleep(9)" for name, text in scripts.items()})
        with contextlib.closing(Run(1, Options(**options))) as run:
            cluster = OwnCluster(run, [*map(Script, scripts)], settings=ProjectSettings(tmp_path, imports=imports))
            cluster.sleep(2)
            return [cluster.files(host)["/answer"].decode() for host in range(len(scripts))]

    yield answers
    for name in ("writing", "own_native", *USERS_OF_CTYPES):
        sys.modules.pop(name, None)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:codecs.open")
@pytest.mark.parametrize("name", PROGRAMS)
def test_each_host_gets_the_answer_of_plain_python(answers, tmp_path, name):
    simulated = answers({"first.py": PROGRAMS[name], "second.py": PROGRAMS[name]})
    environment = {**os.environ, "PYTHONPATH": str(tmp_path / "site-packages")}
    write(tmp_path, {"plain.py": PROGRAMS[name] + END})
    subprocess.run([sys.executable, tmp_path / "plain.py"], env=environment, check=True)
    assert simulated == [(tmp_path / "answer").read_text()] * 2


@pytest.mark.slow
def test_flask_answers_requests(answers):
    assert answers(WEB) == ["'hello you'"]


@pytest.mark.slow
def test_a_host_sees_no_other_files_beside_its_script(answers, tmp_path):
    write(tmp_path, {"state.json": ""})
    (seen,) = answers("import os; answer = os.listdir(os.path.dirname(__file__))")
    assert seen == "['main.py', 'site-packages', 'templates']"


def test_a_thread_runs_in_the_context_that_it_is_given(answers):
    text = """import contextvars, threading
it, given = contextvars.ContextVar('it'), contextvars.Context()
thread = threading.Thread(target=it.set, args=[1], context=given); thread.start(); thread.join(); answer = given[it]"""
    assert answers(text) == ["1"]


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the sandbox needs Linux")
def test_the_sandbox_keeps_its_list_of_modules(answers):
    with pytest.raises(CodeFault, match="may not import zipfile"):
        answers("import zipfile; answer = zipfile.ZIP_STORED", servers="processes", sandbox=True)


def test_a_host_reaches_a_name_with_a_hyphen(tmp_path):
    write(tmp_path, {"main.py": f"import socket; answer = socket.gethostbyname('node-2'){END}input()"})
    with contextlib.closing(Run(1, Options())) as run:
        servers = dict.fromkeys(["node-1", "node-2"], Script("main.py"))
        cluster = OwnCluster(run, servers, settings=ProjectSettings(tmp_path))
        cluster.sleep(1)
        assert cluster.files("node-1")["/answer"] == b"'10.0.0.2'"


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has pidfd_open")
def test_pidfd_open_fails_as_on_an_old_kernel(answers):
    text = "import errno, os\ntry: os.pidfd_open(1)\nexcept OSError as error: answer = error.errno == errno.ENOSYS"
    assert answers(text) == ["True"]


def test_the_default_selector_keeps_the_order_of_poll_and_takes_no_descriptor(answers):
    text = """import os, selectors
ends, selector = [os.pipe()[1] for _ in range(3)], selectors.DefaultSelector()
for end in reversed(ends): selector.register(end, selectors.EVENT_WRITE)
answer = [[ends.index(key.fd) for key, _ in selector.select(0)] for _ in range(2)], os.dup(0) - ends[-1]"""
    assert answers(text) == ["([[2, 1, 0], [2, 1, 0]], 1)"]


def test_only_the_garbage_of_ended_hosts_fails_in_silence(answers, tmp_path, monkeypatch):
    reported = []
    monkeypatch.setattr(sys, "unraisablehook", lambda it: reported.append(it.exc_value.args))
    text = "def wait():\n try: yield\n finally: raise KeyError(__name__)\nwaiting = wait(); next(waiting)"
    write(tmp_path, {"site-packages/suspended.py": text})
    answers("import suspended; answer = suspended.__name__")
    exec(text, {"__name__": "of the test"})
    gc.collect()
    assert ("of the test",) in reported
    assert ("suspended",) not in reported


def test_a_parsed_set_keeps_its_order(answers):
    members = "{'a', 'b', 'c', 'd', 'e', 'f', 'g'}"
    assert answers(f"import ast; answer = ast.literal_eval({members!r})") == [members]


@pytest.mark.slow
@pytest.mark.parametrize("servers", ["threads", "processes"])
def test_scripts_of_one_name_import_from_their_own_folders(answers, tmp_path, servers):
    write(tmp_path, {"a/role/name.py": "it = 1", "b/role/name.py": "it = 2", "a/extra.py": ""})
    text = "from role.name import it\ntry: import extra\nexcept ImportError: it = -it\nanswer = it"
    assert answers({"a/main.py": text, "b/main.py": f"{text} * 2"}, servers=servers) == ["1", "-4"]


def test_a_report_says_which_script_of_one_name_failed(answers):
    with pytest.raises(CodeFault, match=r"at b/main\.py:1"):
        answers({"a/main.py": "answer = 1", "b/main.py": "1 / 0"})


def test_a_file_that_is_found_at_run_time_is_under_test(answers):
    with pytest.raises(CodeFault, match=r"at lib/helper\.py:1"):
        answers("import sys; sys.path.append('lib'); import helper; helper.fail()")


def test_the_projects_frames_come_before_a_librarys(answers):
    with pytest.raises(CodeFault, match=r"at main\.py:2") as caught:
        answers("import counting\ncounting.fail()")
    assert caught.value.detail.index("main.py") < caught.value.detail.index("__init__.py")
    assert caught.value.detail.endswith("OSError: 6")


@pytest.mark.parametrize(
    ("module", "use", "text"),
    [
        ("subprocess", "run([])", "subprocess.run is not simulated"),
        ("multiprocessing", "Process().start()", "multiprocessing.Process is not simulated"),
        ("ssl", "create_default_context().wrap_socket(None)", "turn TLS off"),
        ("ctypes", "CDLL('absent')", "ctypes.CDLL is not simulated"),
        pytest.param(
            "select",
            "epoll().register(0, select.EPOLLET)",
            "select.EPOLLET is not simulated",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="only Linux has epoll"),
        ),
        ("shlex", "shlex('').sourcehook('secret')", "uses the real file secret through shlex"),
        ("shlex", "sys.modules['io'].open('made', 'w')", "uses the real file made"),
        ("shlex", "sys.modules['os'].remove('secret')", "uses the real file secret"),
        ("shlex", "sys.modules['socket'].socket()", "opens a real socket"),
    ],
)
def test_a_use_is_refused_at_its_line_even_if_the_error_is_caught(answers, tmp_path, module, use, text):
    write(tmp_path, {"secret": ""})
    with pytest.raises(CodeFault, match=rf"{text}.* at main\.py:2"):
        answers(f"import {module}\ntry: {module}.{use}\nexcept Exception: answer = 0")
    assert (tmp_path / "secret").exists()
    assert not (tmp_path / "made").exists()


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the libraries call the C library")
@pytest.mark.parametrize("library", USERS_OF_CTYPES)
def test_a_library_that_needs_ctypes_is_named_with_a_remedy_that_works(answers, library):
    program = f"import {library}\nanswer = {library}.size()"
    with pytest.raises(
        CodeFault, match=rf"{library} uses ctypes\..*not simulated.* add {library} to raftlab_"
    ) as raised:
        answers(program)
    assert str(raised.value).count("raftlab_imports") == 1
    assert answers(program, (library,)) == ["4"]


def test_a_refusal_is_named_behind_the_error_of_another_library(answers):
    with pytest.raises(CodeFault, match=r"install it .* add imports_api to raftlab_imports"):
        answers("import wraps")


@pytest.mark.parametrize("failing", ["does_without.connect()", "None.size()", "import counting; counting.fail()"])
def test_an_error_with_another_cause_names_no_refusal(answers, failing):
    with pytest.raises(CodeFault, match="died") as raised:
        answers(f"import does_without\n{failing}")
    assert "raftlab_imports" not in str(raised.value)


@pytest.mark.parametrize("use", ["import ctypes; ctypes.pythonapi", "from ctypes import pythonapi"])
def test_own_code_that_needs_ctypes_gets_a_remedy_that_works(answers, tmp_path, monkeypatch, use):
    with pytest.raises(CodeFault, match=r"pythonapi is not simulated.*in a module.*raftlab_imports"):
        answers(use)
    write(tmp_path, {"own_native.py": f"{use}\nsize = 4"})
    monkeypatch.syspath_prepend(tmp_path)
    assert answers("from own_native import size as answer", ("own_native",)) == ["4"]


def test_the_manuals_launcher_replaces_refused_code_with_a_fake(answers, tmp_path):
    page = (ROOT / "docs/simulator/simulated-hosts.md").read_text(encoding="utf-8")
    launcher = page.partition("```python\n")[2].partition("```")[0]
    broker = "from psutil import Process\nanswer = Process().memory_info().rss"
    with pytest.raises(CodeFault, match=r"psutil\.Process is not simulated.* fake on the host"):
        answers({"broker.py": broker})

    write(tmp_path, {"broker.py": f"{broker}{END}import time; time.sleep(9)"})
    assert answers({"launch.py": launcher}) == ["0"]


@pytest.mark.parametrize("function", ["ctypes.CDLL", "psutil.cpu_percent", "resource.getrusage", "syslog.syslog"])
def test_a_fake_that_is_installed_on_the_host_works_as_advised(answers, tmp_path, function):
    module = function.partition(".")[0]
    pytest.importorskip(module)
    write(tmp_path, {"program.py": f"import {module}\nanswer = {function}(0)"})
    with pytest.raises(CodeFault, match=rf"{function} is not simulated.* fake on the host"):
        answers("from program import answer")

    launcher = f"import {module}\n{function} = lambda _: 4\nfrom program import answer"
    assert answers({"launch.py": launcher}) == ["4"]


def test_a_subclass_can_install_a_fake(tmp_path, monkeypatch):
    source = """import psutil
class Broker:
    def load(self): return psutil.cpu_percent()
class WithFake(Broker):
    def __init__(self): psutil.cpu_percent = lambda: 4
"""
    write(tmp_path, {"brokers.py": source})
    monkeypatch.syspath_prepend(tmp_path)
    with contextlib.closing(Run(1)) as run:
        assert OwnCluster(run, "brokers:WithFake", settings=ProjectSettings(tmp_path)).server(0).load() == 4


def test_a_program_that_clears_its_terminal_goes_on(answers):
    results = {
        "os.system('clear')": 0,
        "os.system('cls||clear')": 0,
        "os.system('')": 0,
        "os.system('/usr/bin/clear; tput reset')": 0,
        r"""os.system("printf '\033[2J\033[1;1H'")""": 0,
        "os.popen('clear').read()": "",
        "subprocess.call('clear', shell=True)": 0,
        "subprocess.check_output(['tput', 'clear'], text=True)": "",
        "subprocess.run(args=['clear'], check=True, capture_output=True).stdout": b"",
        "subprocess.Popen('cls', shell=True).communicate()": (None, None),
    }
    assert answers(f"import os, subprocess\nanswer = [{', '.join(results)}]") == [repr([*results.values()])]


@pytest.mark.parametrize("call", ["os.system('clear; ls')", "os.popen('clearly')", "subprocess.call('clear > file')"])
def test_a_command_that_does_more_is_refused_with_a_remedy(answers, call):
    with pytest.raises(CodeFault, match=rf"{call.partition('(')[0]} is not simulated: .*Script"):
        answers(f"import os, subprocess\n{call}")


@pytest.mark.parametrize("imports", [(), ("writing",)])
def test_only_a_module_that_is_allowed_as_it_is_writes_real_files(answers, tmp_path, imports):
    answers("import writing; answer = writing.write('made')", imports)
    assert (tmp_path / "made").exists() == bool(imports)


# These use `sys.modules` to import, or to name themselves. A host has its own imports.
NO_LOOK_UPS = {"collections", "decimal", "importlib", "sysconfig", "zipimport"}


def test_every_shared_standard_module_that_looks_up_modules_is_adapted():
    library = Path(os.__file__).parent
    sources = {name: [*library.glob(f"{name}.py"), *library.glob(f"{name}/**/*.py")] for name in {*_SHARED, "typing"}}
    looking = {name for name, files in sources.items() if any(b"sys.modules" in file.read_bytes() for file in files)}
    assert looking - NO_LOOK_UPS == {*host_modules.STANDARD}


WAYS = {
    "operator": "made = operator.and_(names.keys(), other.keys())",
    "reduce": "made = functools.reduce(operator.or_, [names.keys(), other.keys()])",
    "in place by name": "made = operator.__isub__(names.keys(), ['a'])",
    "attribute": "box.keys = names.keys(); box.keys -= {'a'}; made = box.keys",
    "item": "items = [names.items()]; items[0] ^= other.items(); made = items[0]",
    "method": "made = names.keys().__rand__(other)",
    "method of the class": "made = type(names.keys()).__or__(names.keys(), other)",
    "text": "made = names.keys() - 'ab'",
    "longest": "made = names.keys() - max(['a'], ['b', 'c'], key=len)",
    "repeated list": "made = names.keys() - ['a'] * 2",
}


@pytest.mark.slow
@pytest.mark.parametrize("races", ["off", "fail"])
def test_a_set_that_is_made_of_dict_views_is_ordered_however_it_is_made(answers, races):
    start = "import functools, operator, types\nnames = dict.fromkeys('qwertyuiopasdfghjkl', 0)\n"
    start += "other, box = dict.fromkeys(names, 1), types.SimpleNamespace()\n"
    end = "\nanswer = ''.join(dict.fromkeys(each[0] for each in made))[:10]"
    found = answers({f"way{at}.py": start + way + end for at, way in enumerate(WAYS.values())}, races=races)
    assert dict(zip(WAYS, found, strict=True)) == dict.fromkeys(WAYS, "'qwertyuiop'")
