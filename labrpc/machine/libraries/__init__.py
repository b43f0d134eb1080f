"""Lets the hosts of a project import installed libraries.

This folder may import the rest of `labrpc.machine`, and the layers below that package.

These details of a host's environment are not in the manual:

- Each host has its own `sys.path`, which begins with the folder of its script.
- A package is first imported without its native extensions. httptools and greenlet count as not installed.
- The reloaders of Flask and uvicorn are off. A traceback shows only a library's innermost three frames.
- Calling a function that is not simulated fails the run, even if the exception is caught. Two kinds of call only raise
  `OSError`, so that the code can fall back: a call during an import, and a library's call to `subprocess`, `ctypes`,
  `resource` or `termios`. If that library then fails with an error of its own, the report adds the refusal.
- `ctypes.util.find_library` finds nothing. Limits from `resource.setrlimit` are stored, and not enforced.
- For a set that native code makes, `isinstance(x, set)` holds, but `type(x) is set` and `case set()` do not.
- The user is `root`, on Linux with one CPU. `os.uname().nodename` is the host's name.
- `os.getpid()` differs between hosts and starts. `os.kill` finds no other process.
- The default environment is `HOME=/`, `LANG=C.UTF-8`, `PATH=/usr/bin:/bin`, `USER=root` and `LOGNAME=root`. Variables
  that begin with `PYTHON`, `PYTEST_`, `RAFTLAB_`, `COVERAGE_` or `COV_CORE_` are passed only through a script's `env=`.
  Unlike a project, a solution of the graded parts gets the shell's variables.
"""
