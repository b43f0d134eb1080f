"""SQLite on a host answers as it does on a real folder, and keeps its promises in crashes and losses of power."""

from __future__ import annotations

import contextlib
import gc
import os
import random
import sqlite3
import sys
import textwrap

import pytest

from labrpc.errors import CodeFault, UsageError
from tests.harness.labrpc.storage.file_system.conftest import restart

SEEDS = range(int(os.environ.get("RAFTLAB_SQLITE_SEEDS", "6")))
JOURNALS = "delete", "truncate", "persist", "wal"

STATEMENTS = (
    *("begin", "begin immediate", "begin exclusive", "commit", "commit", "rollback", "savepoint s", "rollback to s"),
    *("insert into t values ({0}, zeroblob({0} * 900))",) * 4,
    *("delete from t where k < {0}", "update t set v = 'x' where k > {0}", "select k, length(v) from t", "vacuum"),
    *("pragma wal_checkpoint", "pragma wal_checkpoint(truncate)", "pragma journal_mode = {1}", "pragma cache_size = 1"),
    *("attach 'b.db' as b", "create table b.u as select * from t", "drop table b.u", "reopen", "read one", "read one"),
)

PLAY = """
import os, sqlite3
def connect():
    return sqlite3.connect("a.db", timeout=0, isolation_level=None)
connections, cursors, result = [connect() for _ in range(3)], {}, []
for who, sql in steps:
    try:
        if who in cursors:
            cursors.pop(who).close()
        if sql == "reopen":
            connections[who].close()
            connections[who] = connect()
        elif sql == "read one":
            cursors[who] = connections[who].execute("select k from t")
        else:
            result.append((sql, connections[who].execute(sql).fetchall()))
    except sqlite3.Error as error:
        result.append((sql, error.sqlite_errorname))
    result.append({name: os.stat(name).st_size for name in os.listdir() if ".db" in name and "-shm" not in name})
cursors.clear()
for each in connections:
    each.close()
"""

USES = {
    "names": """
        for name in ("a b?c#d%41.db", pathlib.Path("ä.db"), b"x.db", "", ":memory:", "no/such.db", "."):
            result.append(outcome(lambda: connect(name).execute("create table t (a)").fetchall()))
        for uri in ("file:x.db?mode=ro", "file:y.db?mode=rw", "file:x.db?vfs=unix#z"):
            result.append(outcome(lambda: connect(uri, uri=True).execute("insert into t values (1)").rowcount))
        result.append(sorted(name for name in os.listdir() if ".db" in name))
    """,
    "classes": """
        from sqlite3.dbapi2 import Connection
        db = connect("a.db", timeout=1, isolation_level=None, factory=type("Own", (Connection,), {}))
        db.row_factory = sqlite3.Row
        db.executescript("create table t (a); insert into t values (zeroblob(3))")
        with db.blobopen("t", "a", 1) as blob:
            blob[1] = 65
        db.backup(copy := connect("b.db"))
        result += type(db).__name__, [dict(row) for row in db.cursor().execute("select * from t")]
        result += copy.iterdump()
    """,
    "errors while a statement holds a lock": """
        db, other = connect("a.db"), connect("a.db", timeout=0)
        db.executescript("create table t (a); insert into t values (1), (cast(x'ff' as text)), (2)")
        result.append(outcome(lambda: db.execute("select * from t").fetchall()))
        result.append(outcome(lambda: [db.execute("select * from t"), db.execute("nonsense")]))
        result.append(outcome(lambda: other.execute("begin immediate").rowcount))
        result.append(outcome(lambda: connect("a.db", timeout=0, isolation_level=None).execute("delete from t")))
        result.append(outcome(other.commit))
    """,
    "threads": """
        db = connect("a.db")
        thread = threading.Thread(target=lambda: result.append(outcome(db.commit)))
        thread.start(), thread.join()
    """,
    "dates": """
        import datetime
        db = connect("a.db", detect_types=sqlite3.PARSE_COLNAMES)
        day = datetime.datetime(2020, 1, 2)
        result += map(repr, db.execute('select ? as "a [timestamp]", ?', [day, day.date()]))
    """,
}

PRELUDE = """
import os, pathlib, sqlite3, threading
result, opened = [], []
def connect(*args, **options):
    opened.append(sqlite3.connect(*args, **options))
    return opened[-1]
def outcome(function):
    try:
        return function()
    except sqlite3.Error as error:
        return type(error).__name__
"""


def on_linux(lines, folder):
    with contextlib.chdir(folder):
        exec(lines, names := {})
    for each in names.get("opened", ()):
        each.close()
    return names["result"]


def opening(journal):
    return f"""
        import sqlite3
        def connect():
            db = sqlite3.connect("a.db", check_same_thread=False, isolation_level=None, timeout=20)
            db.executescript("pragma synchronous = extra; pragma journal_mode = {journal}")
            return db
        db = connect()
        db.execute("create table if not exists t (k, v)")
    """


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_generated_statements_of_three_connections_do_the_same_as_on_linux(seed, shells, tmp_path):
    draw = random.Random(seed)
    steps = [(0, f"pragma journal_mode = {JOURNALS[seed % 4]}"), (0, "create table t (k primary key, v)")]
    for _ in range(200):
        steps.append((draw.randrange(3), draw.choice(STATEMENTS).format(draw.randrange(30), draw.choice(JOURNALS))))
    lines = f"steps = {steps}{PLAY}"

    assert shells(seed).server(0).run(lines) == on_linux(lines, tmp_path)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:The default:DeprecationWarning")
