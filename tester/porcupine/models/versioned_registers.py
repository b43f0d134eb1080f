"""Models of the versioned keys of etcd and Consul. A key that does not exist has the value None and version 0."""

from __future__ import annotations

from collections.abc import Callable
from operator import itemgetter
from typing import Any, NamedTuple

from tester.porcupine.model import Model, Traits
from tester.porcupine.models.keyed_requests import Reply, Request, request_model
from tester.porcupine.models.lookahead import RisingForesight
from tester.porcupine.operation_timeline import Operation


def etcd_model() -> Model:
    """Returns the model of keys whose version rises by one with each change, like etcd's `version`.

    The ops are "read", "write", and "cas", which writes if the key has the value `expected`. A `Reply` may include the
    version that was read or created.
    """
    return _model(
        _made_or_found,
        init=lambda: (0, None),
        step=_step_etcd,
        describe_state=lambda state: f"{state[1]!r} (version {state[0]})",
        describe_proof=lambda input, output: _proof(input, output, "value"),
    )


def consul_model() -> Model:
    """Returns the model of keys whose version rises by any amount with each change.

    Consul's `ModifyIndex` and etcd's `mod_revision` are such versions. The ops are "read", "write", and "cas", which
    writes if the key has the version `expected`. A `Reply` may include the version that was read or created.
    """
    return _model(
        lambda call: call.input.expected if call.input.op == "cas" and call.output.ok else _made_or_found(call),
        expects_versions=True,
        init=lambda: _Key(0, None),
        step=_step_consul,
        describe_state=lambda key: f"{key.value!r} (version {key.version}{'' if key.is_known else ' or later'})",
        describe_proof=lambda input, output: _proof(input, output, "version"),
    )


def _model(found: Callable[[Operation], int | None], *, expects_versions: bool = False, **parts: Any) -> Model:
    def fault(input: Request, output: Reply | None) -> str:
        versions = [input.expected] if expects_versions and input.op == "cas" else []
        versions += [] if output is None or output.version is None else [output.version]
        return next(
            (f"it has the version {item!r}; versions are integers" for item in versions if type(item) is not int), ""
        )

    def traits(input: Request, output: Reply | None) -> Traits:
        if input.op == "read" and output is None:
            return Traits(observer=True, total=True)
        # If versions can have gaps, even a read changes the state: it narrows down the key's version.
        return Traits(observer=not expects_versions and (input.op == "read" or not (output is None or output.ok)))

    return request_model(
        ("read", "write", "cas"),
        fault,
        traits=traits,
        foresight=lambda timeline: RisingForesight(timeline, itemgetter(0), found),
        **parts,
    )


def _made_or_found(operation: Operation) -> int | None:
    """Returns the highest version that the key can have had before `operation`. None if the answer has no version."""
    version: int | None = operation.output.version if operation.output.ok else None
    return version if version is None or operation.input.op == "read" else version - 1


def _step_etcd(state: tuple[int, Any], input: Request, output: Reply | None) -> tuple[bool, tuple[int, Any]]:
    version, value = state
    reported = None if output is None else output.version
    if input.op == "read":
        return output is None or (output.value == value and reported in (None, version)), state
    matches = input.op == "write" or bool(input.expected == value)
    if output is not None and not output.ok:
        return not matches, state
    return matches and reported in (None, version + 1), (version + 1, input.value)


class _Key(NamedTuple):
    """The state of a key. If `is_known`, the key's version is exactly `version`.

    Otherwise no answer has revealed the version yet. It is then at least `version`, and is not in `excluded`.
    """

    version: int
    value: Any
    is_known: bool = True
    excluded: frozenset[int] = frozenset()

    def may_have(self, version: int) -> bool:
        return version == self.version or (
            not self.is_known and version > self.version and version not in self.excluded
        )

    def without(self, version: int) -> _Key:
        """Returns the state after learning that the key's version is not `version`."""
        if self.is_known or version < self.version:
            return self
        least, excluded = self.version, self.excluded | {version}
        while least in excluded:
            least += 1
        return _Key(least, self.value, False, excluded)


def _step_consul(key: _Key, input: Request, output: Reply | None) -> tuple[bool, _Key]:
    reported = None if output is None else output.version
    if input.op == "read":
        fits = output is None or bool(output.value == key.value)
        return (fits, key) if reported is None else (fits and key.may_have(reported), _Key(reported, key.value))
    if output is not None and not output.ok:
        return not (key.is_known and key.version == input.expected), key.without(input.expected)
    before = input.expected if input.op == "cas" else key.version
    after = _Key(before + 1, input.value, False) if reported is None else _Key(reported, input.value)
    return key.may_have(before) and after.version > before, after


def _proof(input: Request, output: Reply, compared: str) -> str:
    if not output.ok:
        return f"the key did not have the {compared} {input.expected!r}"
    at = "" if output.version is None else f" at version {output.version}"
    if input.op == "read":
        return f"the key held {output.value!r}{at}"
    had = f" had the {compared} {input.expected!r}, and" if input.op == "cas" else ""
    return f"the key{had} was set to {input.value!r}{at}"
