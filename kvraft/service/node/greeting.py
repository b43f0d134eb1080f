"""What two nodes tell each other about their data directories whenever one opens a stream to the other."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from kvraft.service.node.settings import STORE


class Greeting(NamedTuple):
    """The part of a node's seen.json that its peers check. It holds only what is durable.

    Attributes:
        directory: the id of the node's data directory, or None if its release has no such ids.
        is_waiting: whether the node may not vote yet.
        store: the id of the node's store, or "" if it knows none.
        founders: the directory of each initial member that the node knows, which may include the node itself. None if
            its release does not send them.
    """

    directory: str | None
    is_waiting: bool = False
    store: str = ""
    founders: dict[int, str] | None = None

    @classmethod
    def from_metadata(cls, metadata: Mapping[str, Any]) -> Greeting:
        founders = None
        if "founders" in metadata:
            pairs = re.findall(r"(\d{1,4})=([^,]+)", metadata["founders"])
            founders = {int(node): directory for node, directory in pairs}
        return cls(metadata.get("directory"), "waits" in metadata, metadata.get(STORE, ""), founders)

    def as_metadata(self) -> list[tuple[str, str]]:
        founders = ",".join(f"{node}={directory}" for node, directory in (self.founders or {}).items())
        metadata = [("directory", self.directory or ""), (STORE, self.store), ("founders", founders)]
        if self.is_waiting:
            metadata.append(("waits", "yes"))
        return metadata