@pytest.mark.parametrize("clock", ["virtual", "real"])
@pytest.mark.parametrize("use", USES)
def test_the_module_does_the_same_as_on_linux(use, clock, shells, tmp_path):
    lines = PRELUDE + textwrap.dedent(USES[use])

    assert shells(world={"clock": clock}).server(0).run(lines) == on_linux(lines, tmp_path)


def keeps_its_commits(cluster, journal, folder, setting=""):
    """Crashes within transactions of three rows. Real SQLite and the host must both recover all that returned."""
    server, committed = cluster.server(0), set()
    for turn in range(5):
        server.run(opening(journal))
        cluster.crash(0, before_effect=1 + cluster.random.below(90))
        for key in range(100 * turn, 100 * turn + 100):
            sql = f"{setting}; begin; {f'insert into t values ({key}, randomblob(1500));' * 3} commit"
            if server.run(f"db.executescript({sql!r})") is None:
                break
            committed.add(key)
        (copy := folder / str(turn)).mkdir(parents=True)
        for path, data in cluster.files(0).items():
            (copy / path[1:]).write_bytes(data)
        query = "select k, count(*) from t group by k"
        try:
            with contextlib.closing(sqlite3.connect(copy / "a.db")) as real:
                rows, (health,) = dict(real.execute(query)), real.execute("pragma integrity_check").fetchone()
        except sqlite3.DatabaseError:
            return False
        if health != "ok" or set(rows.values()) - {3} or committed - rows.keys():
            return False
        cluster.start(0)
        server.run(opening(journal))
        assert server.run(f"result = dict(db.execute({query!r}))") == rows
    return True


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_loss_of_power_keeps_each_commit_and_no_part_of_a_transaction(seed, shells, tmp_path):
    assert keeps_its_commits(shells(seed, power_loss=True), JOURNALS[seed % 4], tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("power_loss", [False, True])
def test_without_syncs_only_a_loss_of_power_loses_commits(power_loss, shells, tmp_path):
    assert keeps_its_commits(shells(power_loss=power_loss), "wal", tmp_path, "pragma synchronous = off") != power_loss


@pytest.mark.slow
def test_by_default_a_loss_of_power_can_undo_the_last_commit(shells, tmp_path):
    default = "pragma synchronous = full"

    assert not all(
        keeps_its_commits(shells(n, power_loss=True), "delete", tmp_path / f"{n}", default) for n in range(20)
    )


WRITERS = """
    def add(db):
        for _ in range(5):
            db.execute("select * from t")
            db.execute("insert into t select count(*), random() || strftime('%Y%f') from t")
    threads = [threading.Thread(target=add, args=[each]) for each in ({})]
    [each.start() for each in threads], [each.join() for each in threads]
    result = db.execute("select * from t").fetchall()
"""


@pytest.mark.slow
@pytest.mark.parametrize("connections", ["db, db, db", "db, connect(), connect()"])
@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_threads_take_turns_and_a_seed_gives_the_same_bytes_in_each_mode(journal, connections, shells):
    seen = []
    for seed, servers in (1, "threads"), (1, "processes"), (2, "threads"):
        cluster = shells(seed, 2, {"servers": servers})
        for number in 0, 1:
            cluster.server(number).run(opening(journal))
        tasks = [cluster.spawn(cluster.server(number).run, WRITERS.format(connections)) for number in (0, 1)]
        rows = [row for task in tasks for row in task.join()]
        assert [key for key, _ in rows] == [*range(15)] * 2
        assert len({value[:12] for _, value in rows}) == 30
        seen.append(cluster.files(0))

    assert seen[0] == seen[1] != seen[2]


def test_hosts_share_neither_caches_nor_adapters(shells):
    cluster = shells(servers=2)
    lines = PRELUDE + textwrap.dedent("""
        db = connect("file:m?mode=memory&cache=shared", uri=True)
        db.execute("create table t (a)")
        connect("file:m?mode=memory&cache=shared", uri=True).execute("select * from t")
        result = outcome(lambda: db.execute("select ?", [1j]).fetchall())
        sqlite3.register_adapter(complex, str)
    """)

    assert [cluster.server(number).run(lines) for number in (0, 1)] == ["ProgrammingError"] * 2


@pytest.mark.slow
def test_connections_that_are_left_open_take_no_descriptors_and_change_no_later_disk(shells):
    cluster = shells()
    cluster.server(0).run(opening("wal"))
    cluster.server(0).run("[sqlite3.connect('a.db') for _ in range(1100)]")
    cluster.server(0).run("db.executescript('begin; insert into t values (1, 1)')")
    before = restart(cluster)
    gc.collect()
    cluster.sleep(1)

    assert cluster.files(0) == before


def test_a_full_disk_is_sqlites_error(shells):
    server = shells(disk_size=50_000).server(0)
    server.run(opening("delete"))
    with pytest.raises(CodeFault, match="disk is full"):
        server.run("db.execute('insert into t values (1, zeroblob(60000))')")


def test_another_vfs_is_refused(shells, tmp_path):
    with pytest.raises((CodeFault, UsageError), match="vfs="):
        shells().server(0).run(
            f"{PRELUDE}connect('').execute('attach ? as b', ['file:{tmp_path.as_posix()}/b?vfs=unix'])"
        )


def test_without_the_vfs_files_are_refused(shells, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "labrpc.machine.stdlib.sqlite_vfs", None)
    server, path = shells().server(0), str(tmp_path / "a.db")
    attach = f"result = outcome(lambda: connect(':memory:').execute('attach ? as b', [{path!r}]))"

    assert server.run(PRELUDE + attach) == "DatabaseError"
    with pytest.raises(CodeFault, match="sqlite3_vfs_register"):
        server.run(f"sqlite3.Connection({path!r})")
