"""`python -m kvraft`: the `kvraft` command."""

from kvraft.service.cli import main

if __name__ == "__main__":
    main()
