"""Builds the bubblewrap command that starts the fork server, the process that forks all sandboxed children.

    bwrap ... --ro-bind STDLIB STDLIB --tmpfs STDLIB/site-packages --ro-bind .../greenlet /lab/greenlet ... python -I

The fork server sees only Python, labrpc and labrpc's dependencies, all read-only. It cannot see other installed
packages (raft, kvraft, tester), home folders, submissions or results.

The command works with the system's Python, with a virtual environment whose Python lies in a home folder, and in a
container.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import sys
import sysconfig
import threading
from pathlib import Path

LAB = "/lab"
"""The folder where labrpc and its dependencies are mounted inside the sandbox."""

_NEEDED = ("greenlet", "msgspec")
_ID = "1000"
_INSTALLED = ("site-packages", "dist-packages")


def unavailable() -> str:
    """Returns why bubblewrap is unavailable, or "" if it is installed. An installed bubblewrap may still fail."""
    if sys.platform != "linux":
        return f"bubblewrap needs Linux, and this is {sys.platform}"
    if shutil.which("bwrap") is None:
        return "bubblewrap is not installed: apt-get install bubblewrap"
    return ""


def environment() -> dict[str, str]:
    return {"LANG": "C.UTF-8", "PATH": "", "HOME": "/tmp", "TMPDIR": "/tmp"}


def command(code: str) -> list[str]:
    """Returns the command that runs the Python source `code` under bubblewrap, in new namespaces and unprivileged.

    Run the command with the variables of `environment()`. Inherited file descriptors stay open. To import labrpc,
    `code` must first add `LAB` to `sys.path`.
    """
    python = os.path.realpath(getattr(sys, "_base_executable", sys.executable))
    bwrap = [shutil.which("bwrap") or "bwrap", "--unshare-all", "--uid", _ID, "--gid", _ID, "--hostname", "lab"]
    bwrap += ["--cap-drop", "ALL", "--as-pid-1", "--new-session"]
    if threading.current_thread() is threading.main_thread():
        bwrap.append("--die-with-parent")  # it dies with the thread that starts it
    shown = [Path(python), *_interpreter(Path(python)), *_libraries()]
    for path in dict.fromkeys(shown):
        bwrap += ["--ro-bind", str(path), str(path)]
    for path in _linked_folders():
        bwrap += ["--symlink", os.readlink(path), str(path)]
    for folder in stdlib():
        for name in _INSTALLED:
            if (folder / name).is_dir():
                bwrap += ["--tmpfs", str(folder / name), "--remount-ro", str(folder / name)]
    for name, path in packages().items():
        bwrap += ["--ro-bind", str(path), f"{LAB}/{name}"]
    for device in ("null", "urandom"):
        bwrap += ["--dev-bind", f"/dev/{device}", f"/dev/{device}"]
    bwrap += ["--proc", "/proc", "--dir", "/tmp", "--remount-ro", "/", "--chdir", "/"]
    return [*bwrap, "--", python, "-I", "-B", "-c", code]


def stdlib() -> list[Path]:
    real = {"installed_base": sys.base_prefix, "platbase": sys.base_exec_prefix}  # not a virtual environment's
    paths = (sysconfig.get_path(name, vars=real) for name in ("stdlib", "platstdlib"))
    return list(dict.fromkeys(Path(os.path.realpath(path)) for path in paths))


def _interpreter(python: Path) -> list[Path]:
    """Returns the paths that Python needs besides its executable: the standard library and its shared libraries."""
    folders = stdlib()
    beside = {folder.parent for folder in folders} | {python.parent.parent / "lib"}
    libraries = [path for folder in sorted(beside) for path in sorted(folder.glob("*.so*")) if path.is_file()]
    return [*folders, *libraries]


def _libraries() -> list[Path]:
    """Returns the paths of the system's shared libraries.

    The folder /usr/lib as a whole is not among them, because it also holds Python packages.
    """
    multiarch = sysconfig.get_config_var("MULTIARCH") or ""
    folders = [Path("/usr/lib") / multiarch] if multiarch and (Path("/usr/lib") / multiarch).is_dir() else []
    folders += [Path("/lib") / multiarch] if folders and not Path("/lib").is_symlink() else []
    folders += [path for path in (Path("/usr/lib64"), Path("/lib64")) if path.is_dir() and not path.is_symlink()]
    return [*folders, *(path for path in (Path("/etc/ld.so.cache"),) if path.is_file())]


def _linked_folders() -> list[Path]:
    return [path for path in (Path("/lib"), Path("/lib64")) if path.is_symlink()]


def packages() -> dict[str, Path]:
    """Maps the names of labrpc and its dependencies to their folders. Includes folders such as `greenlet.libs`."""
    found = {"labrpc": Path(__file__).parents[1]}
    for name in _NEEDED:
        spec = importlib.util.find_spec(name)
        if spec is not None and spec.submodule_search_locations:
            found[name] = Path(next(iter(spec.submodule_search_locations)))
            bundled = found[name].with_name(f"{name}.libs")
            if bundled.is_dir():
                found[bundled.name] = bundled
    return found
