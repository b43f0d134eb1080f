"""What a crash leaves of a server's files, with and without a loss of power."""

from __future__ import annotations

import errno
import gc

import msgspec
import pytest

from labrpc.errors import UsageError
from labrpc.virtual.untrusted_child import Bounds, BrokenClaim, Claims
from labrpc.wire.frames import Boot, DiskChange
from labrpc.wire.journal import Faulted
from tester.clusters.run import Options, Plan, Run
from tester.clusters.storm.moments import Moments
from tester.report.drawings.decisions_in_words import describe
from tests.harness.labrpc.storage.file_system.conftest import restart

SYNC = "def sync(path): fd = os.open(path, os.O_RDONLY); os.fsync(fd); os.close(fd)\n"
REPLACE = """
with open("new", "wb") as file:
    file.write(b"NEW"); file.flush()
    {before}
os.replace("new", "f")
{after}
"""


def outcomes(shells, lines: str, seeds: int = 30, **options) -> list[dict[str, bytes]]:
    """The files after `lines` and a loss of power, under each seed."""
    found = []
    for seed in range(seeds):
        with shells(seed, power_loss=True, **options) as cluster:
            cluster.server(0).run(SYNC + lines)
            found.append(restart(cluster))
    return found


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["virtual", "real"])
def test_a_kill_keeps_what_reached_the_kernel_and_no_more(shells, world, clock):
    cluster = shells(servers=2, world={"servers": world, "clock": clock})
    cluster.server(0).run("""
        def work():
            with open("log", "w") as file:
                file.write("flushed"); file.flush(); file.write(", buffered")
                try:
                    ready.set(); time.sleep(100)
                finally:
                    os.remove("log")
        ready = threading.Event(); threading.Thread(target=work).start(); ready.wait()
    """)

    assert restart(cluster) == {"/log": b"flushed"}
    assert cluster.server(0).run("result = open('log').read()") == "flushed"
    assert cluster.files(1) == {}


def test_a_crash_can_come_between_any_two_changes(shells):
    found = []
    for effect in range(1, 8):
        with shells(files={"f": "old"}) as cluster:
            cluster.crash(0, before_effect=effect)
            result = cluster.server(0).run(REPLACE.format(before="os.fsync(file)", after=""))
            assert result == ("done" if effect > 6 else None)
            found.append((cluster.files(0)["/f"], cluster.files(0).get("/new")))

    assert found == [(b"old", None), (b"old", b""), *[(b"old", b"NEW")] * 3, *[(b"NEW", None)] * 2]


def test_a_store_into_a_mapping_comes_before_the_next_effect(shells):
    cluster = shells(files={"f": "...."})
    cluster.server(0).run("m = mmap.mmap(os.open('f', os.O_RDWR), 0)")
    cluster.server(0).run("threading.Timer(1, struct.pack_into, ['c', m, 0, b'a']).start()")
    cluster.sleep(2)
    assert cluster.files(0) == {"/f": b"a..."}

    cluster.crash(0, before_effect=2)

    assert cluster.server(0).run("memoryview(m)[3:] = b'z'") is None
    assert cluster.files(0) == {"/f": b"a..z"}


