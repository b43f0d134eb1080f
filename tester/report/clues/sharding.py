"""Clues about the sharded store: a clerk or controller that waits for ever, and a wrong reply to a move."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.verdict import Verdict
from tester.base.text import listed
from tester.judge.graded_rules import CHANGE_SUCCEEDS, RIGHT_CONFIGURATION
from tester.judge.shard_rules import OLD_IS_REFUSED, ONLY_OLD_IS_OLD
from tester.judge.trace.message_text import request_text
from tester.judge.trace.payload_decoding import err_of
from tester.report.clues.breaches import Breach
from tester.report.clues.clue import Clue, JudgedRun, explains

__all__ = ["harmful_replies", "what_it_keeps_asking"]

_LAST_NS = 5_000_000_000


@explains(CALLS_RETURN)
def what_it_keeps_asking(run: JudgedRun) -> Iterator[Clue]:
    """Describes the request that the verdict's host sent most often in the run's last seconds, and the answers."""
    host, trace = run.host, run.trace
    if not is_clerk(host):
        return
    recent = [msg for msg in trace.messages.values() if msg.sent >= trace.end - _LAST_NS]
    sent = {msg.number: (group_of(msg.target), request_text(msg)) for msg in recent if msg.source == host}
    for (group, text), times in Counter(pair for pair in sent.values() if pair[0]).most_common(1):
        answers = [msg for msg in recent if msg.arrivals and sent.get(msg.reply_to) == (group, text)]
        leaders = [answer for answer in answers if err_of(answer.body) != "WRONG_LEADER"][-1:]
        requests = [msg for msg in recent if sent.get(msg.number) == (group, text)]
        errors = Counter(err_of(answer.body) for answer in answers)
        heard = f"got {listed(f'{count} {err}' for err, count in errors.most_common()) or 'no answer'}"
        # Any other answer, such as that a key is locked, comes from a group that does serve the shard.
        may_have_moved = host.startswith("c") and errors.keys() <= {"WRONG_GROUP", "WRONG_LEADER"}
        has_read = any(not pair[0] for pair in sent.values())
        reads = (
            "; the clerk did not read the configuration in that time, though the shard may have moved"
            if may_have_moved and not has_read
            else ""
        )
        yield Clue(
            f"in the last 5 s {host_title(host)} sent {text} {times} times to group {group}, and {heard}{reads}",
            tuple(message.order for message in leaders or requests[-1:]),
            (host,),
        )


def harmful_replies(verdict: Verdict, waived: Mapping[str, Verdict], texts: Mapping[str, str]) -> Iterator[Clue]:
    """Turns the warning about a group's wrong reply into a clue, if that reply can have caused `verdict`.

    A wrong `OLD` makes a controller give up its change. A wrong `OK` may have changed the shard that it was about.
    """
    wrong_old, wrong_ok = waived.get(ONLY_OLD_IS_OLD.name), waived.get(OLD_IS_REFUSED.name)
    causes = [wrong_old] if wrong_old and verdict.breaks(CHANGE_SUCCEEDS, RIGHT_CONFIGURATION) else []
    causes += [wrong_ok] if wrong_ok and wrong_ok.facts["shard"] == verdict.facts.get("shard") else []
    for cause in causes:
        yield Breach(texts[cause.rule], (cause.blamed_event,), cause.hosts, warning=cause.text)
