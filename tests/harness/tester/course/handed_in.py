"""Makes a submission as a folder or an archive, and reads it as a grading does."""

from __future__ import annotations

import io
import tarfile
import zipfile
from pathlib import Path

from tester.course.submission.submission import Refusal, Submission
from tester.instructor.roster.downloads.read_download import take_all

GOOD = {"raft/__init__.py": b"x = 1\n", "raft/log/entry.py": b"y = 2\n", "kvraft/__init__.py": b"z = 3\n"}


def one(path: Path | str) -> Submission | Refusal:
    (taken,) = take_all([str(path)])
    return taken.result


def reason(path: Path | str) -> str:
    result = one(path)
    assert isinstance(result, Refusal), result
    assert result.reason.isprintable()
    return result.reason


def submission(path: Path | str) -> Submission:
    result = one(path)
    assert isinstance(result, Submission), result
    return result


def make_zip(path: Path, files: dict[str, bytes] | list[tuple[str | zipfile.ZipInfo, bytes]]) -> Path:
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items() if isinstance(files, dict) else files:
            archive.writestr(name, content)
    return path


def make_tar(path: Path, files: list[tuple[str | tarfile.TarInfo, bytes]] | dict[str, bytes], mode: str = "w") -> Path:
    with tarfile.open(path, mode) as archive:  # type: ignore[call-overload]
        for name, content in files.items() if isinstance(files, dict) else files:
            info = tarfile.TarInfo(name) if isinstance(name, str) else name
            if info.isreg():
                info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return path


def make_folder(path: Path, files: dict[str, bytes]) -> Path:
    for name, content in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(content)
    return path
