"""A child that sees no files still gets the code of the modules of which a host executes its own copy."""

import subprocess
import sys

import pytest

PROGRAM = """
import importlib.util, socket, sys
from labrpc.sandbox import modules_in_memory

modules_in_memory.install()
sys.addaudithook(lambda event, args: event == "open" and sys.exit(f"it opens {args[0]}"))
for name in ("socket", "shelve"):
    print(importlib.util.find_spec(name).loader.get_code(name).co_name)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")
def test_no_file_is_opened_whether_or_not_the_module_was_imported_before():
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True)
    assert (done.stdout.split(), done.stderr) == (["<module>"] * 2, "")
