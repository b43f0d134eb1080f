"""Which mistakes that nobody chose does a hunt find? `python -m benchmarks.mechanical_mutants [NAME …]`.

Mutants are drawn from all places of a design where a comparison can be flipped, a condition or a statement dropped,
or a lock released early. Each is hunted in the parts of its design. Many survivors are harmless, so read them:
`--keep DIR` writes their solutions. A NAME is a design of tests/correct, or one of its mutants, such as `many-locks-7`.

The operators are ours because mutmut and Cosmic Ray have none for locks, and run a test suite in their own way.
"""

from __future__ import annotations

import ast
import random
import shutil
from collections import defaultdict
from collections.abc import Iterator
from copy import copy
from itertools import chain, zip_longest
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated, NamedTuple

import typer

from tester.clusters.run import Options
from tester.engine.graded import graded_tests
from tester.instructor.correct_designs import Variant, load_all
from tester.parts import packages_of
from tester.tools.hunt.search import hunt_graded

ROOT = Path(__file__).parent.parent
DESIGNS = ["a-thread-a-call", "many-locks", "store-with-batches"]

_FLIPS: dict[type, list[type[ast.cmpop]]] = {
    ast.Lt: [ast.LtE, ast.Gt],
    ast.LtE: [ast.Lt, ast.Gt],
    ast.Gt: [ast.GtE, ast.Lt],
    ast.GtE: [ast.Gt, ast.Lt],
    ast.Eq: [ast.NotEq],
    ast.NotEq: [ast.Eq],
    ast.Is: [ast.IsNot],
    ast.IsNot: [ast.Is],
}


class Mutation(NamedTuple):
    """In `file`, `code` takes the place of `node`."""

    file: Path
    kind: str
    node: ast.stmt | ast.expr
    code: str

    def __str__(self) -> str:
        told = f"{ast.unparse(self.node)} -> {self.code}"
        if isinstance(self.node, ast.With):
            told = f"before {self.code.rpartition('#')[2].splitlines()[0].strip()}"
        return f"{self.file}:{self.node.lineno} {self.kind}: {' '.join(told.split())}"

    def apply(self, solution: Path) -> None:
        node, path = self.node, solution / self.file
        lines = path.read_bytes().splitlines(keepends=True)
        start = sum(map(len, lines[: node.lineno - 1])) + node.col_offset
        end = sum(map(len, lines[: (node.end_lineno or 0) - 1])) + (node.end_col_offset or 0)
        text, code = b"".join(lines), self.code.replace("\n", "\n" + " " * node.col_offset)
        path.write_bytes(text[:start] + code.encode() + text[end:])


def changes(node: ast.AST) -> Iterator[tuple[str, str]]:
    """(kind, code) for each way to mutate `node`."""
    match node:
        case ast.Compare(left, [operator], right):
            for other in _FLIPS.get(type(operator), ()):
                yield "flipped comparison", ast.unparse(ast.Compare(left, [other()], right))
        case ast.BoolOp(operator, values):
            for dropped in values:
                rest = [each for each in values if each is not dropped]
                yield "dropped condition", f"({ast.unparse(ast.BoolOp(operator, rest))})"
        case ast.Assign([ast.Attribute() | ast.Subscript()]) | ast.AugAssign() | ast.Expr(ast.Call()) | ast.Delete():
            yield "dropped statement", "pass"
        case ast.Return(None) | ast.Continue() | ast.Break():
            yield "dropped statement", "pass"
        case ast.With(body=body):
            for held in range(1, len(body)):
                shorter = copy(node)
                shorter.body = body[:held]
                rest_of_it = "\n".join(map(ast.unparse, body[held:]))
                yield "lock released early", f"{ast.unparse(shorter)}\n# line {body[held].lineno}\n{rest_of_it}"


def drawn(design: Variant, count: int) -> list[Mutation]:
    """The kinds take turns. Constructors are left out: a field that is missing fails at once."""
    kinds: dict[str, list[Mutation]] = defaultdict(list)
    for path in sorted(design.folder.glob("*/*.py")):
        functions = (each for each in ast.walk(ast.parse(path.read_bytes())) if isinstance(each, ast.FunctionDef))
        for node in dict.fromkeys(node for each in functions if each.name != "__init__" for node in ast.walk(each)):
            for kind, code in changes(node):
                assert isinstance(node, ast.stmt | ast.expr)
                kinds[kind].append(Mutation(path.relative_to(design.folder), kind, node, code))
    for mutations in kinds.values():
        random.Random(design.name).shuffle(mutations)
    placed = sorted((place, kind) for kind, mutations in kinds.items() for place in range(len(mutations)))
    return [kinds[kind][place] for place, kind in placed[:count]]


def hunted(design: Variant, solution: Path, seconds: float) -> str:
    """What a hunt finds in the parts that are about the design's own package; "" if nothing."""
    above_raft = {part: set(packages_of(part)) - {"raft"} for part in design.parts}
    parts = [part for part in design.parts if above_raft[part] == above_raft[design.parts[0]]]
    in_turns = chain.from_iterable(zip_longest(*map(graded_tests, parts)))
    tests = [test.name for test in in_turns if test and test.name not in design.lacks]
    hunt = hunt_graded(tests, Options(solution=solution), seconds=seconds, seed=1)
    if hunt.finding is None:
        return f"{hunt.endless[0].target.name} does not end" if hunt.endless else ""
    trial, outcome = hunt.finding
    return (
        f"{hunt.cpu_s:.1f} s, {trial.target.name}, seed {trial.seed}: {outcome.verdict and outcome.verdict.text:.100}"
    )


def main(
    names: Annotated[list[str] | None, typer.Argument()] = None,
    count: int = 50,
    seconds: float = 20,
    keep: Path | None = None,
) -> None:
    found, wanted = [], names or DESIGNS
    for design in load_all(ROOT)[1:]:
        for number, mutation in enumerate(drawn(design, count), 1):
            name = f"{design.name}-{number}"
            if name not in wanted and design.name not in wanted:
                continue
            with TemporaryDirectory() as folder:
                solution = design.plant(ROOT, Path(folder, name))
                mutation.apply(solution)
                found.append(hunted(design, solution, seconds))
                if keep and not found[-1]:
                    shutil.copytree(solution, keep / name, dirs_exist_ok=True)
            print(f"{name}: {mutation}\n    {found[-1] or 'SURVIVES'}", flush=True)
    print(f"{sum(map(bool, found))} of {len(found)} found")


if __name__ == "__main__":
    typer.run(main)
