"""The race detector sees every kind of access, knows every way of ordering threads, and changes no run."""

from __future__ import annotations

import collections
import copy
import random
import textwrap

import pytest

from labrpc.analysis.races.clocks import Clock, Clocks, ThreadClock
from labrpc.base.project import Project
from labrpc.base.systems import CAN_FORK
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.judge.data_races import describe

SOURCE = """\
import bisect, collections, copy, dataclasses, functools, heapq, json, pickle, queue, random, threading, time
from labrpc import encode, message, rpc

total = 0

@message
@dataclasses.dataclass
class Box:
    value: object = 0

class Slotted:
    __slots__ = ("value",)

def start(function, *args):
    thread = threading.Thread(target=function, args=args)
    thread.start()
    return thread

class Server:
    of_class = 0

    def __init__(self, peers, persister):
        self.x, self.dead, self.mu, self.peers, self.persister = 5, False, threading.Lock(), peers, persister
        self.list, self.dict, self.set, self.box = [3, 1, 2], {"a": 1, "b": [2]}, {1, 2}, Box([])
        self.hint, self.inbox = 0, collections.deque()  # race: ok

    @property
    def safe(self):
        with self.mu:
            return self.x

    @safe.setter
    def safe(self, value):
        with self.mu:
            self.x = value

    @rpc
    def log(self, args: object) -> list:
        with self.mu:
            return self.list if args else []

    def act(self):
"""


@pytest.fixture
def acted(tmp_path):
    """Runs the statements in a method of a server. Returns the run and their result."""
    runs = []

    def act(statements, races="note", **options):
        (tmp_path / "racing.py").write_text(SOURCE + textwrap.indent(statements, " " * 8) + "\n")
        project = Project((("racing", str(tmp_path / "racing.py")),))
        runs.append(run := Run(1, Options(project=project, races=races, **options)))
        result = ClassCluster(run, "racing:Server", 1).server(0).act()
        run.close()
        return run, result

    yield act
    for run in runs:
        run.discard()


def two_threads(first, second, setup="pass", name=""):
    """The second runs well after the first, but nothing orders them."""
    first, second = (textwrap.indent(each, "  ") for each in (first, second))
    return (
        f"{setup}\ndef first{name}():\n{first}\ndef second{name}():\n{second}\n"
        f"one = start(first{name}); time.sleep(0.2); start(second{name}).join(); one.join()\n"
    )


def racing(acted, cases):
    """Those of `cases` that race. All run on one host, each on fresh fields."""
    blocks = (textwrap.indent(two_threads(*case), "  ") for case in cases)
    reset = "served, self = self, Server(self.peers, self.persister)"
    run, _ = acted("".join(f"def case{n}(self):\n  {reset}\n{it}case{n}(self)\n" for n, it in enumerate(blocks)))
    found = " ".join(map(describe, run.races))
    return [case for number, case in enumerate(cases) if f"case{number}." in found]


