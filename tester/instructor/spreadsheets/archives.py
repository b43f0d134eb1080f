"""Packs files into an archive in memory. The same files give the same bytes."""

from __future__ import annotations

import bz2
import functools
import gzip
import io
import lzma
import tarfile
import zipfile
from collections.abc import Callable, Mapping

_FIXED_DATE = (2000, 1, 1, 0, 0, 0)
_TARS: dict[tuple[str, ...], Callable[[bytes], bytes]] = {
    (".tar",): bytes,
    (".gz", ".tgz"): functools.partial(gzip.compress, mtime=0),
    (".xz", ".txz"): lzma.compress,
    (".bz2", ".tbz2", ".tbz"): bz2.compress,
}


def zipped(files: Mapping[str, bytes]) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for path, content in sorted(files.items()):
            info = zipfile.ZipInfo(path, _FIXED_DATE)
            info.external_attr = 0o100644 << 16
            archive.writestr(info, content, zipfile.ZIP_DEFLATED)
    return out.getvalue()


def packed(files: Mapping[str, bytes], name: str) -> bytes:
    """Returns a tar archive of `files` if `name` has a tar extension, such as `.tgz`, and a zip archive otherwise."""
    compress = next((codec for endings, codec in _TARS.items() if name.lower().endswith(endings)), None)
    if compress is None:
        return zipped(files)
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for path, content in sorted(files.items()):
            info = tarfile.TarInfo(path)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return compress(out.getvalue())
