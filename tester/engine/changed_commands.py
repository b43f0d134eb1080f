"""Finds out whether a service, and not its Raft, is to blame for two different commands at one index of the log.

    the judge sees a second command --> repeat the run, and watch the command that was delivered at that index
                                    --> a line of the service turns it into the second command: blame that line
                                    --> otherwise the verdict stays

A change costs nothing unless the run has failed because of it, and a run that passes is never repeated.
"""

from __future__ import annotations

import contextlib
import dataclasses
import io
import warnings

from msgspec.structs import replace

from labrpc.base.code_rules import NO_MISUSE
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from labrpc.wire.frames import DisputedCommand
from labrpc.wire.journal import Applied
from tester.base.text import seconds
from tester.clusters.run import RunCluster
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.judge.applied_commands import UNCHANGED_COMMAND
from tester.trace.payload_decoding import apply_msg


def blame_changed_command(made: Attempt, *, wall_s: float | None = None) -> None:
    """Replaces the error of `made` if its service has caused the failure by changing a delivered command.

    Args:
        wall_s: the repetition's limit in seconds of real time. A test under pytest brings its own limit.
    """
    if made.error is None or made.run.options.is_real:  # a run on the real clock cannot be repeated
        return
    symptom = Verdict.of(made.error)
    checksum = symptom.facts.get("checksum")
    if symptom.index is None or not isinstance(checksum, int):
        return
    plan = dataclasses.replace(made.run.plan, disputed_command=DisputedCommand(symptom.index, checksum))
    spec = dataclasses.replace(made.spec, plan=plan)
    with warnings.catch_warnings(action="ignore"), contextlib.redirect_stdout(io.StringIO()):
        again = execute(spec, made.test, during=lambda _: interrupts.limits(wall_s=wall_s))
    with again:
        # The first run had no misuse, so a misuse in the same run can only be the report of the watch.
        if not isinstance(again.error, CodeFault) or not Verdict.of(again.error).breaks(NO_MISUSE):
            return
        changed_at = again.run.clusters[-1].coordinator.now
        verdict = _verdict_on(Verdict.of(again.error), changed_at, symptom, made.run.clusters[-1])
        made.error = verdict.error(CodeFault, again.error.detail).with_traceback(made.error.__traceback__)


def _verdict_on(change: Verdict, changed_at: int, symptom: Verdict, cluster: RunCluster) -> Verdict:
    server = change.hosts[0]
    text = (
        f"{host_title(server)} changed the command at index {symptom.index} after Raft had delivered it, at "
        f"{change.place} ({seconds(changed_at)}); Raft's log holds the same object, so copy a dictionary, list or "
        f"object that comes from a command before you change it; because of this change, {symptom.text}"
    )
    deliveries = [
        number
        for number, event in enumerate(cluster.journal, 1)
        if type(event) is Applied
        and event.host == server
        and event.at <= changed_at
        and apply_msg(event.payload).index == symptom.index
    ]
    hosts = tuple(dict.fromkeys((server, *symptom.hosts)))
    events = (*deliveries[-1:], *symptom.events)
    return replace(symptom, rule=UNCHANGED_COMMAND.name, text=text, hosts=hosts, events=events, place=change.place)
