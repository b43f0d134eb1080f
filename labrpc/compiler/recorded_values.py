"""The AST pass that reports values and branch decisions to `labrpc.analysis.recording`, for quoting in reports.

    def take(self, args):       -->   __saw__(args, site, "args") at the start of the function
    if args.size < self.limit:  -->   if __saw__(args.size, site, "args.size") < __saw__(self.limit, site, "limit"):
                                      and __saw__(True or False, site, DECISION) at the start of each branch
    count = len(items)          -->   __saw__(count, site, "count") after the statement
    return reply                -->   return __saw__(reply, site, RESULT)
    match reply:                -->   match __saw__(reply, site, "reply"):  and each `case` is recorded like an `if`

As a fourth argument, `__saw__` gets the number of an operand or of a function's argument, counted from 1, and 0 for any
other value. If an operand or an argument is an object, only its class is recorded, which is cheap. `__saw__` returns
its first argument and is not a preemption point.

This pass runs after the passes that report statements and accesses, so that they do not see its calls. It finds the
original expressions by their positions in the source.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator

from labrpc.compiler.case_clauses import Case, Subject, with_cases_as_conditions
from labrpc.compiler.instrument import call_node, makes_output
from labrpc.compiler.recorded_lines import ENTER, key_of, untaken_case

DECISION, RESULT = "<decision>", "<result>"
"""Labels for `__saw__`: a branch or loop iteration begins; a value is returned."""

_Function = ast.FunctionDef | ast.AsyncFunctionDef
_Place = tuple[int, int, int | None, int | None]
_CONDITIONS = ast.Compare, ast.BoolOp, ast.IfExp
_OPERATORS = (*_CONDITIONS, ast.UnaryOp, ast.BinOp, ast.Tuple, ast.List, ast.Set)
_RUN_LATER = ast.Lambda, ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp
"""Expressions whose parts are evaluated later, or many times."""


def record_values(tree: ast.Module, original: ast.Module, file: str) -> ast.Module:
    """Adds `__saw__` calls to `tree`, in place. `original` is the uninstrumented tree, and `file` its short path."""
    _Values(with_cases_as_conditions(original), file).visit(tree)
    return ast.fix_missing_locations(tree)


def label_of(expression: ast.expr, neighbours: Iterable[ast.expr] = ()) -> str:
    """Returns the name under which reports show the value of `expression`.

    The name has no `self.`, unless one of `neighbours` would then have the same name, as in `term > self.term`.
    """
    text = _text_of(expression)
    label = text.replace("self.", "")
    is_ambiguous = any(other != text and other.replace("self.", "") == label for other in map(_text_of, neighbours))
    return text if is_ambiguous else label


def condition_of(statement: ast.stmt) -> ast.expr | None:
    """Returns the test or the guard of `statement`, or else the only condition within the value that it computes."""
    if isinstance(statement, Case):
        return statement.guard
    if isinstance(statement, ast.If | ast.While | ast.Assert):
        return statement.test
    conditions = list(_conditions_in(getattr(statement, "value", None)))
    return conditions[0] if len(conditions) == 1 else None


def _conditions_in(node: ast.AST | None) -> Iterator[ast.expr]:
    if isinstance(node, _CONDITIONS):
        yield node
    elif node is not None and not isinstance(node, _RUN_LATER):
        for child in ast.iter_child_nodes(node):
            yield from _conditions_in(child)


def operands_of(statement: ast.stmt) -> list[ast.expr]:
    """Returns the parts of the statement's condition whose values are recorded, from left to right."""
    condition = condition_of(statement)
    return [] if condition is None else list(_operands(condition))


def _text_of(expression: ast.expr) -> str:
    named = expression.target if isinstance(expression, ast.NamedExpr) else expression
    if isinstance(named, ast.Call) and len(ast.unparse(named)) > 32:
        named = ast.Call(named.func, [ast.Name("…")], [])
    return ast.unparse(named)


