"""Reads a member of an untrusted zip archive, with a limit on the memory that this takes.

Many versions of `zipfile` limit the output only for the usual compression method, deflate. With bzip2 or LZMA, they
unpack all the input that they have read, so that a few kilobytes can take gigabytes.
"""

from __future__ import annotations

import bz2
import copy
import lzma
import struct
import zipfile
import zlib
from typing import IO

__all__ = ["read_member"]

_PIECE = 1 << 16
_LZMA_HEADER = struct.Struct("<2xHBI")
"""The start of an LZMA member: version, length of the rest, three parameters in one byte, size of the dictionary."""


def read_member(archive: zipfile.ZipFile, info: zipfile.ZipInfo, size: int) -> bytes:
    """Returns the first `size` bytes of the member `info`, or the whole member if it is shorter.

    Raises:
        Exception: the member is damaged. `zipfile` and the decompressors raise many kinds of error.
    """
    if info.compress_type not in (zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA):
        with archive.open(info) as file:
            return file.read(size)
    size = min(size, info.file_size)
    # `zipfile` hands over the compressed bytes if it is told that they are not compressed and have no checksum.
    packed = copy.copy(info)
    packed.compress_type, packed.file_size = zipfile.ZIP_STORED, info.compress_size
    del packed.CRC
    content = bytearray()
    with archive.open(packed) as file:
        unpacker = bz2.BZ2Decompressor() if info.compress_type == zipfile.ZIP_BZIP2 else _lzma_unpacker(file, size)
        while len(content) < size and not unpacker.eof and (piece := file.read(_PIECE)):
            content += unpacker.decompress(piece, size - len(content))
    is_whole = len(content) < size or size == info.file_size
    if is_whole and zlib.crc32(content) != info.CRC:
        raise zipfile.BadZipFile(f"Bad CRC-32 for file {info.filename!r}")
    return bytes(content)


def _lzma_unpacker(file: IO[bytes], size: int) -> lzma.LZMADecompressor:
    """Reads the header of an LZMA member, and returns a decompressor for the first `size` bytes of its content."""
    length, parameters, dictionary = _LZMA_HEADER.unpack(file.read(_LZMA_HEADER.size))
    if length != 5:
        raise zipfile.BadZipFile(f"the LZMA properties have {length} bytes instead of 5")
    options = {"id": lzma.FILTER_LZMA1, "lc": parameters % 9, "lp": parameters // 9 % 5, "pb": parameters // 45}
    # The header may ask for 4 GiB, but the dictionary never holds more than has been unpacked.
    options["dict_size"] = min(dictionary, max(size, _PIECE))
    return lzma.LZMADecompressor(lzma.FORMAT_RAW, filters=[options])
