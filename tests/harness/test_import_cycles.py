"""The project's import contracts refuse every kind of cycle."""

import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import tomli_w

from tests.harness.conftest import ROOT


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "cycle"),
    [
        pytest.param("", "", id="none"),
        pytest.param("import p.a", "p.a -> p.b -> p.a", id="plain"),
        pytest.param("if TYPE_CHECKING:\n    import p.a", "p.a -> p.b -> p.a", id="for types"),
        pytest.param("def f():\n    from . import a", "p.a -> p.b -> p.a", id="in a function"),
        pytest.param("from p import name", "p -> p.a -> p.b -> p", id="through the package"),
    ],
)
def test_a_cycle_is_refused_and_named(tmp_path, last, cycle):
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]
    settings["root_packages"] = ["p"]
    settings["contracts"] = [each for each in settings["contracts"] if each["type"] == "no_cycles"]
    (tmp_path / "pyproject.toml").write_text(tomli_w.dumps({"tool": {"importlinter": settings}}))
    (tmp_path / "p").mkdir()
    for name, code in {"__init__": "import p.a", "a": "import p.b", "b": last}.items():
        (tmp_path / "p" / f"{name}.py").write_text(code)

    command = [Path(sys.executable).with_name("lint-imports"), "--no-cache"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    assert done.returncode == bool(cycle), done.stdout + done.stderr
    assert (cycle or "1 kept") in done.stdout
