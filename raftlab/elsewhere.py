"""The pytest plugin for folders outside a lab. It loads the lab only for tests that use it.

    a test asks for a fixture that only the lab has -+
    an option is given that only the lab has        -+--> tester.plugin, as in the lab itself
    -p raftlab                                      -+
    -m 2A where there is nothing to test            ----> an error that says how to make a lab
    anything else                                   ----> nothing: this is another project

The decision is made after pytest has loaded the first conftest files, which show what the project itself defines.
"""

from __future__ import annotations

import copy
import re
import sys
from collections.abc import Generator
from itertools import pairwise
from pathlib import Path
from types import ModuleType

import pytest

from raftlab.labs import INSTALLED, PATH_OPTIONS, lab_above, use_lab
from raftlab.leftovers import leftovers_in
from raftlab.plain_imports import import_lab_plainly
from raftlab.settings import HAS_OWN_SERVERS_ONLY, add_settings
from raftlab.skip_handed_in import SkipHandedIn
from raftlab.used_fixtures import UsedFixtures, files_of_tests, has_other_tests
from raftlab.variables import watch_variables

OPTIONS = frozenset(
    {
        "--allow-unsandboxed",
        "--check-determinism",
        "--clock",
        "--gil-switch-interval",
        "--ignore-risks",
        "--journal",
        "--keep-no-failures",
        "--no-recording",
        "--race",
        "--runs",
        "--schedule",
        "--seed",
        "--servers",
        "--shrink",
        "--shrink-budget",
        "--shrunk",
        "--solution",
        "--watch",
    }
)

_VARIABLES = frozenset(option.lstrip("-").replace("-", "_") for option in OPTIONS)
"""The name under which `config.option` holds each of `OPTIONS`."""

PART = re.compile(r"\b[0-9][A-Z]\b", re.IGNORECASE)
"""Matches the name of a part, such as 2A, in an expression for `-m`."""


def pytest_addhooks(pluginmanager: pytest.PytestPluginManager) -> None:
    """Warns of leftovers. pytest calls this before it captures output, and before it imports any conftest file."""
    SkipHandedIn.register(pluginmanager)
    for folder in leftovers_in(INSTALLED):
        warning = f"{folder} is left over from an earlier installation, and may hide your own {folder.name}; delete it"
        print(f"raftlab: {warning}", file=sys.stderr)


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(
    early_config: pytest.Config, parser: pytest.Parser, args: list[str]
) -> Generator[None]:
    """Loads the lab's plugin if this run needs it.

    Raises:
        UsageError: there is nothing to test, or it is not clear which lab is meant.
    """
    known = early_config.known_args_namespace
    tests = files_of_tests(early_config)
    _check_there_is_a_lab(early_config, tests)
    used = UsedFixtures()
    used.read(tests)
    if used.names:  # pytest does not know these options yet, and would load the conftest.py of a solution
        values = {value for option, value in pairwise(args) if option in PATH_OPTIONS}
        known.file_or_dir = [path for path in known.file_or_dir if path not in values]
        watch_variables()

    yield

    used.read(_files_of_other_plugins(early_config))
    if _needs_the_lab(early_config, parser, args, used):
        if not (known.help or known.version):
            _choose_lab(tests)
        early_config.stash[HAS_OWN_SERVERS_ONLY] = used.names - {"lab_run"} == {"own_cluster"}
        import_lab_plainly()
        early_config.pluginmanager.import_plugin("tester.plugin")
    elif not known.help:
        add_settings(parser)  # the project may have them for tests that do not run now


def _files_of_other_plugins(config: pytest.Config) -> list[Path]:
    """Returns the files of the loaded plugins and conftest modules, apart from those of pytest itself."""
    modules = [plugin for plugin in config.pluginmanager.get_plugins() if isinstance(plugin, ModuleType)]
    third_party = [module for module in modules if not module.__name__.startswith("_pytest.")]
    return [Path(file) for module in third_party if (file := getattr(module, "__file__", None))]


def _needs_the_lab(config: pytest.Config, parser: pytest.Parser, args: list[str], used: UsedFixtures) -> bool:
    values = copy.copy(config.option)  # parsing writes into them
    is_worker = vars(values).keys() >= _VARIABLES  # a pytest-xdist worker whose controller has loaded the lab
    _, unknown_args = parser.parse_known_and_unknown_args(args, values)
    if is_worker or "raftlab" in config.known_args_namespace.plugins:
        return True
    unknown_options = {word.partition("=")[0] for word in unknown_args}
    is_used = bool(used.names or unknown_options & OPTIONS)
    return is_used and _options_are_free(parser, config)


def _check_there_is_a_lab(config: pytest.Config, tests: list[Path]) -> None:
    known = config.known_args_namespace
    is_asked_for = PART.search(known.markexpr) and not (known.help or known.version)
    if not is_asked_for or tests or config.inipath is not None or has_other_tests(config):
        return
    here, installed = config.invocation_params.dir, INSTALLED
    if (installed / "tester" / "instructor").is_dir() or (installed / "tester" / "material").is_dir():
        raise pytest.UsageError(f"there is no lab in {here}; make one with: tester new DIR")
    raise pytest.UsageError(f"there is no lab in {here}; run pytest in yours: {installed}")


def _options_are_free(parser: pytest.Parser, config: pytest.Config) -> bool:
    """Whether none of the lab's options is already defined by the project or by another plugin."""
    values = copy.copy(config.option)
    if vars(values).keys() & _VARIABLES:
        return False
    given = [f"{option}=1" for option in sorted(OPTIONS)]
    try:
        return parser.parse_known_and_unknown_args(given, values)[1] == given
    except pytest.UsageError:  # somebody's option takes no value, or not this one
        return False


def _choose_lab(tests: list[Path]) -> None:
    """Selects the lab that contains `tests`, if there is one. Raises `UsageError` if they are in several labs."""
    labs = {lab: None for test in tests if (lab := lab_above(test.parent)) is not None}
    if len(labs) > 1:
        some = " and ".join(map(str, list(labs)[:2]))
        raise pytest.UsageError(f"the tests belong to different labs, {some}; run pytest in one of them")
    for lab in labs:
        use_lab(lab)
