"""Generated sequences of calls give the same results and error numbers on a host as on Linux."""

from __future__ import annotations

import os
import random
import re
import sys

import pytest

from tests.harness.labrpc.storage.file_system.conftest import IMPORTS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="compares with Linux")

SEEDS = int(os.environ.get("RAFTLAB_FILE_SEEDS", "40"))

PLAYER = """
fds, files, result = [-1] * 4, [open(os.devnull, "rb") for _ in range(2)], []
def put(slot, fd):
    old, fds[slot] = fds[slot], fd
    if old >= 0:
        os.close(old)
def keep(slot, file):
    files[slot].close()
    files[slot] = file
def pipe(one, other):
    for slot, fd in zip((one, other), os.pipe()):
        os.set_blocking(fd, False)
        put(slot, fd)
def facts(status):  # those of a directory depend on the file system
    kind = status.st_mode >> 12
    return (status.st_mode & 0o700, status.st_size, status.st_nlink) if kind == 8 else kind
def plain(fd):
    return -1 if os.path.isdir(fd) else fd
def vector(fd, *sizes):
    return os.readv(fd, buffers := [bytearray(size) for size in sizes]), buffers
os.mkdir("a"); os.mkdir("a/b"); pathlib.Path("c").write_text("one\\ntwo\\n")
for slot in range(4):
    put(slot, os.open("c", slot % 3))
for call in calls:
    try:
        result.append(repr(eval(call)))
    except OSError as error:
        result.append((type(error).__name__, error.errno, [str(error.filename).strip("-0123456789"), error.filename2]))
    except ValueError:
        result.append("ValueError")
for slot in range(4):
    put(slot, -1); files[slot % 2].close()
result.append(sorted((str(path), path.is_file() and path.read_bytes()) for path in pathlib.Path().rglob("*")))
"""

# No path leads out of the folder, and no call gets a descriptor that the sequence has not opened.
GRAMMAR = {
    "CALL": """
        put(SLOT, os.open(PATH, ACCESS | FLAG | FLAG)); put(SLOT, os.open(PATH, ACCESS | os.O_CREAT | FLAG))
        put(SLOT, os.open(PATH, os.O_RDWR | os.O_CREAT)); put(SLOT, os.open(PATH, os.O_DIRECTORY)); put(SLOT, -1)
        put(SLOT, os.dup(DESC)); min(fds) < 0 or os.dup2(DESC, DESC) < 0; pipe(SLOT, SLOT); os.get_inheritable(DESC)
        os.read(DESC, SIZE); os.write(DESC, DATA); os.write(DESC, DATA); os.writev(DESC, [DATA, DATA])
        vector(DESC, 2, 5); os.pread(DESC, SIZE, SIZE); os.pwrite(DESC, DATA, SIZE); os.ftruncate(DESC, SIZE)
        os.lseek(plain(DESC), SIZE, WHENCE); facts(os.fstat(DESC)); os.fsync(DESC); os.get_blocking(DESC)
        fcntl.fcntl(DESC, fcntl.F_GETFL) & 0o7777; fcntl.fcntl(DESC, fcntl.F_GETFD); os.isatty(DESC)
        os.posix_fallocate(DESC, SIZE, SIZE); os.mkdir('d', dir_fd=DESC); facts(os.stat('b', dir_fd=DESC))
        os.mkdir(PATH); os.makedirs(PATH, exist_ok=True); os.rmdir(PATH); os.unlink(PATH); os.link(PATH, PATH)
        os.rename(PATH, PATH); os.replace(PATH, PATH); facts(os.stat(PATH)); sorted(os.listdir(PATH))
        os.truncate(PATH, SIZE); os.access(PATH, os.F_OK); os.readlink(PATH); os.chmod(PATH, 0o700)
        keep(ONE, open(PATH, MODE, BUFFER)); keep(ONE, open('c', MODE, BUFFER)); FILE.read(SIZE); FILE.readline()
        FILE.write(DATA); FILE.write(DATA); FILE.flush(); FILE.truncate(SIZE); FILE.close()
        FILE.seek(SIZE, WHENCE); FILE.tell()
    """,
    "PATH": "'NAME'; 'NAME'; 'NAME'; 'NAME/NAME'; 'a/NAME'; 'a/b/NAME'; 'NAME/'; 'NAME/.'; 'a/../NAME'; 'a/b/..'; ''",
    "NAME": "a; b; c; d",
    "ACCESS": "os.O_RDONLY; os.O_WRONLY; os.O_RDWR",
    "FLAG": "0; 0; os.O_APPEND; os.O_TRUNC; os.O_EXCL; os.O_NONBLOCK",
    "MODE": "'rb'; 'wb'; 'ab'; 'xb'; 'rb+'; 'wb+'; 'ab+'",
    "BUFFER": "0; 4; 64",
    "DATA": r"b''; b'x'; b'line\n'; b'0123456789'",
    "SIZE": "-1; 0; 1; 3; 8; 30",
    "WHENCE": "0; 1; 2",
    "DESC": "fds[SLOT]",
    "SLOT": "0; 1; 2; 3",
    "FILE": "files[ONE]",
    "ONE": "0; 1",
}


def generate(symbol: str, draws: random.Random) -> str:
    choice = draws.choice(re.split(r"[;\n]\s+", GRAMMAR[symbol].strip()))
    return re.sub(rf"\b({'|'.join(GRAMMAR)})\b", lambda match: generate(match[0], draws), choice)


@pytest.mark.slow
def test_generated_calls_have_the_results_of_linux(shells, tmp_path, monkeypatch):
    server, differences = shells().server(0), []
    for seed in range(SEEDS):
        draws = random.Random(seed)
        calls = [generate("CALL", draws) for _ in range(150)]
        lines = f"os.mkdir('{seed}'); os.chdir('{seed}'); calls = {calls!r}\n{PLAYER}"
        monkeypatch.chdir(tmp_path)

        exec(IMPORTS + lines, real := {})
        simulated = server.run(f"os.chdir('/')\n{lines}")

        rows = zip([*calls, "the files"], real["result"], simulated, strict=True)
        differences += [f"seed {seed}: {call}: {one} != {other}" for call, one, other in rows if one != other][:1]
    assert not differences, "\n".join(differences)
