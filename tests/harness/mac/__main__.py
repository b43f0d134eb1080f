"""`python -m tests.harness.mac ARGUMENTS` runs `python ARGUMENTS` under the stand-in for a Mac."""

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.harness.mac.stand_in import make_mac

if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        mac = make_mac(Path(folder))
        sys.exit(subprocess.call(mac.command("python", *sys.argv[1:]), env=mac.variables))
