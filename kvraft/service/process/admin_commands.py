"""The commands `kvraft init`, `member`, `backup` and `restore`."""

from __future__ import annotations

import asyncio
import contextlib
import json
import shlex
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated

import typer

from kvraft.service.client import Client, Member, Unavailable
from kvraft.service.client.backup_file import writing_backup
from kvraft.service.node.settings import parse_peers
from kvraft.service.node.stopped_node import read_stopped_node
from kvraft.service.process.exits import one_line_errors
from kvraft.service.process.new_store import found_on_request
from kvraft.service.process.options import Access, AsJson, Nodes, Timeout, with_access
from labrpc.base.output_paths import (
    DASH_HELP,
    STDOUT,
    check_no_terminal,
    check_one_stdout,
    name_of,
    output_path,
    write_output,
)
from labrpc.errors import UsageError

Address = Annotated[str, typer.Argument(help="The address of the new node, as host:port.", show_default=False)]
Id = Annotated[int, typer.Argument(min=0, help="The node's ID, as shown by kvraft member list.", show_default=False)]
File = Annotated[Path, typer.Argument(help="The backup file to restore.", show_default=False)]


def register(app: typer.Typer) -> None:
    member = typer.Typer(help="List, add, remove or replace the nodes of a running cluster.", no_args_is_help=True)
    member.command("list")(list_members)
    for change in (add, remove, replace):
        member.command()(change)
    app.add_typer(member, name="member")
    for command in (init, backup, restore):
        app.command()(command)


@with_access
def init(
    access: Access,
    nodes: Nodes,
    store: Annotated[
        str,
        typer.Argument(
            help="The ID of the new store, as shown in the node's log and by kvraft status.", show_default=False
        ),
    ] = "",
    timeout: Timeout = 10.0,
) -> None:
    """Found the store of a new cluster that has only one node.

    Such a node cannot tell its first start from a missing volume, so it serves
    no clients until you have run this command. Start the node first. It then
    logs the command with its ID, for example:

      kvraft init 5f0c2a9be1d04c77

    The ID fits only the data directory that the node has now. Repeating the
    command therefore changes nothing, and never founds a second store.

    The exit code is 0 if the store exists afterwards.
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        is_new = found_on_request(client, parse_peers(nodes), store, timeout)
    print(f"store {store} is founded" if is_new else f"store {store} exists already; nothing was changed")


@with_access
def list_members(access: Access, nodes: Nodes, timeout: Timeout = 10.0, as_json: AsJson = False) -> None:
    """List the members of the cluster.

    The list comes from the leader. If the cluster has no leader, use kvraft
    status instead.
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        _show(client.change_members(), as_json)


@with_access
def add(access: Access, address: Address, nodes: Nodes, timeout: Timeout = 10.0, as_json: AsJson = False) -> None:
    """Add a node to the cluster.

    The command prints how to start the new node. The node begins to vote once it
    is running and has caught up with the leader's log.
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        _add(client, None, address, as_json)


@with_access
def remove(access: Access, id: Id, nodes: Nodes, timeout: Timeout = 10.0, as_json: AsJson = False) -> None:
    """Remove a node from the cluster permanently.

    If the node is still running, it exits. If it is the leader, it first
    transfers leadership to another node.
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        _show(client.change_members(remove=id), as_json)


