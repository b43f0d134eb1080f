"""Clues about the sharded store: a clerk or controller that waits for ever, and a wrong reply to a move."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.verdict import Verdict
from tester.base.text import listed
from tester.judge.graded_rules import CHANGE_SUCCEEDS, RIGHT_CONFIGURATION
from tester.judge.shard_rules import OLD_IS_REFUSED, ONLY_OLD_IS_OLD
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.trace.message_text import request_text
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Message

_LAST_NS = 5_000_000_000


@explains(CALLS_RETURN)
def what_it_keeps_asking(run: Case) -> Iterator[Clue]:
    """Describes the request that the verdict's host sent most often in the run's last seconds, and the answers."""
    host = run.host
    if not is_clerk(host):
        return
    recent = [message for message in run.trace.messages.values() if message.sent >= run.trace.end - _LAST_NS]
    sent = [message for message in recent if message.source == host]
    requests = _most_repeated(sent)
    if not requests:
        return
    answers = _answers_to(requests, recent)
    text = (
        f"in the last 5 s {host_title(host)} sent {request_text(requests[0])} {len(requests)} times to group "
        f"{group_of(requests[0].target)}, and got {_counted(answers)}"
    )
    if _has_missed_a_move(host, sent, answers):
        text += "; the clerk did not read the configuration in that time, though the shard may have moved"
    telling = _last_from_a_leader(answers) or requests[-1]
    yield Clue(text, (telling.order,), (host,))


def _most_repeated(sent: list[Message]) -> list[Message]:
    """Returns the largest set of equal requests that went to the servers of one group, or [] if none went to any."""
    alike: dict[tuple[str, str], list[Message]] = defaultdict(list)
    for request in sent:
        if group := group_of(request.target):
            alike[group, request_text(request)].append(request)
    return max(alike.values(), key=len, default=[])


def _answers_to(requests: list[Message], messages: list[Message]) -> list[Message]:
    numbers = {request.number for request in requests}
    return [message for message in messages if message.arrivals and message.reply_to in numbers]


def _last_from_a_leader(answers: list[Message]) -> Message | None:
    return next((answer for answer in reversed(answers) if err_of(answer.body) != "WRONG_LEADER"), None)


def _counted(answers: list[Message]) -> str:
    errors = Counter(err_of(answer.body) for answer in answers)
    return listed(f"{count} {err}" for err, count in errors.most_common()) or "no answer"


def _has_missed_a_move(host: str, sent: list[Message], answers: list[Message]) -> bool:
    """Whether `host` is a clerk whose shard may have moved, and that has not read the configuration to find out."""
    # Any other answer, such as that a key is locked, comes from a group that does serve the shard.
    may_have_moved = all(err_of(answer.body) in ("WRONG_GROUP", "WRONG_LEADER") for answer in answers)
    has_read = any(not group_of(request.target) for request in sent)  # the configuration's store is in no group
    return host.startswith("c") and may_have_moved and not has_read


def harmful_replies(verdict: Verdict, waived: Mapping[str, Verdict], texts: Mapping[str, str]) -> Iterator[Clue]:
    """Turns the warning about a group's wrong reply into a clue, if that reply can have caused `verdict`.

    A wrong `OLD` makes a controller give up its change. A wrong `OK` may have changed the shard that it was about.
    """
    wrong_old, wrong_ok = waived.get(ONLY_OLD_IS_OLD.name), waived.get(OLD_IS_REFUSED.name)
    causes = [wrong_old] if wrong_old and verdict.breaks(CHANGE_SUCCEEDS, RIGHT_CONFIGURATION) else []
    causes += [wrong_ok] if wrong_ok and wrong_ok.facts["shard"] == verdict.facts.get("shard") else []
    for cause in causes:
        earlier = [event for event in cause.events if event != cause.blamed_event]
        yield Clue(texts[cause.rule], (cause.blamed_event, *earlier), cause.hosts, warning=cause.text)
