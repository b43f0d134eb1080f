"""Debugs pytest as an editor does: it speaks the Debug Adapter Protocol with the real debugpy."""

from __future__ import annotations

import itertools
import json
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.harness.own_pytest import outside_of_pytest


@dataclass
class Session:
    """What a session has shown.

    Attributes:
        stops: (reason, file, line) of each stop.
        values: what the editor has shown of `self` at each stop.
    """

    stops: list[tuple[str, str, int]] = field(default_factory=list)
    values: list[str] = field(default_factory=list)
    output: str = ""


def debugged(python: Path | str, lab: Path, arguments: list[str], lines: list[int], pause_s: float = 0) -> Session:
    """Runs pytest with breakpoints at `lines` of raft/raft.py, and with an editor's default of uncaught exceptions.

    At each stop it looks at `self` and goes on. At the first one it waits for `pause_s`.
    """
    session, numbers, thread = Session(), itertools.count(1), None
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    with subprocess.Popen([python, "-m", "debugpy.adapter"], env=outside_of_pytest("PYTHONPATH"), **pipes) as adapter:

        def send(command: str, **given: object) -> None:
            body = json.dumps({"seq": next(numbers), "type": "request", "command": command, "arguments": given})
            adapter.stdin.write(f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
            adapter.stdin.flush()

        send("initialize", adapterID="python", pathFormat="path")
        send("launch", module="pytest", args=arguments, cwd=str(lab), python=[str(python)], console="internalConsole")
        try:
            while header := adapter.stdout.readline():
                adapter.stdout.readline()
                message = json.loads(adapter.stdout.read(int(header.split(b":")[1])))
                body = message.get("body")
                match message.get("event") or message.get("command"):
                    case "initialized":
                        points = [{"line": line} for line in lines]
                        send("setBreakpoints", source={"path": str(lab / "raft" / "raft.py")}, breakpoints=points)
                        send("setExceptionBreakpoints", filters=["uncaught"])
                        send("configurationDone")
                    case "output" if body.get("category") != "telemetry":
                        session.output += body["output"]
                    case "stopped":
                        time.sleep(0 if session.stops else pause_s)
                        reason, thread = body["reason"], body["threadId"]
                        send("stackTrace", threadId=thread)
                    case "stackTrace":
                        top = body["stackFrames"][0]
                        session.stops.append((reason, Path(top["source"]["path"]).name, top["line"]))
                        send("evaluate", expression="self", frameId=top["id"], context="watch")
                    case "evaluate":
                        session.values.append(body["result"])
                        send("continue", threadId=thread)
                    case "terminated":
                        break
        finally:
            adapter.kill()
    return session