@with_access
def replace(
    access: Access, id: Id, address: Address, nodes: Nodes, timeout: Timeout = 10.0, as_json: AsJson = False
) -> None:
    """Replace a lost node with a new one.

    The command removes the lost node, adds a new node, and prints how to start
    the new one. The new node gets a new ID and needs an empty data directory, but
    it may use the address of the lost node. For example, to replace node 2:

      kvraft member replace 2 c:7000
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        _add(client, id, address, as_json)


@with_access
def backup(
    access: Access,
    file: Annotated[
        Path, typer.Argument(parser=output_path, help=f"The backup file to write. {DASH_HELP}", show_default=False)
    ],
    nodes: Nodes = "",
    timeout: Timeout = 10.0,
    as_json: AsJson = False,
    data: Annotated[
        Path | None, typer.Option(help="Read the data directory of a stopped node, instead of asking the cluster.")
    ] = None,
) -> None:
    """Save all keys, values and versions to a file.

    The backup shows the store as it was at a single moment. The cluster keeps
    serving clients while the backup is written. If the file already holds a
    backup, the command replaces it only if the new backup includes all the writes
    of the old one.

    You can make a backup even if a majority of the nodes is lost. Stop one of the
    surviving nodes, and pass its data directory to --data. Such a backup may lack
    recent writes.

    For example:

      kvraft backup saved --data /var/lib/kvraft
    """
    with one_line_errors():
        check_one_stdout({"backup": file, "--json": as_json})
        check_no_terminal(file, "a backup")
        if data is not None:
            _back_up_directory(data, file, as_json)
            return
        if not nodes:
            raise UsageError("give --nodes (or KVRAFT_NODES), or --data with the directory of a stopped node")
        with access.connect(nodes, timeout) as client, _backup_file(file) as place:
            try:
                keys = client.backup(place)
            except Unavailable as error:
                raise Unavailable(f"{error}; if the majority is lost, stop a survivor and use --data") from None
    _say(file, json.dumps({"file": str(file), "keys": keys}) if as_json else f"keys saved in {name_of(file)}: {keys:,}")


@with_access
def restore(access: Access, file: File, nodes: Nodes, timeout: Timeout = 10.0, as_json: AsJson = False) -> None:
    """Load a backup into a running cluster that is empty.

    Requests from clients wait until the whole backup has been loaded.
    """
    with one_line_errors(), access.connect(nodes, timeout) as client:
        keys = client.restore(file)
    print(json.dumps({"file": str(file), "keys": keys}) if as_json else f"keys restored from {file}: {keys:,}")


@contextlib.contextmanager
def _backup_file(file: Path) -> Iterator[Path]:
    """Yields the path at which to write the backup for `file`.

    Standard output gets it only when it is complete, because a backup starts again if the leader changes.
    """
    if file != STDOUT:
        yield file
        return
    with tempfile.TemporaryDirectory(prefix="kvraft-backup-") as folder:
        yield (place := Path(folder, "backup"))
        with place.open("rb") as lines:
            write_output(file, lines, must_be_whole=True)


def _say(file: Path, text: str) -> None:
    """Prints a message about the backup `file`, but never into it."""
    print(text, file=sys.stderr if file == STDOUT else sys.stdout)


def _back_up_directory(data: Path, file: Path, as_json: bool) -> None:
    store, term, written, is_cut_short = asyncio.run(read_stopped_node(data))
    with _backup_file(file) as place, writing_backup(place) as add_keys:
        add_keys((key, *entry) for key, entry in store.frozen().items())
    if as_json:
        age = {"term": term, "index": store.index, "written": written.isoformat(), "is_cut_short": is_cut_short}
        print(json.dumps({"file": str(file), "keys": len(store), **age}))
        return
    _say(file, f"keys saved in {name_of(file)}: {len(store):,}")
    _say(file, f"as of term {term}, entry {store.index}; the log was last written at {written:%Y-%m-%d %H:%M:%S} UTC")
    if is_cut_short:
        _say(file, "this log is truncated, or an older copy: the node once had more entries")
    _say(
        file,
        "the backup lacks writes that did not reach this node, and may hold recent ones that were never acknowledged",
    )
    _say(file, "if several nodes survive, use the one with the highest term, and then the highest entry")


def _add(client: Client, instead_of: int | None, text: str, as_json: bool) -> None:
    address, *more = parse_peers(text)
    if more:
        raise UsageError(f"{text!r} is not one address; add one node at a time")
    members = client.change_members(remove=instead_of, add=address)
    _show(members, as_json)
    if as_json:
        return
    new = next(member for member in members if member.address == address)
    if new.is_voter:
        print(f"nothing was added: {address} is node {new.id}. If it is lost: kvraft member replace {new.id} {address}")
        return
    voters = ",".join(member.address for member in members if member.is_voter)
    print(f"start node {new.id} at {address}, with the --cluster, --election and security options of the others:")
    print(f"  kvraft serve --id {new.id} --join {shlex.quote(voters)} --data EMPTY-DIRECTORY")


def _show(members: list[Member], as_json: bool) -> None:
    width = max(len(member.address) for member in members)
    for member in members:
        kind = "voter" if member.is_voter else "learner: it votes once it runs and has caught up"
        print(json.dumps(member._asdict()) if as_json else f"node {member.id}  {member.address:{width}}  {kind}")