def test_the_garbage_collector_writes_nothing(shells):
    cluster = shells()
    cluster.server(0).run("""
        import shelve
        cycle = [open("f", "w"), tempfile.NamedTemporaryFile(), tempfile.TemporaryDirectory(), shelve.open("shelf")]
        cycle[0].write("buffered"); cycle[3]["k"] = 1; cycle.append(cycle); del cycle
    """)
    before = cluster.files(0)

    gc.collect()

    assert cluster.server(0).run("result = open('f').read(), len(os.listdir('/tmp'))") == ("", 2)
    assert cluster.files(0) == before


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after", "possible"),
    [
        ("", "", {b"old", b"", b"N", b"NE", b"NEW", b"\0\0\0"}),
        ("", "sync('/')", {b"", b"N", b"NE", b"NEW", b"\0\0\0"}),
        ("os.fsync(file)", "", {b"old", b"NEW"}),
        ("os.fsync(file)", "sync('/tmp')", {b"old", b"NEW"}),
        ("os.fsync(file)", "sync('/')", {b"NEW"}),
    ],
    ids=["no sync", "only the name", "only the data", "another directory", "both"],
)
def test_a_replaced_file_is_safe_only_with_both_syncs(shells, before, after, possible):
    found = {files["/f"] for files in outcomes(shells, REPLACE.format(before=before, after=after), files={"f": "old"})}

    assert possible & {b"old", b"", b"NEW"} <= found <= possible


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "possible"),
    [
        ("os.remove('f')", [{}, {"/f": b"old"}]),
        ("os.truncate('f', 1)", [{"/f": b"o"}, {"/f": b"old"}]),
        ("os.close(os.open('g', os.O_CREAT)); sync('g'); os.remove('f'); sync('/')", [{"/g": b""}]),
        ("os.mkdir('d'); os.rename('f', 'd/f'); sync('d')", [{"/f": b"old"}, {"/d/f": b"old"}]),
        ("os.rename('f', 'tmp/a'); os.rename('tmp/a', 'tmp/b'); sync('tmp')", [{"/tmp/b": b"old"}]),
        ("os.rename('f', 'a'); os.rename('a', 'b')", [{"/f": b"old"}, {"/a": b"old"}, {"/b": b"old"}]),
        ("os.write(os.open('f', os.O_WRONLY | os.O_SYNC), b'NEW')", [{"/f": b"NEW"}]),
        (
            "m = mmap.mmap(os.open('f', os.O_RDWR), 0); m[0] = 79; m.flush(); m[1:] = b'LD'",
            [{"/f": b"Old"}, {"/f": b"OLD"}],
        ),
        (
            "fd = os.open('f', os.O_WRONLY); threading.Timer(1e-5, os.write, [fd, b'NEW']).start()\n"
            "os.fsync(fd); time.sleep(1)",
            [{"/f": b"old"}, {"/f": b"NEW"}],
        ),
    ],
    ids=["remove", "truncate", "synced", "lost directory", "moved", "two renames", "O_SYNC", "mmap", "during a sync"],
)
def test_power_loss_has_exactly_these_outcomes(shells, lines, possible):
    found = outcomes(shells, lines, world={"schedule": "none"}, files={"f": "old"})

    assert {tuple(files.items()) for files in found} == {tuple(files.items()) for files in possible}


@pytest.mark.slow
def test_an_overwrite_tears_between_sectors_and_in_any_order(shells):
    found = outcomes(shells, "os.write(os.open('f', os.O_WRONLY), b'N' * 1024)", 80, files={"f": "o" * 1024})

    assert {files["/f"] for files in found} == {a * 512 + b * 512 for a in (b"o", b"N") for b in (b"o", b"N")}


@pytest.mark.slow
def test_what_has_survived_a_crash_may_be_lost_in_the_next(shells):
    found = set()
    for seed in range(20):
        with shells(seed, power_loss=True, files={"f": "old"}) as cluster:
            cluster.server(0).run("os.remove('f')")
            found.add((len(restart(cluster)), len(restart(cluster))))

    assert found == {(0, 0), (0, 1), (1, 1)}


@pytest.mark.slow
def test_a_file_that_comes_back_is_not_taken_for_a_newer_one(shells):
    found = set()
    for seed in range(60):
        with shells(seed, power_loss=True, files={"f": "old"}) as cluster:
            cluster.server(0).run("os.remove('f')")
            if not restart(cluster):
                cluster.server(0).run(SYNC + "pathlib.Path('tmp/g').write_text('new'); sync('tmp/g'); sync('tmp')")
                found.add(tuple(restart(cluster).values()))

    assert found == {(b"new",), (b"old", b"new")}


