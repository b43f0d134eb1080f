"""Exports graded code and its skeleton for three plagiarism detectors: JPlag, Dolos and MOSS.

    FOLDER/2A/submissions/NAME/raft.raft.py    raft/raft.py; no subfolders, since MOSS treats each folder as a program
              skeleton/raft.raft.py
              dolos.zip                        info.csv, and each submission as one file, since Dolos compares files

The reference is never exported.
Sources: the README of https://github.com/jplag/JPlag, lib/src/lib/dataset.ts in https://github.com/dodona-edu/dolos,
and MOSS's submission script.
"""

from __future__ import annotations

import csv
import io
from collections.abc import Mapping, Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.private_folder import hide_from_others
from tester.base.shell_words import command_line, quoted
from tester.course.commands import on_os_error
from tester.instructor.similar.pairs import Comparison
from tester.instructor.spreadsheets.archives import zipped
from tester.instructor.spreadsheets.safe_text import cell


def export(comparisons: Sequence[Comparison], folder: Path) -> list[str]:
    """Writes each comparison into the private `folder`. Returns the shell commands that run the three detectors.

    Raises:
        UsageError: `folder` is not empty, or cannot be written.
    """
    commands = []
    with on_os_error(f"--export {folder} cannot be written"):
        if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
            raise UsageError(f"--export {folder} is not an empty folder; name a folder that is empty or does not exist")
        hide_from_others(folder.resolve())
        for comparison in (compared for compared in comparisons if compared.works):
            top = folder / "-".join(comparison.parts)
            given = _write(top / "skeleton", comparison.skeleton)
            for work in comparison.works:
                _write(top / "submissions" / work.name, work.files)
            (top / "dolos.zip").write_bytes(_for_dolos(comparison))
            jplag = ["java", "-jar", "jplag.jar", "-l", "python3", "-bc", top / "skeleton", top / "submissions"]
            moss = ["perl", "moss", "-l", "python", "-d", *(word for file in given for word in ("-b", str(file)))]
            commands += [
                command_line(map(str, jplag)),
                f"dolos run -f web -l python {quoted(top / 'dolos.zip')}",
                f"{command_line(moss)} {quoted(top / 'submissions')}/*/*.py",
            ]
    return commands


def _write(folder: Path, files: Mapping[str, bytes]) -> list[Path]:
    folder.mkdir(parents=True)
    flat = {folder / path.replace("/", "."): source for path, source in sorted(files.items())}
    for file, source in flat.items():
        file.write_bytes(source)
    return list(flat)


def _for_dolos(comparison: Comparison) -> bytes:
    """Returns the zip that Dolos reads. Its info.csv marks the skeleton as `ignored`, so Dolos discounts that code."""
    info = io.StringIO()
    lines = csv.writer(info, lineterminator="\n")
    lines.writerows([("filename", "full_name", "ignored"), ("skeleton.py", "skeleton", "true")])
    files = {"skeleton.py": _joined(comparison.skeleton)}
    for work in comparison.works:
        path = f"submissions/{work.name}.py"
        files[path] = _joined(work.files)
        lines.writerow((path, cell(work.students), "false"))
    return zipped({**files, "info.csv": info.getvalue().encode()})


def _joined(files: Mapping[str, bytes]) -> bytes:
    sources = {path: source.removeprefix(b"\xef\xbb\xbf") for path, source in sorted(files.items())}
    return b"".join(b"# %b\n%b\n" % (path.encode(), source) for path, source in sources.items())
