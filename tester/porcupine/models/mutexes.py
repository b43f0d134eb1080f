"""The model of locks."""

from __future__ import annotations

from tester.porcupine.model import Model, Traits
from tester.porcupine.models.keyed_requests import request_model


def mutex_model() -> Model:
    """Returns the model of locks that start free. The operations are `Request("acquire")` and `Request("release")`."""
    return request_model(
        ("acquire", "release"),
        init=bool,
        step=lambda held, input, _: (held == (input.op == "release"), not held),
        describe_state=lambda held: "held" if held else "free",
        describe_proof=lambda input, _: (
            f"the lock went from {'free to held' if input.op == 'acquire' else 'held to free'}"
        ),
        traits=lambda input, _: Traits(only_in=input.op == "release", changes_in=input.op == "release"),
    )