@pytest.mark.slow
def test_each_loss_is_a_decision_with_a_sentence_and_repeats_in_processes(shells):
    def lose(seed, plan=None, servers="threads"):
        run = Run(seed, Options(servers=servers))
        run.plan = plan or Plan()
        cluster = shells(run=run, power_loss=True, files={"f": "old", "g": "old"})
        cluster.server(0).run("open('f', 'a').write('+'); os.remove('g')")
        return run, restart(cluster), cluster.journal

    whole = {"/f": b"old+"}
    seed = next(seed for seed in range(30) if lose(seed)[1] == {"/f": b"old", "/g": b"old"})
    run, files, journal = lose(seed, Plan(recorded=True))
    name, data = (each for each in run.decisions if each.stream.startswith("crash/"))
    crash = {("event/crash", 0): 1}

    assert [each.text for each in describe([name, data], [journal])] == [
        "server 0 loses power, and the removal of /g is undone: its directory was not synced",
        "server 0 loses power, and /f was not synced: the write of 1 byte at 3 is lost",
    ]
    assert sum(type(event) is Faulted and event.kind == "power loss" for event in journal) == 2
    assert lose(seed, Plan(crash, calm=True))[1] == whole
    assert lose(seed, Plan({**crash, name[:2]: name.value}, calm=True))[1] == {**whole, "/g": b"old"}
    _, same_files, same_journal = lose(seed, servers="processes")
    assert (same_files, list(same_journal)) == (files, list(journal))


def test_a_sync_takes_time_and_longer_on_a_slow_disk(shells):
    cluster = shells()
    timed = SYNC + "began = time.monotonic(); sync('/'); result = time.monotonic() - began"
    assert 0.0001 < cluster.server(0).run(timed) < 0.05

    cluster.coordinator.disturb("0", "slow disk", 0.3)

    assert 0.3 < cluster.server(0).run(timed) < 0.35


def test_a_storm_can_wait_for_a_write(shells):
    cluster, seen = shells(), []
    Moments(cluster.journal).wait("save", 0, seen.append)
    cluster.server(0).run("import labrpc; labrpc.annotate('file write', 'no write')")
    assert not seen

    cluster.server(0).run("open('f', 'w')")

    assert [moment.host for moment in seen] == ["0"]


def test_a_full_disk_takes_what_fits_and_has_room_again_after_a_removal(shells):
    cluster = shells(disk_size=10, files={"f": "1234"})
    lines = """
        def write(fd, size):
            try:
                return os.write(fd, bytes(size))
            except OSError as error:
                return -error.errno
        old, fd = open("f"), os.open("g", os.O_WRONLY | os.O_CREAT)
        result = [write(fd, 8), write(fd, 1), os.remove("f"), write(fd, 1), old.close(), write(fd, 8)]
    """

    assert cluster.server(0).run(lines) == [6, -errno.ENOSPC, None, -errno.ENOSPC, None, 4]
    restart(cluster)
    assert cluster.server(0).run("result = tuple(shutil.disk_usage('/'))") == (10, 10, 0)


def test_a_change_equals_its_recording(shells):
    """Otherwise the replay of one server reports a difference."""
    cluster, effects = shells(), []
    cluster.coordinator.is_fatal = lambda host, effect: effects.append(effect)

    cluster.server(0).run("pathlib.Path('f').write_text('x')")

    changes = [each for each in effects if type(each) is DiskChange]
    assert len(changes) == 2
    assert msgspec.msgpack.decode(msgspec.msgpack.encode(changes), type=list[DiskChange]) == changes


def test_a_child_without_a_disk_may_not_change_one():
    claims = Claims(Bounds(), 1000)
    claims.hear([Boot("program", [], b"", b"", b"")])

    with pytest.raises(BrokenClaim):
        claims.check(0, 1000, [DiskChange(0, "resize", 1, "/", 1 << 40)], 0, None)


def test_a_file_may_be_created_beside_the_code(shells, project):
    cluster = shells()

    cluster.server(0).run("pathlib.Path(__file__).with_name('state').write_text('kept')")

    assert list(cluster.files(0).values()) == [b"kept"]
    assert not (project.root / "state").exists()


@pytest.mark.parametrize(
    "options",
    [{"disk_size": -1}, {"disk_size": 1, "files": {"f": "12"}}, {"files": {"f": 1}}, {"files": {"a": "", "a/b": ""}}],
    ids=["negative size", "too much", "no contents", "file and directory"],
)
def test_impossible_disks_are_refused(shells, options):
    with pytest.raises(UsageError):
        shells(**options)
