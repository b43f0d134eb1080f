"""The requests to a store with transactions, and what each answer claims about the versions of the keys."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from tester.porcupine.models.ready_models import KvOutput

ENDINGS = {
    "get": ("OK", "NO_KEY"),
    "put": ("OK", "NO_KEY", "VERSION", "MAYBE"),
    "commit": ("COMMITTED", "STALE", "CONFLICT"),
}
"""The possible values of `KvOutput.err` for each op."""


@dataclass(frozen=True, slots=True)
class TxnInput:
    """A request to a versioned store with transactions.

    Attributes:
        op: "get", "put" or "commit".
        key: the key of a get or a put.
        value: the value that a put writes.
        version: the version that a put expects, as in `KvInput`.
        expected: a commit's (key, version) pairs, one for each of its keys.
        writes: a commit's (key, value) pairs, for some of the keys in `expected`.
    """

    op: str
    key: str | None = None
    value: str = ""
    version: int = 0
    expected: tuple[tuple[str, int], ...] = ()
    writes: tuple[tuple[str, str], ...] = ()

    @property
    def keys(self) -> list[str]:
        return [key for key, _ in self.expected] if self.key is None else [self.key]


@dataclass(frozen=True, slots=True)
class Claim:
    """The state of the keys at the instant when an operation took effect, according to its request and its answer.

    Attributes:
        versions: the version of each key at that instant.
        values: the value of each key at that instant, if the operation read it.
        writes: the new value of each key that the operation writes.
        is_refused: the operation was refused, so the claim is negated: some key did not have its version in `versions`.
        may_be_refused: it is unknown whether the operation was refused.
    """

    versions: Mapping[str, int] = field(default_factory=dict)
    values: Mapping[str, str] = field(default_factory=dict)
    writes: Mapping[str, str] = field(default_factory=dict)
    is_refused: bool = False
    may_be_refused: bool = False


def claim_of(input: TxnInput, output: KvOutput | None) -> Claim:
    """Returns the claim of an operation. `output` is None if the operation never returned."""
    err, key = None if output is None else output.err, input.key or ""
    if err == "CONFLICT":
        return Claim()
    if err == "NO_KEY":
        return Claim({key: 0})
    if input.op == "get":
        if output is None:
            return Claim()
        return Claim({key: output.version or -1}, {key: output.value})  # a key that exists has no version 0
    if input.op == "put":
        versions, writes = {key: input.version}, {key: input.value}
    else:
        versions, writes = dict(input.expected), dict(input.writes)
    if err in ("STALE", "VERSION"):
        return Claim(versions, is_refused=True)
    return Claim(versions, writes=writes, may_be_refused=err in (None, "MAYBE"))
