"""Branch coverage of the code under test: which of its basic blocks have run.

    if reply.success:           if reply.success:
        self._advance()   -->       __hits__[7] = 1; self._advance()
                                else:
                                    __hits__[8] = 1

Each inserted assignment is a probe. It is neither a call nor a preemption point, so it does not change a run. Only
functions get probes, because the rest of a module runs at every import. `__del__` gets none, because the garbage
collector decides when it runs.
"""

from __future__ import annotations

import ast
import itertools
from collections.abc import Container, Iterable
from typing import NamedTuple

Probes = tuple[int, list[tuple[int, int, str, int]]]
"""The number of probes in a file, and (first line, last line, function, probe) for each statement, in order."""

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_LOOPS = (ast.For, ast.AsyncFor, ast.While)
_MAY_JUMP = (ast.Return, ast.Raise, ast.Break, ast.Continue, ast.While)


class Lines(NamedTuple):
    """The lines `first` to `last` of `file`, which belong to `function` (such as `Raft.start`)."""

    file: str
    first: int
    last: int
    function: str


class Coverage:
    """The probes of one bundle. They are numbered from 0. The same code gets the same numbers in every process."""

    def __init__(self) -> None:
        self.hits = bytearray()
        """1 for each probe that was hit since the last `take`. The code under test writes to it."""
        self._files: dict[str, tuple[range, list[tuple[int, int, str, int]]]] = {}

    def __len__(self) -> int:
        return len(self.hits)

    def add(self, file: str, probes: Probes) -> None:
        """Registers the `probes` of another file. `add_probes` must have numbered them starting at `len(self)`."""
        count, statements = probes
        self._files[file] = range(len(self), len(self) + count), statements
        self.hits.extend(bytes(count))

    @property
    def files(self) -> list[str]:
        """The short paths of the files under test."""
        return list(self._files)

    def probes_in(self, file: str) -> range:
        return self._files[file][0]

    def take(self) -> frozenset[int]:
        """Returns the probes that were hit since the last call, and resets them."""
        hit = frozenset(itertools.compress(itertools.count(), self.hits))
        self.hits[:] = bytes(len(self))
        return hit

    def never_ran(self, hit: Container[int]) -> list[Lines]:
        """Returns the lines whose probes are not in `hit`, in order. Adjacent statements of a function are merged."""
        found = []
        for file, (_, statements) in sorted(self._files.items()):
            for (function, has_run), group in itertools.groupby(statements, lambda row: (row[2], row[3] in hit)):
                if not has_run:
                    firsts, lasts, _, _ = zip(*group, strict=True)
                    found.append(Lines(file, min(firsts), max(lasts), function))
        return found


def add_probes(tree: ast.Module, first: int) -> Probes:
    """Adds probes to `tree` in place, numbered from `first`. The tree must already have its preemption points."""
    prober = _Prober(first)
    prober.find_functions(tree, "")
    ast.fix_missing_locations(tree)
    return prober.next_probe - first, prober.statements


class _Prober:
    def __init__(self, first: int) -> None:
        self.next_probe = first
        self.statements: list[tuple[int, int, str, int]] = []

    def find_functions(self, node: ast.AST, prefix: str) -> None:
        """Adds probes to the functions in `node`, or to `node` if it is one. `prefix` qualifies their names."""
        if isinstance(node, _FUNCTIONS):
            skipped = len(list(itertools.takewhile(_is_constant, node.body)))  # a docstring, or the `...` of a protocol
            if node.name != "__del__" and node.body[skipped:]:
                node.body[skipped:] = self._block(node.body[skipped:], prefix + node.name, node)
        elif not isinstance(node, ast.expr):
            for child in ast.iter_child_nodes(node):
                self.find_functions(child, f"{prefix}{node.name}." if isinstance(node, ast.ClassDef) else prefix)

    def _block(self, statements: list[ast.stmt], function: str, owner: ast.AST, probe: int = -1) -> list[ast.stmt]:
        """Returns `statements` with probes inserted.

        Pass `probe` if an existing probe already covers the first statement.
        """
        if not statements:
            return [self._probe(owner)]
        result: list[ast.stmt] = []
        for statement in statements:
            if probe < 0:
                probe = self.next_probe
                result.append(self._probe(statement))
            result.append(statement)
            is_compound = hasattr(statement, "body") or isinstance(statement, ast.Match)
            last = statement.lineno if is_compound else statement.end_lineno or statement.lineno
            if isinstance(statement, ast.If | ast.While):
                last = statement.test.end_lineno or last
            self.statements.append((statement.lineno, last, function, probe))
            if isinstance(statement, (*_FUNCTIONS, ast.ClassDef)):
                self.find_functions(statement, f"{function}.")
                continue
            if is_compound:
                self._descend(statement, function, probe)
            if _may_jump([statement]):
                probe = -1
        return result

    def _descend(self, statement: ast.stmt, function: str, probe: int) -> None:
        if isinstance(statement, (ast.If, *_LOOPS)):
            statement.body = self._block(statement.body, function, statement)
            if statement.orelse or not (isinstance(statement, ast.While) and isinstance(statement.test, ast.Constant)):
                statement.orelse = self._block(statement.orelse, function, statement)
        elif isinstance(statement, ast.With | ast.AsyncWith):
            statement.body = self._block(statement.body, function, statement, probe)
        elif isinstance(statement, ast.Match):
            for case in statement.cases:
                case.body = self._block(case.body, function, statement)
        elif isinstance(statement, ast.Try | ast.TryStar):
            statement.body = self._block(statement.body, function, statement, probe)
            for handler in statement.handlers:
                handler.body = self._block(handler.body, function, statement)
            if statement.handlers:
                statement.orelse = self._block(statement.orelse, function, statement)
            if statement.finalbody:
                statement.finalbody = self._block(statement.finalbody, function, statement)

    def _probe(self, at: ast.AST) -> ast.stmt:
        target = ast.Subscript(ast.Name("__hits__", ast.Load()), ast.Constant(self.next_probe), ast.Store())
        self.next_probe += 1
        return ast.copy_location(ast.Assign([target], ast.Constant(1)), at)


def _is_constant(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _may_jump(nodes: Iterable[ast.AST]) -> bool:
    """Whether `nodes` contain a jump or a `while` loop, so that the next statement may not run. Calls are ignored."""
    return any(
        isinstance(node, _MAY_JUMP)
        or (not isinstance(node, (*_FUNCTIONS, ast.expr)) and _may_jump(ast.iter_child_nodes(node)))
        for node in nodes
    )
