"""Finds the fields that hold a Raft's term, role and commit index.

A field qualifies by its name, and is accepted if it agrees with at least half of the server's own requests. The other
half leaves room for bugs, and for requests that were built some time before they were sent.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.raft_samples import RaftSampler, Sample, Scalar, role_named
from labrpc.analysis.recording.recording import NOT_LEADER, Variable
from tester.trace.raft_exchanges import Append, Vote
from tester.trace.raft_run import RaftRun

TIMER = re.compile(r"timeout|timer|deadline|elapsed|countdown|tick(?!et)", re.IGNORECASE)
"""Occurs in the name of a timer. A timer that counts ticks or milliseconds cannot be recognised by its type."""


_USUAL_NAMES = {
    Variable.TERM: re.compile(r"(current|curr?|my)?term"),
    Variable.ROLE: re.compile(r"(current|curr?|my|server|node|raft)?(role|state|status)|(is|am)?lead(er|ing|ership)"),
    Variable.COMMIT: re.compile(r"(last)?commit(ted)?(index|idx|length)?"),
    Variable.VOTE: re.compile(r"voted?(for)?"),
    Variable.LOG: re.compile(r".*(logs?|entries)"),
    Variable.SNAPSHOT: re.compile(r".*(snap|base|include|offset|first|compact).*"),
}


def has_usual_name(path: str, variable: Variable) -> bool:
    """Whether a field such as "durable.currentTerm" is named like `variable`, ignoring case and underscores."""
    name = path.rpartition(".")[2].replace("_", "").lower()
    return _USUAL_NAMES[variable].fullmatch(name) is not None


def agreed[T](values: Iterable[T]) -> T | None:
    """Returns the value that all of `values` have, or None if they differ."""
    distinct_values = set(values)
    return distinct_values.pop() if len(distinct_values) == 1 else None


class _Statement(NamedTuple):
    """A server has stated `value` in a request while its fields were `fields`."""

    value: Scalar
    fields: Mapping[str, Scalar]


class ScalarFields:
    """Reads the term, the role, the commit index and the vote from the samples of one run.

    Attributes:
        all_paths: the fields that any sample has.
        paths: the fields that were accepted for each variable.
    """

    def __init__(self, samplers: Sequence[RaftSampler], run: RaftRun) -> None:
        self._samples_by_host: dict[str, list[Sample]] = defaultdict(list)
        self._role_by_constant: dict[Scalar, str] = {}
        self.all_paths: set[str] = set()
        for sampler in samplers:
            self._samples_by_host[sampler.host] += sampler.samples
            self._role_by_constant |= sampler.role_by_constant
            self.all_paths.update(*(sample.fields for sample in sampler.samples))

        candidacies = self._first_statements((vote, vote.term) for vote in run.votes)
        leaderships = self._first_statements((append, append.term) for append in run.appends)
        commits = self._first_statements((append, append.commit) for append in run.appends if not append.is_snapshot)
        self.paths = {
            Variable.TERM: self._confirmed(Variable.TERM, [*candidacies, *leaderships]),
            Variable.COMMIT: self._confirmed(Variable.COMMIT, commits),
            Variable.VOTE: _outermost(self._named(Variable.VOTE)),  # it is only quoted, under its own name
        }
        fields_by_role: dict[str, list[Mapping[str, Scalar]]] = {
            "F": [samples[0].fields for samples in self._samples_by_host.values() if samples],
            "C": self._still_in_their_terms(candidacies),
            "L": self._still_in_their_terms(leaderships),
        }
        self._meanings_by_path = self._role_fields(fields_by_role)
        self.paths[Variable.ROLE] = _outermost(self._meanings_by_path)

    def number(self, variable: Variable, fields: Mapping[str, Scalar]) -> int | None:
        value = agreed(fields.get(path) for path in self.paths[variable])
        return value if type(value) is int else None

    def role(self, fields: Mapping[str, Scalar]) -> str:
        paths = (path for path in self.paths[Variable.ROLE] if path in fields)
        return agreed(self._meanings_by_path[path].get(fields[path]) for path in paths) or ""

    def vote(self, fields: Mapping[str, Scalar]) -> str:
        """Quotes the field, as in "voted_for = -1", because each design has its own value for "nobody"."""
        paths = (path for path in self.paths[Variable.VOTE] if path in fields)
        return agreed(f"{path.rpartition('.')[2]} = {fields[path]}" for path in paths) or ""

    def _named(self, variable: Variable) -> list[str]:
        return [path for path in self.all_paths if has_usual_name(path, variable)]

    def _first_statements(self, requests: Iterable[tuple[Vote | Append, int]]) -> list[_Statement]:
        """Keeps each server's first request with each value, because a repetition may come from a late thread."""
        statements: dict[tuple[str, int], _Statement] = {}
        for request, value in requests:
            host = request.message.source
            if (host, value) not in statements:
                samples = self._samples_by_host[host]
                count = bisect_right(samples, request.message.sent, key=lambda sample: sample.at)
                statements[host, value] = _Statement(value, samples[count - 1].fields if count else {})
        return [statement for statement in statements.values() if statement.fields]

    def _confirmed(self, variable: Variable, statements: Sequence[_Statement]) -> list[str]:
        confirmed_paths = []
        for path in self._named(variable):
            is_a_number = any(type(value) is int for value in self._values_of(path))
            if is_a_number and _mostly([fields.get(path) == value for value, fields in statements]):
                confirmed_paths.append(path)
        return _outermost(confirmed_paths)

    def _values_of(self, path: str) -> set[Scalar]:
        return {sample.fields.get(path) for samples in self._samples_by_host.values() for sample in samples}

    def _still_in_their_terms(self, statements: Iterable[_Statement]) -> list[Mapping[str, Scalar]]:
        return [fields for term, fields in statements if self.number(Variable.TERM, fields) in (term, None)]

    def _role_fields(
        self, fields_by_role: Mapping[str, Sequence[Mapping[str, Scalar]]]
    ) -> dict[str, dict[Scalar, str]]:
        """Returns the fields that tell the role, each with the meanings of its values."""
        spelled_fields, learned_fields = {}, {}
        for path in self.all_paths:
            values_by_role = {role: [fields.get(path) for fields in own] for role, own in fields_by_role.items()}
            # A field such as `mode` qualifies by its value. One such as `self.FOLLOWER` never changes.
            starts_as_follower = any(role_named(value) == "F" for value in values_by_role["F"])
            if not (has_usual_name(path, Variable.ROLE) or (starts_as_follower and len(self._values_of(path)) > 2)):
                continue
            if meanings := self._spelled_meanings(path, values_by_role):
                spelled_fields[path] = meanings
            elif meanings := _learned_meanings(path, values_by_role):
                learned_fields[path] = meanings
        return spelled_fields or learned_fields

    def _spelled_meanings(self, path: str, values_by_role: Mapping[str, Sequence[Scalar]]) -> dict[Scalar, str]:
        """Reads the roles from the values' own names, or from those of constants such as `LEADER = 2`."""
        if _is_about_leading(path):
            return {}
        meanings = {
            value: role_named(value) or self._role_by_constant.get(value, "") for value in self._values_of(path)
        }
        agreements = {role: [meanings[value] == role for value in values] for role, values in values_by_role.items()}
        # Every server starts as a follower, so the starts alone would also confirm a field that is never written.
        is_confirmed = _mostly(agreements["F"]) and _mostly(agreements["C"] + agreements["L"])
        return meanings if is_confirmed else {}


