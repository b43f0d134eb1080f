#!/usr/bin/env bash
# Gradescope runs this once, as root, when it builds the image that every submission is graded in.
set -euo pipefail

SOURCE="$(cd "${AUTOGRADER_ROOT:-/autograder}" && pwd)/source"
export DEBIAN_FRONTEND=noninteractive

is_at_least() { python3 -I -c "import sys; sys.exit(sys.version_info < (3, $1))"; }
pip_install() { "$1/bin/python" -I -m pip install --disable-pip-version-check --no-input --no-cache-dir "${@:2}"; }

apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    bubblewrap ca-certificates python3 python3-venv tzdata

# The course's version of Python. If the course has none, every version from 3.15 on will do.
WANTED="$(sed -n 's/^python = "\(3\.[0-9]*\)"$/\1/p' "$SOURCE/course.toml")"

if is_at_least 15 && [[ $(python3 --version) == "Python $WANTED"* ]]; then
    PYTHON=python3
elif is_at_least 10; then
    # Ubuntu has few versions, so conda-forge's is installed with conda's library rattler. It gets a folder of its own:
    # Gradescope's own programs need python3 to stay as it is.
    WANTED="${WANTED:-3.15}"
    echo "the image has $(python3 --version): installing Python $WANTED from conda-forge in $SOURCE/python"
    WORK="$(mktemp -d)"
    trap 'rm -rf "$WORK"' EXIT
    python3 -I -m venv "$WORK"
    pip_install "$WORK" --only-binary :all: py-rattler==0.30.0
    RATTLER_CACHE_DIR="$WORK/cache" "$WORK/bin/python" -I - "$SOURCE/python" "$WANTED" <<'PYTHON'
import asyncio, os, sys
from rattler import VirtualPackage, install, solve

async def main():
    # cp315 is the usual build; cp315t has no global interpreter lock.
    wanted = [f"python {sys.argv[2]}.*", f"python_abi * *_cp{sys.argv[2].replace('.', '')}"]
    packages = await solve(["conda-forge"], wanted, virtual_packages=VirtualPackage.detect())
    await install(packages, sys.argv[1], show_progress=False)

asyncio.run(main())
# A thread of rattler may still need the interpreter, and would crash the process if Python shut down as usual.
os._exit(0)
PYTHON
    PYTHON="$SOURCE/python/bin/python3"
else
    echo "$(python3 --version) is too old: choose Ubuntu 22.04 or newer in the autograder's settings" >&2
    exit 1
fi

"$PYTHON" -I -m venv --clear "$SOURCE/venv"
pip_install "$SOURCE/venv" -c "$SOURCE/raftlab/constraints.txt" -r "$SOURCE/requirements.txt"
PYTHONPATH="$SOURCE/raftlab" "$SOURCE/venv/bin/python" -P -m tester --help >/dev/null

chmod 600 "$SOURCE/secret"
chmod 755 "$SOURCE/run_autograder"
echo "the autograder is ready, with $("$SOURCE/venv/bin/python" --version)"
