"""Sets up this folder's environment, .venv: `python3 install.py`, or on Windows `py install.py`.

It can be run again at any time, and leaves your work alone. It starts under Python 3.9, and looks for a newer one.
"""

import sys
from pathlib import Path

if __name__ == "__main__":
    folder = Path(__file__).resolve().parent
    sources = [*folder.glob(".harness/*.whl")]  # Python imports from a wheel as from a folder
    sys.path[:0] = map(str, sources or [folder])
    if not sources and not (folder / "raftlab").is_dir():
        print("this lab has no wheel in .harness/; restore that folder from your repository", file=sys.stderr)
        sys.exit(2)

    from raftlab.install import main

    main(folder)
