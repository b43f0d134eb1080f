"""Installed libraries on the hosts of a project.

What a program finds there, besides what the manual says:

- Each host has its own `sys.path`, which begins with the folder of its script.
- A package is first imported without its native extensions. uvloop, httptools and greenlet count as not installed.
- The reloaders of Flask and uvicorn are off. A traceback shows only a library's innermost three frames.
- A refusal fails the run even if it is caught. It is only an `OSError` during an import, and where a library itself
  calls `subprocess`, `ctypes`, `resource` or `termios`, so that the code can fall back.
- `ctypes.util.find_library` finds nothing. Limits from `resource.setrlimit` are stored, and not enforced.
- For a set that native code makes, `isinstance(x, set)` holds, but `type(x) is set` and `case set()` do not.
- The user is `root`, on Linux with one CPU. `os.uname().nodename` is the host's name.
- `os.getpid()` differs between hosts and starts. `os.kill` finds no other process.
- The default variables are `HOME=/`, `LANG=C.UTF-8`, `PATH=/usr/bin:/bin`, `USER=root` and `LOGNAME=root`. Only a
  script's `env=` passes those that begin with `PYTHON`, `PYTEST_`, `RAFTLAB_`, `COVERAGE_` or `COV_CORE_`.
  Unlike a project, a solution of the graded parts gets the shell's variables.
"""
