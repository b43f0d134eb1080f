"""The AST pass that reports each executed statement, and each write, to `labrpc.analysis.recording`.

    self.term = 3            -->   __ran__("raft/raft.py:88@8"); __owner__(self).term = 3; __wrote__(None, 1)
    self.log.append(entry)   -->   __ran__("raft/raft.py:89@8"); __wrote__(__owner__(self.log).append(entry), 1)
    return Reply(term)       -->   __ran__("raft/raft.py:90@8"); return __made__(Reply(term))
    channel.put(message)     -->   __ran__("raft/raft.py:91@8"); channel.put(__queues__(message))
    yield entry              -->   __ran__("raft/raft.py:92@8"); yield from __yields__(entry)
    case Reply():            -->   case _ if __ran__("raft/raft.py:93@17"): pass; case Reply():
    print(self.last())       -->   with __unlisted__(): print(self.last())

`__owner__` records an object that is about to change, and `__wrote__(value, n)` examines the last n such objects. These
hooks return their first argument, so everything is evaluated once and in Python's order. None is a preemption point.

Output is left out of the trail, with all that it calls, and so is a decorator that only passes a call on. So
neither can take the place of a line that matters in a report.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from labrpc.compiler.instrument import call_node, makes_output
from labrpc.compiler.local_flow import blocks_of, header_of

ENTER, LEAVE = "(", ")"
"""The arguments of `__ran__` at the start and the end of a function. Asynchronous generators report neither."""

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


def key_of(file: str, statement: ast.stmt | ast.pattern) -> str:
    """Returns the name of a statement or a `case` in a trail. It has the column, since a line may have several."""
    return f"{file}:{statement.lineno}@{statement.col_offset}"


def site_of(key: str) -> str:
    """Returns the `file:line` of the statement that `key` names."""
    return key.rpartition("@")[0]


def untaken_case(guard: ast.expr) -> ast.match_case:
    """Returns a clause that only evaluates `guard` when the cases above it have failed. The guard must be false."""
    return ast.match_case(ast.MatchAs(), guard, [ast.Pass()])


class _Lines(ast.NodeTransformer):
    def __init__(self, file: str) -> None:
        self._file = file
        self._function: ast.FunctionDef | ast.AsyncFunctionDef | None = None

    def visit(self, node: ast.AST) -> ast.AST | list[ast.stmt]:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            return self._definition(node)
        self.generic_visit(node)
        if makes_output(node):
            node.items.append(ast.withitem(call_node("__unlisted__", node)))
        if self._function is None or (isinstance(node, ast.With) and _is_untimed(node.items[0].context_expr)):
            return node
        if isinstance(node, ast.Call):
            return _recorded_call(node)
        if isinstance(node, ast.Yield | ast.YieldFrom) and isinstance(self._function, ast.FunctionDef):
            arguments = node.value or ast.Constant(None), ast.Constant(isinstance(node, ast.YieldFrom))
            return ast.copy_location(ast.YieldFrom(call_node("__yields__", node, *arguments)), node)
        return self._statement(node) if isinstance(node, ast.stmt) else node

    def _definition(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) -> ast.AST:
        if node.name == "__del__":  # the garbage collector decides when it runs, so it belongs to no call
            return node
        outer = self._function
        self._function = None if isinstance(node, ast.ClassDef) or (outer and _only_passes_on(node, outer)) else node
        node.body = self.generic_visit(ast.Module(node.body, [])).body  # type: ignore[attr-defined]
        # `visit` has just replaced the yields of an ordinary generator, so only an asynchronous one has any left.
        if self._function and not any(isinstance(part, ast.Yield) for part in _own_nodes(node.body)):
            self._mark_entry_and_exit(self._function)
        self._function = outer
        return node

    def _mark_entry_and_exit(self, function: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
        enter, leave = (ast.Expr(call_node("__ran__", function, ast.Constant(mark))) for mark in (ENTER, LEAVE))
        first = 0 if ast.get_docstring(function) is None else 1
        body = function.body[first:] or self._statement(ast.copy_location(ast.Pass(), function.body[0]))
        function.body[first:] = [ast.Try([enter, *body], [], [], [leave])]

    def _statement(self, node: ast.stmt) -> list[ast.stmt]:
        if isinstance(node, ast.Global | ast.Nonlocal | ast.Try | ast.TryStar):
            return [node]
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):  # a docstring has to stay first
            return [node]
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call) and _name(node.value) in _HOOKS:
            return [node]
        ran = ast.copy_location(ast.Expr(self._ran(node)), node)
        if isinstance(node, ast.Match):
            node.cases = [*(untaken_case(self._ran(case.pattern)), case) for case in node.cases]
        if isinstance(node, ast.While) and not isinstance(node.test, ast.Constant):  # record the test in each iteration
            node.test = ast.copy_location(ast.BoolOp(ast.Or(), [ran.value, node.test]), node.test)
            return [node]
        owners = sum(map(_wrap_owners, _targets(node)))
        if not owners:
            return [ran, node]
        wrote = call_node("__wrote__", node, ast.Constant(None), ast.Constant(owners))
        return [ran, node, ast.copy_location(ast.Expr(wrote), node)]

    def _ran(self, node: ast.stmt | ast.pattern) -> ast.Call:
        return call_node("__ran__", node, ast.Constant(key_of(self._file, node)))


_HOOKS = frozenset({"__step__", "__at_variable__", "__assigned__"})


def _only_passes_on(
    inner: ast.FunctionDef | ast.AsyncFunctionDef, outer: ast.FunctionDef | ast.AsyncFunctionDef
) -> bool:
    """Whether `inner` is a decorator's wrapper that only prints, locks and calls the decorated function."""
    nodes = list(_own_nodes(inner.body))
    called = {_name(node) for node in nodes if isinstance(node, ast.Call)} - _HOOKS - {"acquire", "release"}
    decides = any(isinstance(node, ast.If | ast.While | ast.For | ast.Match) for node in nodes)
    stores = any(isinstance(node, ast.Attribute | ast.Subscript) and type(node.ctx) is not ast.Load for node in nodes)
    return len(called) == 1 and called == {arg.arg for arg in outer.args.args} and not (decides or stores)


def _own_nodes(body: list[ast.stmt]) -> Iterator[ast.AST]:
    """Yields the nodes of a function's `body`, without its output and the bodies of inner functions."""
    for statement in body:
        if not makes_output(statement):
            waiting: list[ast.AST] = [statement]
            while waiting:
                yield (node := waiting.pop())
                waiting += header_of(node)
            for block in blocks_of(statement):
                yield from _own_nodes(block)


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
    has_a_first_argument = bool(call.args) and not isinstance(call.args[0], ast.Starred)
    if name in ("put", "put_nowait") and has_a_first_argument:
        call.args[0] = call_node("__queues__", call.args[0], call.args[0])
    if name in _CHANGING_FUNCTIONS and has_a_first_argument:
        call.args[0] = call_node("__owner__", call, call.args[0])
        return call_node("__wrote__", call, call, ast.Constant(1))
    return call_node("__made__", call, call) if name.lstrip("_")[:1].isupper() or name in _COPYING else call


def _name(call: ast.Call) -> str:
    function = call.func
    return function.id if isinstance(function, ast.Name) else getattr(function, "attr", "")


def _is_untimed(node: ast.expr) -> bool:
    return isinstance(node, ast.Name) and node.id == "__untimed__"
