"""What students write without a second thought works on a host, in every mode; and looking changes no run."""

import pytest

pytestmark = pytest.mark.slow

SERVER = """
import collections, logging, os, pathlib, pickle, signal, socket, typing_extensions
from labrpc import decode, encode

DEBUG = False
NOBODY, MISNAMED = sentinel("NOBODY"), sentinel("OTHER")

def dprint(text):
    if DEBUG:
        print(text)

def passing_on(method):
    def wrapper(*args):
        return method(*args)
    return wrapper

class Entry:
    def __init__(self, term):
        self.term, self.seen = term, collections.deque([{term}], maxlen=2)

class Server:
    def __init__(self, ends, me, persister):
        self.log = [Entry(1)]

    @passing_on
    @rpc
    def ping(self, args):
        return args

    def last(self):
        return self.log[-1].term

    def copies(self):
        copies = pickle.loads(pickle.dumps(self.log)) + decode(encode(self.log))
        return [(type(each) is Entry, each.seen == self.log[0].seen, each.seen.maxlen) for each in copies]

    def sentinels(self):
        return pickle.loads(pickle.dumps(NOBODY)) is NOBODY, decode(encode([NOBODY]))[0] is NOBODY

    def refusal(self):
        try:
            encode(MISNAMED)
        except Exception as error:
            return str(error)

    def write(self):
        before = os.path.exists("logs/debug.log")
        logging.basicConfig(filename="logs/debug.log", format="%(message)s")
        logging.warning("one")
        with open("logs/debug.log", "a") as file:
            file.write("two")
        return before, pathlib.Path("logs", "debug.log").read_text()

    def work(self):
        for term in range(50):
            self.log.append(Entry(term))
            pass  # look

    def kill(self):
        pass
"""


def test_objects_are_copied_into_the_hosts_own_classes(lab, world):
    assert lab(SERVER, world=world).server(0).call("copies") == [(True, True, 2)] * 2


def test_a_sentinel_is_copied_as_the_hosts_own_one(lab, world):
    server = lab(SERVER, world=world).server(0)
    assert server.call("sentinels") == (True, True)
    assert "nobody could find OTHER by its name" in server.call("refusal")


def test_files_are_private_and_gone_after_a_crash_but_the_run_keeps_a_copy(lab, world):
    cluster = lab(SERVER, world=world)
    assert cluster.server(0).call("write") == cluster.server(1).call("write") == (False, "one\ntwo")
    cluster.crash(0)
    cluster.start(0)
    assert cluster.server(0).call("write") == (False, "one\ntwo")
    assert cluster.coordinator.files["0", 1, "/logs/debug.log"] == b"one\ntwo"


@pytest.mark.parametrize(
    "look",
    [
        "dprint(self.log)",
        "print(self.last())",
        "last = self.last(); print(last)",
        "print('x' * 100_000)",
        "if self.log: logging.warning([each.term for each in self.log])",
    ],
)
def test_looking_does_not_change_the_run(lab, look):
    def run(source):
        cluster = lab(source)
        cluster.server(0).call("work")
        return cluster.journal.digest()

    assert (
        run(SERVER.replace("pass  # look", look))
        == run(SERVER)
        != run(SERVER.replace("pass  # look", "self.log += []"))
    )


@pytest.mark.parametrize("module", ["socket", "subprocess"])
def test_what_asyncio_imports_stays_refused(lab, module):
    with pytest.raises(AssertionError, match=f"may not import {module}"):
        lab(f"import asyncio\nimport {module}\nasyncio.run, {module}.PIPE\n" + SERVER).sleep(1)


def test_all_refused_imports_are_named_at_once(lab):
    with pytest.raises(AssertionError, match=r"(?s)import multiprocessing: .*use threading.*nor subprocess "):
        lab("import multiprocessing\nimport subprocess\nmultiprocessing.Pool, subprocess.run\n" + SERVER).sleep(1)
