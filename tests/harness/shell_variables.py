"""Gives the tests the same environment variables in every shell.

Variables such as NO_COLOR, COLUMNS, GITHUB_OUTPUT or KVRAFT_NODES change what the commands under test do. So all are
removed but those that say where programs, files and packages are. A test that needs another one sets it.
"""

import os
from collections.abc import Mapping
from fnmatch import fnmatchcase
from pathlib import Path

from tester.plugin.options import SEED_VARIABLE
from tester.report.omissions import STRICT

_OF_THE_MACHINE = [
    "PATH", "HOME", "USER", "LOGNAME", "TMPDIR", "XDG_CACHE_HOME", "LD_LIBRARY_PATH", "DYLD_*", "OPENBLAS_*", "PYENV_*",
    "PIP_*", "UV_*", "CONDA_*", "MAMBA_*", "SSL_CERT_*", "*_CA_BUNDLE", "*_CA_CERTS", "*_proxy", "*_PROXY",
]  # fmt: skip
_OF_THE_TESTS = [
    "PYTEST_XDIST_*",
    "PYTEST_VERSION",
    "COVERAGE_PROCESS_CONFIG",
    "RAFTLAB_REWRITE_GOLDEN",
    "RAFTLAB_*_SEEDS",
    "SAFE_CHANGES_DELAYS",
    "SAFE_CHANGES_SEED",
    "SEMESTERS",
    "SEMESTERS_SEED",
    "TERMS",
    "TERMS_SEED",
]
_IS_DONE = "TESTS_HAVE_OWN_VARIABLES"
"""Keeps a pytest that a test starts from removing what the test has set."""


def for_tests(shell: Mapping[str, str]) -> dict[str, str]:
    """Returns the variables that tests get in a shell with these."""
    patterns = (*_OF_THE_MACHINE, *_OF_THE_TESTS)
    kept = {name: value for name, value in shell.items() if any(fnmatchcase(name, pattern) for pattern in patterns)}
    if any(name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name in kept):
        kept["no_proxy"] = f"localhost,127.0.0.1,{shell.get('no_proxy') or shell.get('NO_PROXY', '')}".rstrip(",")
    return {
        # `pytester` gives each test a new home folder. With the cache in there, each would compile the reference again.
        "XDG_CACHE_HOME": str(Path.home() / ".cache"),
        **kept,
        "LANG": "C.UTF-8",
        "TERM": "xterm",
        SEED_VARIABLE: "1",  # no pytest that a test starts draws a seed by chance
        STRICT: "1",  # an error in an explanation fails the test
        # A worker that has run the service's tests forks later, for a terminal or to read a submission. By default gRPC
        # starts threads in the child, which abort it when it closes their files.
        "GRPC_ENABLE_FORK_SUPPORT": "0",
        _IS_DONE: "1",
    }


def replace() -> None:
    """Replaces the variables of this process, and so of all that it starts."""
    if _IS_DONE not in os.environ:
        variables = for_tests(os.environ)
        os.environ.clear()
        os.environ.update(variables)
