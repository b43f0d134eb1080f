"""Extracts the texts of a file for a search. Archives are recognised by their content, and may be nested."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterator
from typing import IO, Any

from tester.base.stored_files import decoded

_MOST_BYTES = 256 << 20
_MOST_DEPTH = 10
_OPENER_BY_SIGNATURE: dict[bytes, Callable[..., Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ": lzma.open,
}
_TAR_SIGNATURE_AT = 257
_CANNOT_UNPACK = (
    OSError,
    EOFError,
    ValueError,
    RuntimeError,
    zipfile.BadZipFile,
    tarfile.TarError,
    zlib.error,
    lzma.LZMAError,
)
"""`zipfile` raises a `RuntimeError` for a member that is encrypted, or compressed by a method that it lacks."""


class FileTexts:
    """The texts in the file `path`.

    Attributes:
        text_by_name: the file's text, or those of its members under names such as `code.zip/raft/raft.py`.
        is_complete: False if some of the file is no text, such as a picture or a PDF file, or cannot be unpacked.
    """

    def __init__(self, path: str, content: bytes) -> None:
        self.text_by_name: dict[str, str] = {}
        self.is_complete = True
        self._bytes_left = _MOST_BYTES
        self._add(path, content, depth=0)

    def _add(self, name: str, content: bytes, depth: int) -> None:
        is_archive = False
        try:
            for member_name, member in _members(name, content):
                is_archive = True
                unpacked = member.read(self._bytes_left)
                self._bytes_left -= len(unpacked)
                if not self._bytes_left or depth == _MOST_DEPTH:
                    self.is_complete = False
                    return
                self._add(member_name, unpacked, depth + 1)
        except _CANNOT_UNPACK:
            self.is_complete = False
        if not is_archive:
            self._add_text(name, content)

    def _add_text(self, name: str, content: bytes) -> None:
        try:
            text = decoded(content)
        except UnicodeDecodeError:
            text = content.decode(errors="replace")
            self.is_complete = False
        if "\0" in text or text.startswith(("%PDF", "%!PS", "{\\rtf")):
            self.is_complete = False
        self.text_by_name[name] = self.text_by_name.get(name, "") + text  # an archive may have a name twice


def _members(name: str, content: bytes) -> Iterator[tuple[str, IO[bytes]]]:
    """Yields the name and the stream of each file in an archive, or nothing if `content` is no archive."""
    stream = io.BytesIO(content)
    if content.startswith(b"ustar", _TAR_SIGNATURE_AT):
        with tarfile.open(fileobj=stream) as tar:
            for entry in tar:
                if entry.isfile() and (member := tar.extractfile(entry)):
                    yield f"{name}/{entry.name}", member
        return
    for signature, opener in _OPENER_BY_SIGNATURE.items():
        if content.startswith(signature):
            yield name, opener(stream)
            return
    if zipfile.is_zipfile(stream):
        with zipfile.ZipFile(stream) as archive:
            for info in archive.infolist():
                yield f"{name}/{info.filename}", archive.open(info)
