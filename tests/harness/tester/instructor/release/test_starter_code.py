"""The starter code has the interfaces of the reference solution."""

from __future__ import annotations

import ast

import pytest

from tester.instructor.release.skeleton_files import starter_code
from tests.harness.conftest import ROOT

STARTER_CODE = starter_code(ROOT)


def interface_of(source: bytes) -> dict[str, str]:
    """Returns the signature of each function and class, and the type of each field, by its dotted name."""
    interface = {}

    def add(statements: list[ast.stmt], prefix: str) -> None:
        for node in statements:
            match node:
                case ast.FunctionDef(name=name, args=arguments, returns=returns, decorator_list=decorators):
                    interface[prefix + name] = str([*map(ast.unparse, (*decorators, arguments, returns))])
                case ast.ClassDef(name=name, bases=bases, body=body, decorator_list=decorators):
                    interface[prefix + name] = str([*map(ast.unparse, (*decorators, *bases))])
                    add(body, f"{name}.")
                case ast.AnnAssign(target=ast.Name(id=name)) if prefix:
                    interface[prefix + name] = ast.unparse(node)

    add(ast.parse(source).body, "")
    return interface


@pytest.mark.parametrize("file", [file for file in STARTER_CODE if not file.endswith("__init__.py")])
def test_each_signature_is_that_of_the_reference(file):
    # The starter code keeps this looser type, because any change to it gives students a conflict in `git pull`.
    starter = interface_of(STARTER_CODE[file].replace(b"apply_ch: queue.Queue[Any]", b"apply_ch: Queue[ApplyMsg]"))
    reference = interface_of((ROOT / file).read_bytes())
    assert starter
    assert starter == {name: reference.get(name) for name in starter}