READS_OF_A_LIST = """
    self.list[0]; self.list[1:]; len(self.list); [*self.list]; [it for it in self.list]; 1 in self.list; not self.list;
    self.list + [1]; self.list * 2; self.list == [1]; f"{self.list}"; sorted(self.list); max(self.list); sum(self.list);
    tuple(self.list); set(self.list); list(enumerate(self.list)); list(zip(self.list, "a")); str(self.list);
    list(reversed(self.list)); ",".join(map(str, self.list)); first, *rest = self.list; [].extend(self.list);
    json.dumps({"a": self.list}); pickle.dumps([self.list]); copy.deepcopy([self.list]); copy.copy(self.list);
    encode(Box(self.list)); bisect.bisect(self.list, 1); random.choice(self.list); self.list or 1;
    for it in self.list: pass; self.peers[0].call("Server.log", self.list); collections.Counter(self.list)
"""
WRITES_OF_A_LIST = """
    self.list[0] = 7; self.list[0] += 1; del self.list[0]; self.list[1:] = []; heapq.heappush(self.list, 1);
    bisect.insort(self.list, 1); random.shuffle(self.list); list.append(self.list, 1); self.list += [1]
"""
RACES = [
    *(("self.list.append(4)", read.strip()) for read in READS_OF_A_LIST.split(";")),
    *(("alias[0]", write.strip(), "alias = self.list") for write in WRITES_OF_A_LIST.split(";")),
    ("self.x = 7", "self.x"),
    ("self.x", "self.x += 1"),
    ("self.x", "del self.x"),
    ("getattr(self, 'x')", "setattr(self, 'x', 2)"),
    ("it.value = 7", "it.value", "it = Slotted()"),
    ("Server.of_class += 1", "self.of_class"),
    ("self.box.value = 7", "encode(self.box)"),
    ("dataclasses.replace(self.box)", "self.box.value = 7"),
    ("global total; total += 1", "total"),
    ("nonlocal votes; votes += 1", "votes", "votes = 0"),
    ("for peer in range(2): start(lambda: peer)", "pass"),
    ("alias = self.list; alias += [1]", "self.list[0]"),
    ("add(1)", "self.list[0]", "add = self.list.append"),
    ("self.list[-1] = 7", "self.list[2]"),
    ("self.dict['a'] = 7", "self.dict.get('a')"),
    ("self.dict['c'] = 7", "len(self.dict)"),
    ("self.dict[1, 2] = 7", "(1, 2) in self.dict"),
    ("self.dict['a'] = 7", "{**self.dict}"),
    ("self.dict['b'].append(1)", "json.dumps(self.dict)"),
    ("with self.mu: items = self.dict.items()\nfor it in items: pass", "with self.mu: self.dict['a'] = 7"),
    ("table[1]", "len(table)", "table = collections.defaultdict(list)"),
    ("self.set.add(3)", "self.set - {1}"),
    ("alias = self.set; alias |= {3}", "1 in self.set"),
    ("self.peers[0].call('Server.log', 1)", "with served.mu: served.list.append(1)"),
    ("with self.mu: self.x = 7", "with other: self.x", "other = threading.Lock()"),
    ("claim()", "claim()", "def claim():\n  if not self.dead: self.dead = True"),
    ("self.dead = True; time.sleep(0.5); self.dead = False", "self.dead"),
    ("self.dead = True; self.dead = False; self.dead = True", "self.dead"),
    ("self.hint += 1; self.x += 1", "self.hint += 1; self.x += 1"),
]
NO_RACES = [
    ("self.x", "self.x"),
    ("self.safe = 7", "self.safe"),
    ("self.list[0] = 7", "self.list[1] = 7; len(self.list)"),
    ("self.dict['c'] = 7", "self.dict['d'] = 7"),
    ("local.x = 7", "local.x = 8", "local = threading.local()"),
    ("while not self.dead: time.sleep(0.05)", "self.dead = True"),
    ("self.x = 7; self.dead = True", "self.dead and self.x"),
    ("nonlocal done; done = True", "done", "done = False"),
    ("self.x = 7", "print(self.x)"),
    ("self.x = 7", "(self.x,\n 1)  # race: ok, a guess"),
    ("self.x = 7", "# race: ok\nself.x"),
    ("self.x = 7", "peek()", "def peek():  # race: ok\n  return self.x"),
    ("self.hint += 1", "self.hint += 1"),
    ("nonlocal hits; hits += 1", "hits", "hits = 0  # race: ok"),
    ("self.box.value = 7; self.inbox.append(self.box)", "self.inbox.popleft().value"),
    ("for _ in range(700): it = []; it.append(Box()); it[0].value = 7",) * 2,  # addresses are used again
]


@pytest.mark.slow
@pytest.mark.parametrize("is_swapped", [False, True])
def test_every_kind_of_access_is_seen(acted, is_swapped):
    cases = [
        (b, a, *rest)
        if is_swapped and not b.startswith(("del self.x", "it.", "self.dead", "with se"))
        else (a, b, *rest)
        for a, b, *rest in RACES
    ]
    assert racing(acted, cases + NO_RACES) == cases


