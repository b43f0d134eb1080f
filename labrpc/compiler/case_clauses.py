"""Describes a `match` statement as an assignment and a chain of `if` statements, for recordings and reports.

    match reply:                            <subject> = reply
        case Reply(term=term) if term > 3:      if (isinstance(<subject>, Reply), term := <subject>.term, term > 3):
        case Reply(success=True):               elif (isinstance(<subject>, Reply), <subject>.success is True):

So whatever follows conditions and variables also follows patterns. Such a tree is only read, and never compiled.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator


class Subject(ast.stmt):
    """The header of a `match` statement. Its `body` has the first case, and the cases read the variable `target`."""

    _fields = "target", "value", "body"
    target: ast.Name
    value: ast.expr
    body: list[ast.stmt]


class Case(ast.If):
    """A `case` clause, which begins where its pattern does. Its `orelse` has the next case.

    Attributes:
        test: a tuple of all that the pattern tests and assigns, followed by the guard.
        subject: the header of the `match` statement.
    """

    pattern: ast.pattern
    guard: ast.expr | None
    subject: Subject

    @property
    def compares_values(self) -> bool:
        """Whether the pattern asks for more than a class or a shape."""
        return any(isinstance(node, ast.MatchValue | ast.MatchSingleton) for node in ast.walk(self.pattern))


def with_cases_as_conditions(tree: ast.Module) -> ast.Module:
    """Replaces each `match` statement in `tree` by a `Subject`, in place."""
    _Matches().visit(tree)
    return ast.fix_missing_locations(tree)


class _Matches(ast.NodeTransformer):
    def visit_Match(self, node: ast.Match) -> Subject:
        self.generic_visit(node)
        subject = ast.copy_location(Subject(), node)
        subject.target = ast.copy_location(ast.Name(f"<subject of line {node.lineno}>", ast.Store()), node.subject)
        subject.value, subject.body = node.subject, []
        for clause in reversed(node.cases):
            subject.body = [_case_of(clause, subject, later_cases=subject.body)]
        return subject


def _case_of(clause: ast.match_case, subject: Subject, later_cases: list[ast.stmt]) -> Case:
    pattern, guard = clause.pattern, clause.guard
    parts = [*_parts_of(pattern, ast.Name(subject.target.id)), *filter(None, [guard])]
    test = ast.copy_location(ast.Tuple(parts), pattern)
    case = ast.copy_location(Case(test, clause.body, later_cases), pattern)
    case.pattern, case.guard, case.subject = pattern, guard, subject
    test.end_lineno, test.end_col_offset = (guard or pattern).end_lineno, (guard or pattern).end_col_offset
    case.end_lineno, case.end_col_offset = subject.end_lineno, subject.end_col_offset  # as an `elif` does
    return case


def _parts_of(pattern: ast.pattern, value: ast.expr) -> Iterator[ast.expr]:
    """Yields what `pattern` tests and assigns if it is matched against `value`. An item stands for its container."""
    inner_patterns = [child for child in ast.iter_child_nodes(pattern) if isinstance(child, ast.pattern)]
    inner_values = dict.fromkeys(inner_patterns, value)
    match pattern:
        case ast.MatchValue(expected):
            yield ast.Compare(value, [ast.Eq()], [expected])
        case ast.MatchSingleton(constant):
            yield ast.Compare(value, [ast.Is()], [ast.Constant(constant)])
        case ast.MatchClass(cls, _, names, named_patterns):
            yield ast.Call(ast.Name("isinstance"), [value, cls])
            inner_values |= zip(named_patterns, (ast.Attribute(value, name) for name in names), strict=True)
        case ast.MatchAs(name=str(name)) | ast.MatchStar(str(name)) | ast.MatchMapping(rest=str(name)):
            yield ast.NamedExpr(ast.Name(name, ast.Store()), value)
    for inner_pattern, inner_value in inner_values.items():
        yield from _parts_of(inner_pattern, inner_value)
