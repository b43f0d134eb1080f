"""Starts the `kvraft` command, or says which packages it lacks. Importing `kvraft.service` already needs them."""

import sys

from labrpc.base.lab_version import version_line


def main() -> None:
    """Runs `kvraft`. Exit codes: 0 done; 1 the service failed or refused; 2 misuse; 3 not done (see `put --help`)."""
    if sys.argv[1:] == ["--version"]:
        print(version_line())
        return
    try:
        from kvraft.service.cli import prepare

        app = prepare()
    except ImportError as error:
        print(f"kvraft: {error}; the service needs more packages: pip install 'raftlab[service]'", file=sys.stderr)
        raise SystemExit(2) from None
    app()


if __name__ == "__main__":
    main()
