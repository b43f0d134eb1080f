"""Makes the lab's path options work in every form: `--solution DIR`, `--solution=DIR` and `--solution=~/DIR`.

pytest looks for its settings before it loads plugins. So it does not know yet that `--solution` takes a value, treats
DIR as a folder of tests, and looks for the settings there. If that may have made a difference, the command is started
again with DIR joined to its option.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterable

import pytest

__all__ = ["expand_home", "find_settings_again"]

_NAMES = ("--solution", "--journal", "--shrunk")
_CONFIG = ("-c", "--config-file")


def find_settings_again(config: pytest.Config) -> None:
    """Restarts the command if pytest may have taken a path option for a test folder. In that case it never returns.

    Raises:
        UsageError: another program has called pytest, so a restart is impossible, and no test path was given.
    """
    given = [str(argument) for argument in config.invocation_params.args]
    wanted = _joined(given)
    here = config.invocation_params.dir
    has_own_settings = config.inipath is not None and config.rootpath in (here, *here.parents)
    if wanted == given or has_own_settings or any(argument.startswith(_CONFIG) for argument in given):
        return
    if config.pluginmanager.has_plugin("capturemanager"):  # too late to restart; `raftlab.elsewhere` handled the paths
        return
    if sys.argv[1:] == given == sys.orig_argv[-len(given) :]:
        sys.stdout.flush()
        command = [*sys.orig_argv[: -len(given)], *wanted]
        if sys.platform == "win32":  # there, execv does not wait for the new process
            os._exit(subprocess.call([sys.executable, *command[1:]]))
        os.execv(sys.executable, command)
    if not any((here / argument.partition("::")[0]).exists() for argument in wanted):
        changed = next(argument for argument in wanted if argument not in given)
        raise pytest.UsageError(f"pytest mistakes a path after a space for a folder of tests; write {changed}")


def expand_home(config: pytest.Config) -> None:
    """Expands `~` in the path options, because a shell does not expand it after `=`."""
    for name in _NAMES:
        attribute = name.removeprefix("--")
        path = getattr(config.option, attribute)
        if path is not None:
            setattr(config.option, attribute, os.path.expanduser(path))


def _joined(arguments: Iterable[str]) -> list[str]:
    """Returns `arguments` with each path joined to its option by `=`."""
    joined: list[str] = []
    for argument in arguments:
        if joined and joined[-1] in _NAMES:
            joined[-1] += f"={argument}"
        else:
            joined.append(argument)
    return joined