@pytest.mark.slow
def test_a_method_counts_as_a_write_if_it_changes_a_real_container(acted):
    cases, changing = [], []
    for literal in ("[2, 1]", "{1: 1, 2: 2}", "{1, 2}", "collections.deque([2, 1])", "collections.Counter([1, 2])"):
        sample = eval(literal, {"collections": collections})
        for name in (each for each in dir(sample) if not each.startswith("_")):
            outcomes = {}
            for arguments in ((), (1,), (9,), (0, 9), ({1: 5, 9: 9},)):
                changed = copy.copy(sample)
                try:
                    getattr(changed, name)(*arguments)
                except Exception:  # these arguments do not fit
                    continue
                outcomes[changed != sample] = arguments
            if outcomes:
                cases.append(("list(it)", f"it.{name}(*{outcomes[max(outcomes)]})", f"it = {literal}"))
                changing += cases[-1:] * max(outcomes)
    assert len(changing) > 30
    assert racing(acted, cases) == changing


LOOP = "import asyncio, labrpc; it = labrpc.host_loop()"
POOL = "from concurrent import futures; it = futures.ThreadPoolExecutor(1); it.submit(int).result()"
ORDERS = [  # the object; what follows the write; what precedes the read
    ("it = threading.Lock()", "with it: pass", "with it: pass"),
    ("it = threading.Lock(); it.acquire()", "it.release()", "it.acquire(timeout=1)"),
    ("it = threading.RLock()", "it.acquire(); it.release()", "with it: pass"),
    ("it = threading.Condition()", "with it: it.wait(1)", "with it: it.notify()"),
    ("it = threading.Event()", "it.set()", "it.wait()"),
    ("it = threading.Event()", "it.set()", "it.is_set()"),
    ("it = threading.Semaphore(0)", "it.release()", "it.acquire()"),
    ("it = threading.Barrier(2)", "it.wait()", "it.wait()"),
    *((f"it = queue.{kind}Queue()", "it.put(1)", "it.get()") for kind in ("", "Simple", "Lifo", "Priority")),
    ("it = queue.Queue(1); it.put(1)", "it.get()", "it.put(1)"),
    ("it = queue.Queue(); it.put(1)", "it.task_done()", "it.join()"),
    ("it = threading.Timer(0, int)", "it.start()", "it.join()"),
    ("it = threading.Thread()", "it.start()", "it.is_alive()"),
    (POOL, "it.submit(int)", "it.submit(int).result()"),
    (f"{POOL}; it = futures.Future()", "it.set_result(1)", "futures.wait([it])"),
    (LOOP, "it.call_soon_threadsafe(int)", "asyncio.run_coroutine_threadsafe(asyncio.to_thread(int), it).result()"),
    ("import socket; it = socket.socketpair()", "it[0].send(b'x')", "it[1].recv(1)"),
    ("import os; it = os.pipe()", "os.write(it[1], b'x')", "os.read(it[0], 1)"),
    ("import fcntl", *["with open('f', 'a') as it: fcntl.flock(it, fcntl.LOCK_EX)"] * 2),
    ("it = queue.Queue()", "self.persister.save_async(b'').add_done_callback(it.put)", "it.get()"),
]


@pytest.mark.slow
def test_each_synchronization_orders_what_precedes_it_and_nothing_else(acted):
    ordered = [(f"self.x = 7\n{release}", f"{acquire}\nself.x", setup) for setup, release, acquire in ORDERS]
    too_early = [(f"self.x = 7\n{release}", f"self.x\n{acquire}", setup) for setup, release, acquire in ORDERS]
    assert racing(acted, ordered + too_early) == too_early


