"""Chooses the seed of each run of a grading.

    --seeds FILE             public: run k of every test uses the seed in line k
    --hidden-seed-file FILE  hidden: HMAC-SHA256(secret, student's name, test, run), 63 bits

Hidden seeds differ between students, and stay the same when a student hands in again. So a new submission is run under
the seeds that failed before, and cannot pass by drawing luckier ones. The replay command of a failing run reveals only
that run's seed.

The secret itself is never written, printed or sent to a worker. A worker receives the seed of one run. The grading
stores only a fingerprint of the secret, which is slow to compute.
"""

from __future__ import annotations

import hashlib
import hmac
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.stored_files import bytes_of, decoded, text_of
from tester.course.commands import on_os_error

_LARGEST = (1 << 63) - 1
_SHORTEST_SECRET = 16
_MOST_SEEDS = 100_000


class PublicSeeds:
    """A fixed list of seeds. Run k of every test of every submission uses `seeds[k]`.

    Raises:
        UsageError: there are no seeds, or one is invalid or repeated.
    """

    def __init__(self, seeds: Sequence[int]) -> None:
        if not seeds:
            raise UsageError("there are no seeds; at least one is needed")
        for seed in seeds:
            if not 0 <= seed <= _LARGEST:
                raise UsageError(f"seed {seed} is not in 0..{_LARGEST}")
        twice = [seed for seed, times in Counter(seeds).items() if times > 1]
        if twice:
            raise UsageError(f"seed {twice[0]} occurs twice, so the same run would count twice; remove the duplicate")
        self.seeds, self.most = tuple(seeds), len(seeds)
        self.fingerprint = "public " + " ".join(map(str, seeds))

    def seed(self, student: str, test: str, run: int) -> int:
        """Returns the seed of run number `run`, counted from 0. It is the same for all students and tests."""
        return self.seeds[run]


class HiddenSeeds:
    """Seeds that cannot be predicted without `secret`.

    Raises:
        UsageError: the secret is so short that it could be guessed from one of its seeds.
    """

    most: int | None = None

    def __init__(self, secret: bytes) -> None:
        if len(secret) < _SHORTEST_SECRET:
            raise UsageError(
                f"the secret has {len(secret)} characters, but needs {_SHORTEST_SECRET} or more: a short secret could "
                "be guessed from the seed of a run; make a longer one with: (umask 077; python3 -c 'import os; "
                "print(os.urandom(32).hex())' > NEW_FILE)"
            )
        self._secret = secret

    @property
    def fingerprint(self) -> str:
        slow = hashlib.scrypt(self._secret, salt=b"raftlab hidden seed", n=1 << 14, r=8, p=1, dklen=16)
        return f"hidden {slow.hex()}"

    def seed(self, student: str, test: str, run: int) -> int:
        message = f"{student}\0{test}\0{run}".encode()
        return int.from_bytes(hmac.digest(self._secret, message, "sha256")[:8], "big") >> 1


Seeds = PublicSeeds | HiddenSeeds
"""A source of seeds.

`fingerprint` identifies the source: a grading can only be continued under the same fingerprint. `most` is the number of
runs that the source has seeds for, or None if there is no limit.
"""


def read_seeds(path: Path) -> PublicSeeds:
    """Reads a file with one seed on each line, decimal or 0x…; empty lines and # comments are ignored.

    Raises:
        UsageError: the file cannot be read, or a line is not a valid seed.
    """
    seeds = []
    text = text_of(path, _read(path, "--seeds"))
    for number, line in enumerate(text.splitlines(), 1):
        seed = line.partition("#")[0].strip()
        if not seed:
            continue
        try:
            seeds.append(int(seed, 0))
        except ValueError:
            raise UsageError(
                f"{path}, line {number}: {seed[:40]} is not a number; write one seed on each line"
            ) from None
        if len(seeds) > _MOST_SEEDS:
            raise UsageError(f"{path} has more than {_MOST_SEEDS} seeds, which is the limit; remove some")
    try:
        return PublicSeeds(seeds)
    except UsageError as error:
        raise UsageError(f"{path}: {error}") from None


def read_secret(path: Path) -> HiddenSeeds:
    """Reads a secret from a file, strips surrounding white space, and returns the seeds derived from it.

    The same text gives the same seeds in any encoding that an editor saves it in. A secret may also be binary data.

    Raises:
        UsageError: the file cannot be read, or the secret is too short.
    """
    data = _read(path, "--hidden-seed-file")
    try:
        text = decoded(data)
    except UnicodeDecodeError:
        text = "\0"
    return HiddenSeeds(text.strip().encode() if text.strip().isprintable() else data.strip())


def _read(path: Path, option: str) -> bytes:
    with on_os_error(f"{option} {path} cannot be read"):
        return bytes_of(path, most_mib=4)
