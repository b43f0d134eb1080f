"""The AST pass that reports each executed statement, and each write, to `labrpc.analysis.recording`.

    self.term = 3            -->   __ran__("raft/raft.py:88"); __owner__(self).term = 3; __wrote__(None, 1)
    self.log.append(entry)   -->   __ran__("raft/raft.py:89"); __wrote__(__owner__(self.log).append(entry), 1)
    return Reply(term)       -->   __ran__("raft/raft.py:90"); return __made__(Reply(term))

`__owner__` records an object that is about to change, and `__wrote__(value, n)` examines the last n such objects. These
hooks return their first argument, so everything is evaluated once and in Python's order. None is a preemption point.
"""

from __future__ import annotations

import ast

from labrpc.hosts.code.instrument import call_node

__all__ = ["CHANGING_METHODS", "ENTER", "LEAVE", "record_lines"]

ENTER, LEAVE = "(", ")"
"""The arguments of `__ran__` at the start and the end of a function. Generators report neither."""

CHANGING_METHODS = frozenset({
    "add", "append", "appendleft", "clear", "difference_update", "discard", "extend", "extendleft", "insert",
    "intersection_update", "move_to_end", "pop", "popitem", "popleft", "remove", "reverse", "rotate", "setdefault",
    "sort", "subtract", "symmetric_difference_update", "update",
})  # fmt: skip
_CHANGING_FUNCTIONS = frozenset(
    {"delattr", "heapify", "heappop", "heappush", "heappushpop", "heapreplace", "insort", "setattr", "shuffle"}
)
"""Functions that mutate their first argument."""
_COPYING = frozenset({"replace", "_replace"})


def record_lines(tree: ast.Module, file: str) -> ast.Module:
    """Instruments the statements of `tree` in place. The tree must have its preemption points. `file` is its path."""
    _Lines(file).visit(tree)
    return ast.fix_missing_locations(tree)


class _Lines(ast.NodeTransformer):
    def __init__(self, file: str) -> None:
        self._file = file
        self._is_in_function = False

    def visit(self, node: ast.AST) -> ast.AST | list[ast.stmt]:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            return self._definition(node)
        if isinstance(node, ast.With) and _is_untimed(node.items[0].context_expr):  # an output-only statement
            return self._statement(node) if self._is_in_function else node
        self.generic_visit(node)
        if not self._is_in_function:
            return node
        if isinstance(node, ast.Call):
            return _recorded_call(node)
        return self._statement(node) if isinstance(node, ast.stmt) else node

    def _definition(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) -> ast.AST:
        if node.name != "__del__":
            before, self._is_in_function = self._is_in_function, not isinstance(node, ast.ClassDef)
            node.body = self.generic_visit(ast.Module(node.body, [])).body  # type: ignore[attr-defined]
            if self._is_in_function and not any(isinstance(sub, ast.Yield | ast.YieldFrom) for sub in ast.walk(node)):
                enter, leave = (ast.Expr(call_node("__ran__", node, ast.Constant(mark))) for mark in (ENTER, LEAVE))
                first = int(ast.get_docstring(node) is not None)
                node.body[first:] = [
                    ast.Try(
                        [enter, *(node.body[first:] or self._statement(ast.copy_location(ast.Pass(), node.body[0])))],
                        [],
                        [],
                        [leave],
                    )
                ]
            self._is_in_function = before
        return node

    def _statement(self, node: ast.stmt) -> list[ast.stmt]:
        if isinstance(node, ast.Global | ast.Nonlocal | ast.Try):
            return [node]
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):  # a docstring has to stay first
            return [node]
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call) and _name(node.value) in _HOOKS:
            return [node]
        ran = ast.copy_location(ast.Expr(call_node("__ran__", node, ast.Constant(f"{self._file}:{node.lineno}"))), node)
        if isinstance(node, ast.While) and not isinstance(node.test, ast.Constant):  # record the test in each iteration
            node.test = ast.copy_location(ast.BoolOp(ast.Or(), [ran.value, node.test]), node.test)
            return [node]
        owners = sum(map(_wrap_owners, _targets(node)))
        if not owners:
            return [ran, node]
        wrote = call_node("__wrote__", node, ast.Constant(None), ast.Constant(owners))
        return [ran, node, ast.copy_location(ast.Expr(wrote), node)]


_HOOKS = frozenset({"__step__", "__at_variable__", "__assigned__"})


def _targets(node: ast.stmt) -> list[ast.expr]:
    if isinstance(node, ast.Assign | ast.Delete):
        return node.targets
    return [node.target] if isinstance(node, ast.AugAssign | ast.AnnAssign) and node.value else []


def _wrap_owners(target: ast.expr) -> int:
    """Wraps the objects that an assignment to `target` changes in `__owner__` calls. Returns how many it wrapped."""
    if isinstance(target, ast.Tuple | ast.List):
        return sum(map(_wrap_owners, target.elts))
    if not isinstance(target, ast.Attribute | ast.Subscript):
        return 0
    above = _wrap_owners(target.value) if isinstance(target.value, ast.Subscript) else 0  # it may be a defaultdict
    target.value = call_node("__owner__", target.value, target.value)
    return above + 1


def _recorded_call(call: ast.Call) -> ast.expr:
    name = _name(call)
    if name in CHANGING_METHODS and isinstance(call.func, ast.Attribute):
        return call_node("__wrote__", call, call, ast.Constant(_wrap_owners(call.func)))
    if name in _CHANGING_FUNCTIONS and call.args and not isinstance(call.args[0], ast.Starred):
        call.args[0] = call_node("__owner__", call, call.args[0])
        return call_node("__wrote__", call, call, ast.Constant(1))
    return call_node("__made__", call, call) if name.lstrip("_")[:1].isupper() or name in _COPYING else call


def _name(call: ast.Call) -> str:
    function = call.func
    return function.id if isinstance(function, ast.Name) else getattr(function, "attr", "")


def _is_untimed(node: ast.expr) -> bool:
    return isinstance(node, ast.Name) and node.id == "__untimed__"