@pytest.mark.slow
def test_generated_programs_race_exactly_if_a_graph_of_their_events_says_so(acted):
    """Each step has its own instant, so the program determines the order of events."""
    draw, source, expected = random.Random(1), "", set()
    accesses = {"box.value": "r", "box.value = 7": "w", "len(items)": "R", "items.append(1)": "W"}
    for case in range(60):
        steps = [(draw.randrange(3), draw.choice("aaab-"), draw.choice([*accesses])) for _ in range(6)]
        before = []
        for thread, lock, access in steps:
            direct = [n for n, it in enumerate(steps[: len(before)]) if it[0] == thread or it[1] == lock != "-"]
            known = set(direct).union(*(before[n] for n in direct))
            pairs = (accesses[access] + accesses[it[2]] for n, it in enumerate(steps[: len(before)]) if n not in known)
            expected |= {case for pair in pairs if pair in ("rw", "wr", "ww", "RW", "WR", "WW")}
            before.append(known)
        for thread in range(3):
            source += f"def case_{case}_{thread}(box, items, a, b):\n"
            for its, lock, access in steps:
                source += "  time.sleep(0.01)\n"
                if its == thread:
                    source += f"  {access}\n" if lock == "-" else f"  with {lock}: {access}\n"
        source += "shared = Box(), [], threading.Lock(), threading.Lock()\n"
        source += "".join(f"start(case_{case}_{thread}, *shared)\n" for thread in range(3))
    run, _ = acted(source + "time.sleep(1)", schedule="none")
    assert 15 < len(expected) < 50
    assert {int(race.first.function.split("_")[1]) for race in run.races} == expected


@pytest.mark.slow
def test_clocks_know_what_sets_know_and_add_only_what_is_older_than_their_window():
    draw, clocks, ended = random.Random(1), Clocks(window=16), []
    threads, channels = [ThreadClock() for _ in range(6)], [Clock() for _ in range(6)]
    known = collections.defaultdict(set)
    for _ in range(1000):
        thread, channel = draw.choice(threads), draw.choice(channels)
        if draw.random() < 0.7:
            ended.append(thread.epoch)
            known[thread].add(thread.epoch)
            known[channel] |= known[thread]
            clocks.release(thread, channel)
        else:
            known[thread] |= known[channel]
            thread.learn(channel)
        assert all(map(thread.knows, known[thread]))
        assert set(filter(thread.knows, ended[-16:])) <= known[thread]
        assert thread.bits.bit_length() <= 32


ONE_MISSING_LOCK = two_threads(
    "with self.mu: change(); self.x += 1",
    "change(); self.x += 1",
    "def change():\n  self.list.append(1); self.dict['a'] += 1",
)


@pytest.mark.slow
@pytest.mark.parametrize("servers", ["threads", "processes"][: 1 + CAN_FORK])
def test_one_missing_lock_gives_one_report(acted, servers):
    (race,) = acted(ONE_MISSING_LOCK, servers=servers)[0].races
    assert (race.variable, race.others, race.guard) == ("Server.x", ("Server.dict", "Server.list"), "Server.mu")
    assert (race.first.function, race.first.locks) == ("Server.act.second", ())
    assert (race.second.function, race.second.locks) == ("Server.act.first", ("Server.mu",))
    assert race.first.site == f"racing.py:{len(SOURCE.splitlines()) + 6}"


def test_two_missing_locks_give_two_reports(acted):
    run, _ = acted(ONE_MISSING_LOCK + two_threads("with self.mu: self.x += 1", "self.x", name="_too"))
    assert [race.first.function for race in run.races] == ["Server.act.second", "Server.act.second_too"]


SUBTLE = """\
class Noisy:
    def __del__(self): print("gone")
    def __bool__(self): seen.append("bool"); return False
    def __hash__(self): return len(seen) * 0
    def __getitem__(self, key): return str(key)
def deepest():
    try:
        self.x += len(self.list)
        deepest()
    except RecursionError:
        pass
seen = []
held = [Noisy()]; held.append(1); del held
self.x += 1
if Noisy() and seen: pass
self.dict[Noisy()] = Noisy()[1:2, 3]
match self.box:
    case Box(value=[]): seen.append("matched")
return seen, deepest(), self.x, list(self.dict.values())
"""


@pytest.mark.slow
def test_the_detector_changes_neither_results_nor_the_journal(acted):
    (plain, expected), (observed, result) = (acted(ONE_MISSING_LOCK + SUBTLE, races) for races in ("off", "note"))
    assert (len(observed.races), len(plain.races)) == (1, 0)
    assert (result, observed.journal_hash) == (expected, plain.journal_hash)
