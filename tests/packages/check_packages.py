"""`make test-packages`: each package in packages.toml works on a host as under plain Python, or is refused by name.

Run as a script, this prints what must be installed.
"""

from __future__ import annotations

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

PACKAGES = tomllib.loads(Path(__file__).with_name("packages.toml").read_text(encoding="utf-8"))

REPORT = '\nwith open("result", "w", encoding="utf-8") as file:\n    file.write(repr(result))\n'
TEST = """
from pathlib import Path
from tester.clusters.own_cluster import Script

def test_node(own_cluster):
    cluster = own_cluster([Script("node.py")])
    cluster.sleep(30)
    assert "/result" in cluster.files(0), "the script has not ended"
    Path("result").write_bytes(cluster.files(0)["/result"])
"""


def run(folder: Path, files: dict[str, str], *arguments: str) -> subprocess.CompletedProcess[str]:
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    return subprocess.run([sys.executable, *arguments], cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("name", PACKAGES)
def test_a_package_works_alike_or_is_refused_by_name(name, tmp_path):
    program = PACKAGES[name]["program"] + REPORT
    plain = run(tmp_path / "plain", {"node.py": program}, "node.py")
    assert plain.returncode == 0, plain.stderr
    host = run(tmp_path / "host", {"node.py": program, "test_node.py": TEST}, "-m", "pytest", "-n0", "-v", "--seed=1")
    if refused := PACKAGES[name].get("refused"):
        assert any(refused in line and "is not simulated" in line for line in host.stdout.splitlines()), host.stdout
    else:
        assert host.returncode == 0, host.stdout
        assert (tmp_path / "host" / "result").read_bytes() == (tmp_path / "plain" / "result").read_bytes()


if __name__ == "__main__":
    print(*(it for name, package in PACKAGES.items() for it in package.get("install", name).split()), sep="\n")
