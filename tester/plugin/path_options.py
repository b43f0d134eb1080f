"""Makes the lab's path options work in every form: `--solution DIR`, `--solution=DIR` and `--solution=~/DIR`.

pytest looks for its configuration file before it loads plugins. At that point it does not know that `--solution` takes
a value. So it treats DIR as a folder of tests, and looks for the file there. If pytest may have missed the right file
for this reason, the command is restarted with `--solution=DIR`.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterable

import pytest

_NAMES = ("--solution", "--journal", "--shrunk")
_CONFIG = ("-c", "--config-file")


def find_settings_again(config: pytest.Config) -> None:
    """Restarts pytest if it may have mistaken the value of a path option for a test folder. A restart never returns.

    Raises:
        UsageError: no test path was given, and pytest cannot be restarted because another program has called it.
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
        raise pytest.UsageError(
            f"pytest would mistake the option's value for a folder of tests; write {changed}, with = instead of a space"
        )


def expand_home(config: pytest.Config) -> None:
    """Expands `~` in the path options, because a shell does not expand it after `=`."""
    for name in _NAMES:
        attribute = name.removeprefix("--")
        path = getattr(config.option, attribute)
        if path is not None:
            setattr(config.option, attribute, os.path.expanduser(path))


def _joined(arguments: Iterable[str]) -> list[str]:
    """Rewrites each `--solution DIR` in `arguments` as `--solution=DIR`, and likewise for the other path options."""
    joined: list[str] = []
    for argument in arguments:
        if joined and joined[-1] in _NAMES:
            joined[-1] += f"={argument}"
        else:
            joined.append(argument)
    return joined