class _Values(ast.NodeTransformer):
    def __init__(self, original: ast.Module, file: str) -> None:
        self._file = file
        self._labels: dict[_Place, tuple[ast.stmt, str, int]] = {}
        """(statement, label, number of the operand) for each expression to record, by source position."""
        self._statements: dict[tuple[_Place, type], ast.stmt] = {}
        self._cases: dict[_Place, Case] = {}
        """The cases by the positions of their patterns."""
        for statement in _statements_in_functions(original, is_inside=False):
            self._statements[_place(statement), _kind_of(statement)] = statement
            if isinstance(statement, Case):
                self._cases[_place(statement.pattern)] = statement
            for node, label, operand in _recorded(statement):
                self._labels[_place(node)] = statement, label, operand

    def visit(self, node: ast.AST) -> ast.AST | list[ast.stmt]:
        if isinstance(node, ast.expr):
            # Other passes give their calls the position of what they wrap. The outermost has the same value.
            found = self._labels.pop(_place(node), None) if hasattr(node, "lineno") else None
            self.generic_visit(node)
            return node if found is None else self._saw(node, node, *found)
        if makes_output(node):
            return node
        self.generic_visit(node)
        if isinstance(node, ast.Match):
            node.cases = [*self._with_decisions(clause) for clause in node.cases]
        if not isinstance(node, ast.stmt) or not self._is_known(node):
            return node
        original = self._statements.pop((_place(node), _kind_of(node)))
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                self._mark_arguments(node)
            case ast.If() | ast.While():
                node.body.insert(0, self._mark(node, ast.Constant(True), DECISION))
                node.orelse.insert(0, self._mark(node, ast.Constant(False), DECISION))
            case ast.For() | ast.AsyncFor():
                node.body[:0] = self._mark(node, ast.Constant(True), DECISION), *self._variables(node, node.target)
        match original:
            case ast.Assign([target, *_]) | ast.AugAssign(target) | ast.AnnAssign(target, _, ast.expr()):
                return [node, *self._variables(node, target)]
        return node

    def _is_known(self, node: ast.stmt) -> bool:
        return hasattr(node, "lineno") and (_place(node), _kind_of(node)) in self._statements

    def _with_decisions(self, clause: ast.match_case) -> list[ast.match_case]:
        """Marks the start of the clause's body, and adds a clause that marks its failure."""
        case = self._cases.get(_place(clause.pattern))
        if case is None:  # `record_lines` has added the clause
            return [clause]
        clause.body.insert(0, self._mark(case, ast.Constant(True), DECISION))
        clause.guard = clause.guard or ast.Constant(True)  # or else Python would refuse any clause after `case _:`
        return [clause, untaken_case(self._saw(case, ast.Constant(False), case, DECISION, 0))]

    def _mark_arguments(self, function: _Function) -> None:
        """Inserts a `__saw__` call for each argument of `function`, right after its `ENTER` mark.

        A function that has no such mark is skipped.
        """
        match function.body[-1]:
            case ast.Try([ast.Expr(ast.Call(ast.Name("__ran__"), [ast.Constant(mark)])), *_] as body) if mark == ENTER:
                names = [node.arg for node in ast.iter_child_nodes(function.args) if isinstance(node, ast.arg)]
                names = [name for name in names if name not in ("self", "cls")]
                body[1:1] = (
                    self._mark(function, ast.Name(name, ast.Load()), name, number)
                    for number, name in enumerate(names, 1)
                )

    def _variables(self, statement: ast.stmt, target: ast.expr) -> Iterator[ast.stmt]:
        for node in ast.walk(target):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store) and node.id != "_":
                yield self._mark(statement, ast.Name(node.id, ast.Load()), node.id)

    def _mark(self, statement: ast.stmt, value: ast.expr, label: str, operand: int = 0) -> ast.stmt:
        return ast.copy_location(ast.Expr(self._saw(statement, value, statement, label, operand)), statement)

    def _saw(self, at: ast.AST, value: ast.expr, statement: ast.stmt, label: str, operand: int) -> ast.expr:
        site = ast.Constant(key_of(self._file, statement))
        return call_node("__saw__", at, value, site, ast.Constant(label), ast.Constant(operand))


def _kind_of(statement: ast.stmt) -> type:
    """Tells a statement from the hooks that share its position. `instrument` turns `votes |= more` into an `Assign`."""
    return ast.Assign if isinstance(statement, ast.AugAssign) else type(statement)


def _place(node: ast.expr | ast.stmt | ast.pattern) -> _Place:
    line, column = vars(node).get("start_in_source", (node.lineno, node.col_offset))  # another pass may have moved it
    return line, column, node.end_lineno, node.end_col_offset


def _statements_in_functions(node: ast.AST, *, is_inside: bool) -> Iterator[ast.stmt]:
    """Yields function definitions and their statements. Skips `__del__`, which may run at any time."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.expr) or getattr(child, "name", "") == "__del__":
            continue
        is_function = isinstance(child, _Function)
        if isinstance(child, ast.stmt) and (is_inside or is_function):
            yield child
        yield from _statements_in_functions(
            child, is_inside=is_function or (is_inside and not isinstance(child, ast.ClassDef))
        )


def _recorded(statement: ast.stmt) -> Iterator[tuple[ast.expr, str, int]]:
    """Yields (expression, label, number of the operand) for each expression in `statement` that is to be recorded."""
    operands = operands_of(statement)
    neighbours = [*operands, *getattr(statement, "targets", ())]
    yield from ((operand, label_of(operand, neighbours), number) for number, operand in enumerate(operands, 1))
    match statement:
        case ast.Return(ast.expr() as result) if not isinstance(result, ast.Constant):
            yield result, RESULT, 0
        case ast.Assign([ast.Attribute() | ast.Subscript() as target], result) if not isinstance(result, ast.Constant):
            yield result, label_of(target, operands), 0
        case Subject(value=value):
            for part in value.elts if isinstance(value, ast.Tuple) else [value]:
                if not isinstance(part, ast.Constant | ast.Starred):
                    yield part, label_of(part), 0


def _operands(node: ast.expr) -> Iterator[ast.expr]:
    if isinstance(node, ast.IfExp):
        yield from _operands(node.test)
    elif isinstance(node, _OPERATORS):
        for child in ast.iter_child_nodes(node):
            if isinstance(child, ast.expr):
                yield from _operands(child)
    elif isinstance(node, ast.Name | ast.Attribute | ast.Subscript | ast.Call | ast.NamedExpr | ast.Await):
        yield node
