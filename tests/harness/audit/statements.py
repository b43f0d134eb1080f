"""Finds the statements in a verdict or clue: who did what, and with which details.

    "server 2 voted at 6.073 s for server 1, though the voter had applied index 34"
        --> server 2, voted, at 6.073, to server 1;    server 2 or server 1, applied, index 34

Any subject goes with any verb, and a verb takes its details in any order, so a new sentence in the usual words is
understood too. A statement begins a clause, and ends before the first word that is not in the tables below. Whatever
is not understood is therefore left out, and is never taken for something false.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

_NUMBER = r"\d+(?:\.\d+)?"
_KINDS = "server|leader|clerk|worker|controller|group"
_HOST = rf"(?:{_KINDS}) {_NUMBER}\b"
_TIME = r"\d+\.\d+"
_TEXT = r"'[^'\\…]*'"
"""A string that is shown in full."""


class Verb(NamedTuple):
    """`pattern` speaks of an act of acts.py. `details` are the patterns that may follow it.

    The name of a group in such a pattern is the kind of its detail. A digit at the end of that name is ignored.
    """

    act: str
    pattern: str
    details: tuple[str, ...]
    is_denial: bool = False


_AT = (rf"at (?P<at>{_TIME}) s",)
_TERM = (r"(?:in|of|for) term (?P<term>\d+)",)
_INDEX = (r"(?:at |(?:all )?entries up to )?index (?P<index>\d+)(?: to (?P<index2>\d+))?",)
_SNAPSHOT = (r"(?:a|the|its) snapshot (?:of|at) index (?P<snapshot_index>\d+)",)
_COMMITTED = (r"that index (?P<index>\d+) is committed",)
_COUNT = (r"(?P<count>\d+) (?:times(?: in a row)?|requests)(?! a second| per)", rf"since (?P<since>{_TIME}) s")
_ARGUMENTS = rf"\((?:(?P<key>{_TEXT})(?:, (?P<argument>{_TEXT}))?(?:, version (?P<argument2>\d+))?|[^()]*)\)"
_MESSAGE = (
    *_AT,
    *_TERM,
    *_SNAPSHOT,
    *_COUNT,
    rf"(?:to |for )?(?P<to>{_HOST})(?:'s)?",
    r"(?:a|that) request|a heartbeat|entries|(?:an )?AppendEntries(?: request)?",
    r"(?:with |and )?(?P<field>(?:prev|last)_log_(?:index|term) \d+|leader_commit \d+)",
    rf"(?P<method>get|put){_ARGUMENTS}",
    r"the (?P<method>freeze|install|delete) (?:of|request for) shard (?P<shard>\d+)",
    r"for configuration (?P<number>\d+)|\(configuration (?P<number2>\d+)\)",
)
_ERR = r"OK|NO_KEY|VERSION|MAYBE|WRONG_LEADER|WRONG_GROUP|OLD"
_ANSWER = (rf"(?:with )?(?P<result>{_ERR})", r"with term (?P<reply_term>\d+)", r"with version (?P<reply_version>\d+)")
_DISK = (*_AT, r"(?:from |with )?a (?P<with>snapshot)", r"(?P<bytes>\d+) bytes of Raft state")
_CALL = (
    rf"(?:returned|->) (?P<result>{_ERR}|COMMITTED|STALE|CONFLICT|True|False|{_TEXT})",
    r"\(version (?P<result>\d+)\)",
    rf"\(?called at (?P<at>{_TIME}) s,?",
    rf"returned at (?P<returned>{_TIME}) s\)?",
    r"was applied at index (?P<index>\d+)",
    rf"(?:and )?was answered by (?P<answerer>{_HOST})",
)
_WAIT = (r"(?P<method>\w+)\(\) within (?P<seconds>\d+) s(?:, though (?P<replies>\d+) of its RPCs returned a reply)?",)

VERBS = (
    Verb("applied", "applied", (*_AT, *_INDEX, *_SNAPSHOT, r"the command \d+")),
    Verb("applied", "been given", (*_AT, *_SNAPSHOT)),
    Verb("asked for votes", "asked(?: for votes| for a vote|(?= in term))", _MESSAGE),
    Verb("asked for votes", "sent no request for votes|requested no votes", _TERM, is_denial=True),
    Verb("voted", "voted|granted a vote", _MESSAGE),
    Verb("refused to vote", "refused to vote", _MESSAGE),
    Verb("led", "(?:acts?|acted) as the leader|(?:says that it )?is the leader", _TERM),
    Verb("sent", "sent", _MESSAGE),
    Verb("answered", "answered", (*_MESSAGE, *_ANSWER)),
    Verb("accepted", "acknowledged|accepted(?= a heartbeat| entries)", (*_INDEX, *_MESSAGE)),
    Verb("rejected", "rejected(?= a request with| that request)", _MESSAGE),
    Verb("announced", "announced", _COMMITTED),
    Verb("was told", "was told", _COMMITTED),
    Verb("saved", r"saved|(?<=has )(?=\d+ bytes)", _DISK),
    Verb("restarted", "restarted", _DISK),
    Verb("crashed", "crashed", _AT),
    Verb("called", "did not (?:return from|answer)", _WAIT),
    Verb("raised", r"\w+\(\) raised|thread [\w. ]+ died(?=:)", (r"(?:: )?(?P<error>[A-Z]\w+)",)),
)

_CLAUSE = r"(?:^|(?<=[;:,] )|(?<=\()|(?<=\d\) )|\b(?:but|and|though|although|because|after|while|when|where) )"
_SUBJECT = (
    rf"(?:only )?(?P<hosts>{_HOST}|servers \d[\d., ]* and {_NUMBER})(?: of term \d+|, the leader of term \d+,|:)? "
    r"|(?:it|which|(?:the|that) (?:server|leader|voter|clerk)) "
    r"|(?<=but )|(?<=and )"
)
_ADVERBS = r"(?:(?:has|have|had|both|already|just|earlier|last|later|still) )*"
_WINDOW = r"(?:in the last (?P<last>\d+) s )?"
_BEGINNING = re.compile(f"{_CLAUSE}{_WINDOW}(?:{_SUBJECT}){_ADVERBS}")
_CALL_BEGINNING = re.compile(
    rf"(?:{_CLAUSE}|(?<= is ))(?:(?P<hosts>{_HOST})'s (?:earlier |later )?(?P<method>[a-z_]+)(?:{_ARGUMENTS})?,?"
    r"|the request(?= was answered))"
)
_ARRIVAL = re.compile(rf"\breached (?P<hosts>{_HOST}) at (?P<at>{_TIME}) s\b")
_NO_ANSWER = re.compile(rf"\bbut no server answered (?P<answer>{_ERR})(?=[;,]|$)")

_UNREAL = re.compile(r"\b(?:if|unless|would|copy|expected|should|must|may|whether)\b")
_NEGATION = re.compile(r"\b(?:no|not|never|neither|none|nobody|without)\b")
_UNNAMED_HOST = re.compile(
    rf"\b(?:(?:an?|another|its|other|new|old) (?:{_KINDS})|the leader(?! of term)|follower|candidate|majority|test)"
)


@dataclass
class Statement:
    """A claim that `text` makes about an act.

    Attributes:
        actors: the titles of the hosts, such as "server 2", of which one has acted. If empty, any host may have.
        details: the kind and the value of each detail, as in ("index", 34). A host is given by its title.
        is_of_a_known_call: whether it adds something to a call that the sentence has already described.
    """

    text: str
    act: str
    actors: list[str]
    details: list[tuple[str, Any]] = field(default_factory=list)
    is_denial: bool = False
    is_of_a_known_call: bool = False


def hosts_in(text: str) -> list[str]:
    """Returns the titles of the hosts that `text` names. Quoted strings are data, and name no host."""
    text = re.sub(r"(?<!\w)'[^']*'", "", text)
    lists = re.findall(rf"\bservers (\d[\d., ]* and {_NUMBER})", text)
    listed = [f"server {number}" for numbers in lists for number in re.findall(_NUMBER, numbers)]
    return [*re.findall(rf"\b{_HOST}(?! times)", text), *listed]


def statements_in(text: str) -> Iterator[Statement]:
    yield from _about_calls(text)
    for arrival in _ARRIVAL.finditer(text):
        if not _is_no_claim(text, arrival, arrival.end()):
            yield Statement(arrival[0], "received", [arrival["hosts"]], _details_of(arrival))
    for beginning in _BEGINNING.finditer(text):
        for verb in VERBS:
            if words := re.compile(rf"(?:{verb.pattern})\b").match(text, beginning.end()):
                yield from _with_verb(text, beginning, verb, words.end())


def _with_verb(text: str, beginning: re.Match[str], verb: Verb, position: int) -> Iterator[Statement]:
    details, end = _details_at(text, position, verb.details)
    if not details or _is_no_claim(text, beginning, end):
        return
    if beginning["last"]:
        details.append(("last", int(beginning["last"])))
    for actors in _actors_of(text, beginning):
        # A denial about one of several hosts, or about an unknown one, could not be refuted.
        if len(actors) == 1 or not verb.is_denial:
            yield Statement(text[beginning.start() : end], verb.act, actors, details, verb.is_denial)


def _about_calls(text: str) -> Iterator[Statement]:
    for beginning in _CALL_BEGINNING.finditer(text):
        details, end = _details_at(text, beginning.end(), _CALL)
        if not details or _is_no_claim(text, beginning, end):
            continue
        actors = hosts_in(beginning["hosts"] or "")
        is_known = text.startswith(" was ", beginning.end())
        details = [*_details_of(beginning), *details]
        yield Statement(text[beginning.start() : end], "called", actors, details, is_of_a_known_call=is_known)
    for denial in _NO_ANSWER.finditer(text):
        yield Statement(denial[0], "called", [], _details_of(denial), is_denial=True, is_of_a_known_call=True)


def _is_no_claim(text: str, beginning: re.Match[str], end: int) -> bool:
    """Whether the words from `beginning` to `end` are a supposition, an alternative, or part of a denial."""
    if text.startswith((" or ", ", or "), end):
        return True
    before = text[: beginning.start()]
    if not beginning["hosts"] and "copy of" in before:
        return True
    if beginning[0].startswith(("because ", "though ")):  # even a supposition has a fact as its reason
        return False
    clause = before.rpartition("; ")[2]
    if _UNREAL.search(clause):
        return True
    return beginning[0].startswith(("and ", "after ", "while ", "when ")) and bool(_NEGATION.search(clause))


def _actors_of(text: str, beginning: re.Match[str]) -> list[list[str]]:
    """Returns, for each host that is said to have acted, the titles of the hosts that may be meant."""
    if beginning["hosts"]:
        return [[host] for host in hosts_in(beginning["hosts"])]
    # A pronoun, or a subject that is left out, stands for some host that the sentence has mentioned.
    before = text[: beginning.end()]
    return [[] if _UNNAMED_HOST.search(before) else list(dict.fromkeys(hosts_in(before)))]


def _details_at(text: str, position: int, patterns: tuple[str, ...]) -> tuple[list[tuple[str, Any]], int]:
    """Reads details from `position` on, until none of `patterns` matches. Returns them, and where they end."""
    details: list[tuple[str, Any]] = []
    while True:
        matches = (re.compile(rf" ?(?:{pattern})(?![\w(]|\.\d)").match(text, position) for pattern in patterns)
        match = next(filter(None, matches), None)
        if match is None:
            return details, position
        details += _details_of(match)
        position = match.end()


def _details_of(match: re.Match[str]) -> list[tuple[str, Any]]:
    details = []
    for group, words in match.groupdict().items():
        if words is None or group == "hosts":
            continue
        kind = group.rstrip("2")
        if kind == "field":
            kind, _, words = words.partition(" ")
        details.append((kind, int(words) if words.isdecimal() else words.removeprefix("'").removesuffix("'")))
    return details
