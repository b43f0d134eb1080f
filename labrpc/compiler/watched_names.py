"""The names of Figure 2's variables, and the AST pass that reports assignments to them to `labrpc.virtual.watch`.

    self.commit_index = newest   -->   __assigning__(self, "commit_index", 88).commit_index = newest; __assigned__(88)

88 is the line number. `__assigning__` returns its first argument, so everything is evaluated once, in Python's order.
An augmented assignment may be preempted between its load and its store, so its right side becomes
`__storing__(value, 88)`. None of these calls is a preemption point.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from labrpc.compiler.instrument import call_node

SPELLINGS = {
    snake: (snake, f"_{snake}", camel, f"_{camel}")
    for snake, camel in (
        ("current_term", "currentTerm"),
        ("voted_for", "votedFor"),
        ("commit_index", "commitIndex"),
        ("last_applied", "lastApplied"),
    )
}
"""The attribute names that are recognized for each watched variable."""

VARIABLES = {name: variable for variable, names in SPELLINGS.items() for name in names}
"""Maps each recognized attribute name to its watched variable."""


def watch_assignments(tree: ast.Module) -> ast.Module:
    """Instruments assignments to watched variables, in place. `tree` must already have its preemption points."""
    watched: ast.Module = ast.fix_missing_locations(_Assignments().visit(tree))
    return watched


class _Assignments(ast.NodeTransformer):
    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        return node if node.name == "__del__" else self.generic_visit(node)

    def visit_Assign(self, node: ast.Assign) -> list[ast.stmt]:
        return _with_calls(node, node.targets)

    def visit_AnnAssign(self, node: ast.AnnAssign) -> list[ast.stmt]:
        return _with_calls(node, [node.target] if node.value else [])

    def visit_AugAssign(self, node: ast.AugAssign) -> list[ast.stmt]:
        if any(_watched([node.target])):
            node.value = call_node("__storing__", node.value, node.value, ast.Constant(node.lineno))
        return _with_calls(node, [node.target])


def _with_calls(statement: ast.stmt, targets: list[ast.expr]) -> list[ast.stmt]:
    watched, line = list(_watched(targets)), ast.Constant(statement.lineno)
    for target in watched:
        target.value = call_node("__assigning__", target.value, target.value, ast.Constant(target.attr), line)
    if not watched:
        return [statement]
    return [statement, ast.copy_location(ast.Expr(call_node("__assigned__", statement, line)), statement)]


def _watched(targets: list[ast.expr]) -> Iterator[ast.Attribute]:
    for target in targets:
        if isinstance(target, ast.Tuple | ast.List):
            yield from _watched(target.elts)
        elif isinstance(target, ast.Attribute) and target.attr in VARIABLES:
            yield target
