"""The backup file format: JSON Lines, ending with a count and a checksum that reveal truncation or changes.

{"format": "kvraft backup", "version": 1}
["colour", "blue", 3]                            key, value, version
{"keys": 1, "sha256": "…"}                       the hash covers the key lines, without their line ends
"""

from __future__ import annotations

import codecs
import contextlib
import hashlib
import os
import tempfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import IO, Annotated, Any

import msgspec

from labrpc.errors import UsageError
from labrpc.storage.files import RealFiles, fsync

Key = tuple[str, str, int]
Add = Callable[[Iterable[Key]], None]

_HEAD = {"format": "kvraft backup", "version": 1}
_decode = msgspec.json.Decoder(tuple[str, str, Annotated[int, msgspec.Meta(ge=1)]] | dict[str, Any]).decode


@contextlib.contextmanager
def writing_backup(path: Path) -> Iterator[Add]:
    """Yields a function that adds keys to a new backup. If the block succeeds, the backup durably replaces `path`.

    Raises:
        UsageError: `path` exists but is not a backup; the backup at `path` holds a write that the new one lacks; or the
            folder is missing.
        OSError: the file could not be written.
    """
    if not path.parent.is_dir():
        raise UsageError(f"there is no directory {path.parent}; create it, or name another file")
    if path.exists() and not (path.is_file() and _may_be_replaced(path)):
        raise UsageError(f"{path} exists and is no backup that this program reads; name another file")
    path = path.resolve()
    digest, count = hashlib.sha256(), 0

    def add(keys: Iterable[Key]) -> None:
        nonlocal count
        for line in map(msgspec.json.encode, keys):
            digest.update(line)
            file.write(line + b"\n")
            count += 1

    handle, temporary = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.")
    try:
        with open(handle, "wb") as file:
            file.write(msgspec.json.encode(_HEAD) + b"\n")
            yield add
            file.write(msgspec.json.encode({"keys": count, "sha256": digest.hexdigest()}) + b"\n")
            file.flush()
            fsync(handle)
        _check_replacement(Path(temporary), path)
        os.replace(temporary, path)
    finally:
        Path(temporary).unlink(missing_ok=True)
    with contextlib.closing(RealFiles(path.parent)) as folder:
        folder.fsync_directory()


def read_backup(path: Path) -> Iterator[Key]:
    """Yields the keys of a backup.

    Raises:
        UsageError: the file is not a backup, or is damaged. Damage may be detected only after the last key is yielded.
    """
    if not path.is_file():
        raise UsageError(f"{path} is not a file; name one that kvraft backup has written")
    digest, count, last = hashlib.sha256(), 0, None
    with open(path, "rb") as file:
        if (version := _version_of(file)) is None:
            raise UsageError(f"{path} is no backup; name a file as kvraft backup has written it, not compressed")
        if version != _HEAD["version"]:
            raise UsageError(f"{path} is a backup of version {version}; this program reads version 1")
        for number, line in enumerate(map(bytes.strip, file), 2):
            try:
                found = _decode(line) if line else last
            except (msgspec.DecodeError, UnicodeDecodeError) as error:
                raise UsageError(f"{path} is damaged in line {number} ({error}); use another copy") from None
            except RecursionError:
                raise UsageError(f"{path} is damaged in line {number} (nested too deeply); use another copy") from None
            if isinstance(found, tuple):
                digest.update(line)
                count += 1
                yield found
            else:
                last = found
    if last != {"keys": count, "sha256": digest.hexdigest()}:
        raise UsageError(f"{path} {'is truncated' if last is None else 'has been changed'}; use another copy")


def _check_replacement(new: Path, old: Path) -> None:
    """Raises UsageError unless the backup `new` is intact and includes every write of the backup `old`.

    A store never deletes a key or lowers a version, so a later backup of the same store passes.
    """
    found = {key: (version, hash(value)) for key, value, version in read_backup(new)}
    lost = []
    try:
        for key, value, version in read_backup(old):
            if found.get(key, (0, 0))[0] <= version and found.get(key) != (version, hash(value)):
                lost.append(key)
    except UsageError:  # the old backup is missing or damaged, so nothing is lost
        return
    if lost:
        raise UsageError(
            f"{old} is kept: it holds writes that the new backup lacks (keys: {len(lost):,}, such as "
            f"{lost[0][:80]!r}), so it is newer or from another store; name another file, or delete it"
        )


def _may_be_replaced(path: Path) -> bool:
    with open(path, "rb") as file:
        return _version_of(file) == _HEAD["version"] or not file.tell()


def _version_of(file: IO[bytes]) -> Any:
    """Reads the first line of a backup and returns its format version, or None if the file is not a backup."""
    try:
        head = msgspec.json.decode(file.readline(1000).removeprefix(codecs.BOM_UTF8), type=dict)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return None
    return head.get("version") if head.get("format") == _HEAD["format"] else None