def _learned_meanings(path: str, values_by_role: Mapping[str, Sequence[Scalar]]) -> dict[Scalar, str]:
    """Gives each role the value that the field usually had in it. This reads bare numbers, and flags."""
    usual_values = {role: Counter(values).most_common(1)[0][0] for role, values in values_by_role.items() if values}
    if usual_values.keys() != {"F", "C", "L"} or usual_values["L"] in (usual_values["F"], usual_values["C"]):
        return {}
    if any(map(role_named, usual_values.values())) and not _is_about_leading(path):
        # A value such as "follower" names its role, and `_spelled_meanings` has found that the requests contradict it.
        return {}
    if _is_about_leading(path) and type(usual_values["L"]) is int:
        return {}  # the number of the known leader, which followers have too
    if usual_values["F"] == usual_values["C"]:
        return {usual_values["F"]: NOT_LEADER, usual_values["L"]: "L"}
    return {value: role for role, value in usual_values.items()}


def _is_about_leading(path: str) -> bool:
    return "lead" in path.rpartition(".")[2].lower()


def _mostly(agreements: Sequence[bool]) -> bool:
    return 2 * sum(agreements) >= len(agreements)


def _outermost(paths: Iterable[str]) -> list[str]:
    """Prefers `term` to `election.term`, which is a copy."""
    depth_by_path = {path: path.count(".") for path in paths}
    return sorted(path for path, depth in depth_by_path.items() if depth == min(depth_by_path.values()))
