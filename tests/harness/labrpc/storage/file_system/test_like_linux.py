"""Each piece of code gives the same result on a server as on the real file system of Linux."""

from __future__ import annotations

import sys
import textwrap

import pytest

from tests.harness.labrpc.storage.file_system.conftest import IMPORTS, restart

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="compares with Linux")

TRIED = """
result = []
def t(*calls):
    for call in calls:
        try:
            result.append(repr(call()))
        except Exception as error:
            result.append((type(error).__name__, getattr(error, "errno", None)))
def put(path, text="data"):
    pathlib.Path(path).write_text(text)
"""

CASES = {
    "open": """
        for mode in "r w x a r+ w+ a+ rb wb ab+ wb+ rw bt".split():
            put("f", "one\\ntwo")
            def use():
                with open("f", mode) as file:
                    t(lambda: (file.name, type(file).__name__, file.tell()), file.readline)
                    t(lambda: file.mode)
                    t(lambda: file.write(b"!" if "b" in mode else "é"), lambda: file.seek(1), file.read, file.truncate)
                t(file.read, file.fileno)
            t(use, pathlib.Path("f").read_bytes)
        t(lambda: open("no/f", "w"), lambda: open("."), lambda: open("f/g"), lambda: open(""), lambda: open("a\\0"))
        t(lambda: open("f", "w", 0), lambda: open(os.devnull, "w").write("x"), lambda: open("n" * 256, "w"))
    """,
    "descriptors": """
        fd = os.open("f", os.O_RDWR | os.O_CREAT, 0o600)
        twin, appends = os.dup(fd), os.open("f", os.O_WRONLY | os.O_APPEND)
        t(lambda: os.write(fd, b"abc"), lambda: os.pwrite(fd, b"z", 6), lambda: os.lseek(twin, 0, os.SEEK_CUR))
        t(lambda: os.writev(appends, [b"1", memoryview(b"2")]), lambda: os.read(twin, 99), lambda: os.read(appends, 1))
        t(lambda: os.ftruncate(fd, 2), lambda: os.ftruncate(fd, 4), lambda: os.pread(fd, 9, 1))
        t(lambda: os.lseek(fd, -1, 0), lambda: os.open("f", os.O_CREAT | os.O_EXCL), lambda: os.fstat(fd).st_mode)
        t(lambda: os.link("f", "g"), lambda: os.stat("g").st_nlink, lambda: os.path.samefile("f", "g"))
        t(lambda: os.unlink("f"), lambda: os.unlink("g"), lambda: os.pwrite(fd, b"gone", 0), lambda: os.fsync(fd))
        t(lambda: os.lseek(twin, 0, 0), lambda: (os.readinto(twin, part := bytearray(3)), part))
        t(lambda: os.pread(twin, 9, 0), lambda: os.fdopen(fd, "rb").close(), lambda: os.close(fd))
        here = os.open(".", os.O_RDONLY | os.O_DIRECTORY)
        t(lambda: os.fsync(here), lambda: os.read(here, 1), lambda: os.mkdir("d", dir_fd=here), os.listdir)
    """,
    "names": """
        os.makedirs("a/b/c"); os.mkdir("empty"); put("a/f"); put("g", "longer")
        for source in ("a", "a/f", "none"):
            for target in ("a/b", "a/b/new", "g/x", "no/x", source):
                t(lambda: os.rename(source, target) or os.rename(target, source))
        t(lambda: os.rename("a", "g"), lambda: os.rename("empty", "a"), lambda: os.replace("g", "a/f"))
        t(lambda: os.rmdir("a"), lambda: os.rmdir("a/f"), lambda: os.remove("a"), lambda: os.mkdir("a"))
        t(lambda: os.mkdir("x/y"), lambda: os.stat("a/f/"), lambda: os.stat("no/../a"), lambda: os.rename("a", "empty"))
        t(lambda: sorted((top, sorted(dirs), files) for top, dirs, files in os.walk(".")), lambda: os.listdir(b"."))
        t(lambda: sorted((e.name, e.path, e.is_dir(), e.is_file() and e.stat().st_size) for e in os.scandir("empty")))
        top = os.getcwd()
        t(lambda: os.chdir("empty/b"), lambda: os.path.relpath(os.getcwd(), top), lambda: os.path.getsize("../f"))
        t(lambda: os.utime("../f", (1, 2.5)), lambda: os.path.getmtime("../f"), lambda: os.access("none", os.F_OK))
    """,
    "modules": """
        import bz2, configparser, dbm.dumb, gzip, lzma, pickle, shelve
        import compression.bz2, compression.gzip, compression.lzma, compression.zstd
        path = pathlib.Path("a/b/f.txt")
        t(lambda: path.parent.mkdir(parents=True), path.touch, lambda: path.write_text("[s]\\nk = v"), path.is_file)
        t(lambda: shutil.copytree("a", "c"), lambda: shutil.copy2(path, "a"), lambda: shutil.move("c", "a"))
        t(lambda: sorted(pathlib.Path().rglob("*.txt")), lambda: sorted(glob.glob("**/b/*", recursive=True)))
        t(lambda: path.resolve() == pathlib.Path.cwd() / path, lambda: pickle.loads(pickle.dumps(path)).read_text())
        t(lambda: configparser.ConfigParser().read([path, "/etc/none"]), lambda: shutil.rmtree("a"), os.listdir)
        with tempfile.TemporaryDirectory(dir=".") as folder, tempfile.NamedTemporaryFile(dir=folder) as file:
            with tempfile.TemporaryFile() as nameless:
                t(lambda: nameless.write(b"x"), lambda: file.write(b"x"), lambda: len(os.listdir(folder)))
        t(os.listdir, lambda: tempfile.mkstemp(dir=".")[1] == tempfile.mkstemp(dir=".")[1])
        for module in (gzip, bz2, lzma, compression.bz2, compression.gzip, compression.lzma, compression.zstd):
            with module.open("z", "wt") as file:
                file.write("packed")
            t(module.open("z").read, lambda: os.remove("z"))
        with shelve.open("shelf") as shelf, dbm.dumb.open("db") as db:
            shelf["k"], db["k"] = [1], "v"
        t(lambda: dict(shelve.open("shelf")), lambda: dict(dbm.dumb.open("db")))
    """,
    "mmap": """
        put("f", "one\\ntwo\\n"); put("empty", "")
        file = open("f", "r+b", 0)
        m, other = mmap.mmap(file.fileno(), 0), mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
        private = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
        t(m.readline, lambda: m.find(b"o"), lambda: m.write(b"T"), m.read_byte, m.read, lambda: m.write(b"x"), m.tell)
        t(lambda: m.__setitem__(slice(0, 2), b"x"), lambda: m.__setitem__(-1, 33), lambda: other[:], lambda: m[99])
        t(lambda: other.write(b"x"), lambda: private.write(b"P"), lambda: file.write(b"O"), lambda: m[:2])
        t(lambda: m.resize(12), m.size, lambda: struct.pack_into("<I", m, 8, 65), file.read, lambda: m.move(0, 8, 2))
        t(lambda: struct.unpack_from("<H", m), lambda: m.seek(13), m.flush, lambda: m.resize(9), lambda: len(m))
        t(file.close, lambda: m.__setitem__(1, 66), m.close, lambda: m[0], pathlib.Path("f").read_bytes)
        empty, reading = open("empty", "r+b"), open("f")
        t(lambda: mmap.mmap(empty.fileno(), 0), lambda: mmap.mmap(reading.fileno(), 0), lambda: mmap.mmap(-1, 3)[:])
    """,
    "locks": """
        a, b = open("lock", "w"), open("lock")
        now, shared, exclusive = fcntl.LOCK_NB, fcntl.LOCK_SH, fcntl.LOCK_EX
        for file, kind in (a, shared), (b, shared), (a, exclusive), (b, fcntl.LOCK_UN), (a, exclusive), (b, shared):
            t(lambda: fcntl.flock(file, kind | now))
        t(lambda: fcntl.lockf(a, exclusive | now), lambda: fcntl.lockf(b, exclusive), lambda: fcntl.flock(a, 0))
        threading.Timer(0.01, a.close).start()
        t(lambda: fcntl.flock(b, exclusive), lambda: fcntl.fcntl(b, fcntl.F_GETFL) & os.O_ACCMODE)
    """,
}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::ResourceWarning", "ignore::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("case", CASES)
def test_a_server_sees_what_a_process_sees(shells, tmp_path, monkeypatch, case):
    lines = TRIED + textwrap.dedent(CASES[case])
    cluster = shells(power_loss=True)
    monkeypatch.chdir(tmp_path)

    simulated = cluster.server(0).run(f"os.mkdir('home'); os.chdir('home')\n{lines}")

    assert not list(tmp_path.iterdir())
    exec(IMPORTS + lines, real := {})
    assert simulated == real["result"]
    seen = "result = {str(p): p.read_bytes() for p in pathlib.Path('/').rglob('*') if p.is_file()}"
    assert cluster.server(0).run(seen) == cluster.files(0)
    assert restart(cluster) == cluster.server(0).run(seen)


def test_a_syntax_error_in_a_string_is_no_use_of_a_real_file(shells):
    assert shells().server(0).run("try: exec('x = 1 1')\nexcept SyntaxError: result = 'caught'") == "caught"
