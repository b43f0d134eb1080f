"""The clue that a watched variable has broken an invariant of Figure 2."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import islice

from labrpc.base.code_rules import CALLS_RETURN, RPC_UNDER_LOCK, THREADS_SURVIVE
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule, Verdict
from labrpc.wire.journal import Event, Reported
from tester.base.text import seconds
from tester.judge.answers import NEWER_TERM, VOTE_STAYS
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND, SNAPSHOT_AHEAD, SNAPSHOT_STATE
from tester.judge.election_timers import NEW_TIMEOUT, TIMER_RESET
from tester.judge.elections import ONE_VOTE
from tester.judge.following import FOLLOWS, KEEPS_ACKNOWLEDGED, TELLS_ITS_TERM
from tester.judge.graded_rules import DISTINCT_RESULTS, OWN_RESULT, RIGHT_COUNT, STEADY_TERM
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED
from tester.judge.started_commands import STARTED_COMMAND
from tester.report.case import Case
from tester.report.clues.clue import Clue
from tester.report.clues.relevance import Relevance
from tester.report.topics import DIVERGED, FALSE_LEADER, NO_LEADER, STALLED, UNSPECIFIED, WRONG_RESULT

_OF_A_VOTE = ONE_VOTE, VOTE_STAYS, VOTE_SAVED, OWN_VOTE_SAVED, RECOVERABLE, *FALSE_LEADER, *UNSPECIFIED
"""A lost vote makes logs diverge only by way of two leaders in one term, and the judge reports those first."""
_OF_A_TERM = NEWER_TERM, TERM_SAVED, TELLS_ITS_TERM, FOLLOWS, KEEPS_ACKNOWLEDGED, STEADY_TERM, *NO_LEADER, *STALLED
_OF_AN_INDEX = (
    IN_ORDER,
    SAME_COMMAND,
    STARTED_COMMAND,
    SNAPSHOT_AHEAD,
    SNAPSHOT_STATE,
    THREADS_SURVIVE,
    *STALLED,
    *UNSPECIFIED,
)
_OF_A_DELAY = STEADY_TERM, *NO_LEADER, *STALLED
_OF_A_SERVICE = RIGHT_COUNT, DISTINCT_RESULTS, OWN_RESULT, *WRONG_RESULT
"""A service has a `last_applied` too. If it falls, commands are done twice."""

_EXPLAINS: dict[str, tuple[Rule | str, ...]] = {
    "voted_for": (*_OF_A_VOTE, *NO_LEADER),
    "current_term": (*_OF_A_TERM, *_OF_A_VOTE, *DIVERGED),
    "commit_index": _OF_AN_INDEX,
    "last_applied": (*_OF_AN_INDEX, *_OF_A_SERVICE),
    **dict.fromkeys((TIMER_RESET.name, NEW_TIMEOUT.name, TELLS_ITS_TERM.name), _OF_A_DELAY),
    **dict.fromkeys((RPC_UNDER_LOCK, "wait-under-lock"), (CALLS_RETURN, *_OF_A_DELAY)),
    VOTE_STAYS.name: (ONE_VOTE, *FALSE_LEADER),
}
"""The rules that a warning can explain, by the variable that it is about, or else by its own rule."""


def can_explain(warning: Verdict, verdict: Verdict) -> bool:
    """Whether the mistake in `warning` can cause `verdict`. Its server does not matter, since all run the same code."""
    rules = _explained_rules(warning, verdict)
    return verdict.rule in {getattr(rule, "name", rule) for rule in rules if rule not in UNSPECIFIED}


def _explained_rules(warning: Verdict, verdict: Verdict) -> tuple[Rule | str, ...]:
    # One rule covers all of the saved state, but a wrong term or vote does not lose entries.
    if verdict.breaks(RECOVERABLE) and verdict.facts.get("lost") == "entries":
        return ()
    return _EXPLAINS.get(str(warning.facts.get("variable", warning.rule)), ())


def breach_clues(run: Case, journal: Iterable[Event], warned: Iterable[Verdict]) -> list[Clue]:
    """Returns the latest breach in `journal` that is relevant to the verdict, if any. The others remain warnings.

    A breach on the verdict's own server is preferred to one on that server's leader.

    Args:
        warned: the first breach at each line of code. A later one at that line may be on the verdict's server.
    """
    explained = (first for first in warned if run.breaks(_explained_rules(first, run.verdict)))
    fitting = {first.place: first for first in explained}
    if not fitting:
        return []
    since = _start_of_the_term(run)
    breaches = [breach for breach in _breaches_at(fitting, journal) if breach.orders[0] > since]
    breaches.sort(key=lambda breach: run.host in breach.hosts)
    return list(islice(filter(Relevance(run).admits, reversed(breaches)), 1))


def _start_of_the_term(run: Case) -> int:
    """If the verdict is about the votes or the leader of one term, returns the event of that term's first message."""
    messages = run.trace.messages.values() if run.term and run.breaks((ONE_VOTE, VOTE_STAYS, *FALSE_LEADER)) else ()
    return next((message.order for message in messages if message.sender_term >= run.term), 0)


def _breaches_at(lines: Mapping[str, Verdict], journal: Iterable[Event]) -> Iterator[Clue]:
    for order, event in enumerate(journal, 1):
        if type(event) is Reported and event.kind == "breach" and event.site in lines:
            text = f"{host_title(event.host)} at {seconds(event.at)}: {event.text} at {event.site}"
            text += ", which Figure 2 does not allow"
            yield Clue(text, (order,), (event.host,), place=event.site, warning=lines[event.site].text)
