"""`sqlite3` on a host: databases in memory only."""

from __future__ import annotations

from typing import Any

from labrpc.errors import UsageError

__all__ = ["namespace"]


def namespace() -> dict[str, Any]:
    """The contents of a host's `sqlite3`."""
    import sqlite3  # few hosts need it

    def connect(database: Any, *args: Any, **options: Any) -> Any:
        if database != ":memory:":
            raise UsageError(
                f"a server cannot open the database {str(database)!r}; use ':memory:', "
                "and save connection.serialize() on the server's disk"
            )
        return sqlite3.connect(database, *args, **options)

    return {**vars(sqlite3), "connect": connect}
