"""A stand-in for a Mac: an environment whose Python looks like a Mac's, and the limits of a shell in Terminal."""

from __future__ import annotations

import os
import shutil
import sys
import sysconfig
import venv
from dataclasses import dataclass
from pathlib import Path

from tests.harness.own_pytest import outside_of_pytest


@dataclass(frozen=True)
class Mac:
    """`programs` is the folder with the stand-in's `python`, `pytest` and `tester`."""

    programs: Path
    variables: dict[str, str]

    def command(self, program: str, *arguments: str | Path) -> list[str | Path]:
        """Returns the command that starts one of `programs` with a Mac's limit of 256 open files."""
        return ["sh", "-c", 'ulimit -S -n 256 && exec "$@"', "sh", self.programs / program, *arguments]


def make_mac(folder: Path) -> Mac:
    """Makes the stand-in in `folder`, with the packages of this environment. On a real Mac it imitates nothing."""
    venv.create(folder / "environment", symlinks=True)
    programs = folder / "environment" / "bin"
    [site] = folder.glob("environment/lib/python*/site-packages")
    # A .pth file also reaches the fork server, which starts without PYTHONPATH.
    lines = [sysconfig.get_path("purelib")]
    if sys.platform == "linux":
        shutil.copy(Path(__file__).with_name("imitation.py"), site / "mac_imitation.py")
        lines.append("import mac_imitation, sys; sys.platform == 'darwin' or mac_imitation.imitate()")
    (site / "mac.pth").write_text("\n".join(lines))
    for name, function in (("pytest", "pytest.console_main"), ("tester", "raftlab.main")):
        code = f"import sys, {function.partition('.')[0]}\nif __name__ == '__main__': sys.exit({function}())\n"
        (programs / name).write_text(f"#!/usr/bin/env python\n{code}")
        (programs / name).chmod(0o755)
    # A Mac's TMPDIR is long, lies behind a link, and ends in a slash.
    below = Path("folders", "zz", "x" * 30, "T")
    (folder / "private" / "var" / below).mkdir(parents=True)
    (folder / "var").symlink_to("private/var")
    path = os.pathsep.join([str(programs), os.environ["PATH"]])
    own = {"PATH": path, "TMPDIR": f"{folder / 'var' / below}/", "COLUMNS": "80"}
    return Mac(programs, outside_of_pytest("PYTHONPATH") | own)
