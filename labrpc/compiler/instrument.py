"""Adds preemption points to the code under test, so that the scheduler can preempt it anywhere that matters.

An AST pass inserts a call to `__step__()` before each statement that touches an attribute or a subscript, at the top of
each loop body, and into each comprehension. A statement such as `self.x += 1` also gets `__stepped__(value)` between
its load and its store, so that it can lose an update as on real threads. Line numbers do not change, so tracebacks show
the real source.

Some statements touch only a shared closure or global variable (see `shared_variables.py`). They get another kind of
preemption point, `__at_variable__(is_guarded, value)`. It takes no time and has its own counter, so that the step
numbers in stored runs stay valid.

Output-only statements (see `output_only.py`) get no preemption point. They run inside `with __untimed__:`, where called
functions take no time either. So adding a `print` to debug a failing run does not change the run.

`__del__` gets no preemption points, since the garbage collector may call it anywhere.

The pass also replaces set literals and set operators by insertion-ordered versions (see `deterministic_builtins.py`).
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import Any, TypeGuard

from labrpc.compiler.local_flow import DEFINITIONS, blocks_of, statements_in
from labrpc.compiler.output_only import OutputOnly, output_only_in
from labrpc.compiler.shared_variables import shared_uses
from labrpc.compiler.statement_effects import effects_in

_NO_STEP = (
    ast.FunctionDef,
    ast.AsyncFunctionDef,
    ast.ClassDef,
    ast.Import,
    ast.ImportFrom,
    ast.Global,
    ast.Nonlocal,
    ast.Pass,
    ast.Break,
    ast.Continue,
)
_BODIES = ("body", "orelse", "finalbody")
_NOT_HEADER = {*_BODIES, "handlers", "cases", "annotation"}
# These names must differ from methods: in a class body that defines `__sub__`, `__sub__(a, b)` would call that method.
_SET_OPERATORS: dict[type[ast.operator], str] = {
    ast.BitAnd: "__set_and__",
    ast.BitOr: "__set_or__",
    ast.BitXor: "__set_xor__",
    ast.Sub: "__set_sub__",
}
_SET_METHODS = {f"__{side}{name}__" for side in ("", "r") for name in ("and", "or", "xor", "sub")}
_MAY_MAKE_A_SET, _MAKES_OUTPUT = "may_make_a_set", "makes_output"
_CHANGES = ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Expr


def instrument(tree: ast.Module, output_only: OutputOnly | None = None) -> ast.Module:
    """Adds preemption points and ordered sets to `tree`, in place.

    Without `output_only`, the module is taken to be one file of a program whose other files are unknown.
    """
    output_only = output_only or output_only_in([effects_in(tree)], is_project=True)[0]
    _Expressions(steps=True).visit(tree)
    untimed = set(_outermost(tree.body, output_only.places))
    shared = shared_uses(tree, () if output_only.shares_variables else untimed)
    tree.body = _Steps(untimed, output_only, shared).definitions(tree.body)
    return ast.fix_missing_locations(tree)


def order_sets(tree: ast.Module) -> ast.Module:
    """Adds ordered sets to `tree` in place, but no preemption points. This is for libraries that run on a host."""
    return order_targets(ast.fix_missing_locations(_LibraryExpressions(steps=False).visit(tree)))


def order_targets(tree: ast.Module) -> ast.Module:
    """Rewrites statements such as `self.keys -= other` in place, so that they produce ordered sets.

    This must run after all passes that look for assignments to attributes, since it wraps `self` in a call.
    """
    for node in ast.walk(tree):
        if getattr(node, _MAY_MAKE_A_SET, False):
            target: Any = node.target  # type: ignore[attr-defined]
            target.value = call_node("__ordering_target__", target, target.value)
    return ast.fix_missing_locations(tree)


def _outermost(block: list[ast.stmt], places: frozenset[tuple[int, int]]) -> Iterator[ast.stmt]:
    """Yields the statements at `places`, without those that are inside another one."""
    for statement in block:
        if (statement.lineno, statement.col_offset) in places:
            yield statement
        else:
            for inner in [statement.body] if isinstance(statement, DEFINITIONS) else blocks_of(statement):
                yield from _outermost(inner, places)


def _evaluated(*nodes: ast.AST) -> Iterator[ast.AST]:
    """Yields `nodes` and all their descendants, except those inside a lambda, which are not evaluated yet."""
    waiting = list(nodes)
    while waiting:
        yield (node := waiting.pop())
        if not isinstance(node, ast.Lambda):
            waiting += ast.iter_child_nodes(node)


def _touch(*nodes: ast.AST) -> bool:
    """Whether one of `nodes` touches an attribute or a subscript."""
    return any(isinstance(node, ast.Attribute | ast.Subscript) for node in _evaluated(*nodes))


def _header(statement: ast.stmt) -> list[ast.AST]:
    """Returns the expressions of `statement`, without its nested blocks."""
    found: list[ast.AST] = []
    for name, value in ast.iter_fields(statement):
        if name in _NOT_HEADER:
            continue
        for node in value if isinstance(value, list) else [value]:
            if isinstance(node, ast.AST):
                found.append(node)
    return found


def call_node(name: str, at: ast.AST, *args: ast.expr) -> ast.Call:
    """Returns the call `name(*args)`, with the line number of `at`."""
    return ast.copy_location(ast.Call(ast.Name(name, ast.Load()), list(args), []), at)


def _step_before(statement: ast.stmt) -> ast.stmt:
    return ast.copy_location(ast.Expr(call_node("__step__", statement)), statement)


class _Steps:
    """Inserts preemption points between statements."""

    def __init__(self, output_only: set[ast.stmt], parts: OutputOnly, shared: dict[ast.AST, bool]) -> None:
        self._shared = shared
        self._output_only = output_only
        self._context_managers, self._unused = parts.context_managers, parts.unused

    def definitions(self, statements: list[ast.stmt]) -> list[ast.stmt]:
        """Instruments the body of a module or class. Its own statements run at import, and get no preemption points."""
        for statement in statements:
            self._descend(statement)
        return [self._untimed(node) if _has_a_call(node) else node for node in statements]

    def _descend(self, statement: ast.stmt) -> None:
        if isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef)):
            if statement.name != "__del__":
                statement.body = self._block(statement.body)
            return
        if isinstance(statement, ast.ClassDef):
            statement.body = self.definitions(statement.body)
            return
        loop = isinstance(statement, (ast.For, ast.While, ast.AsyncFor))
        for name in _BODIES:
            body = getattr(statement, name, None)
            if body:
                # A loop body needs a preemption point: if possible before a statement that is not output-only.
                owed = self._first_timed(body) or body[0] if loop and name == "body" else None
                setattr(statement, name, self._block(body, owed))
        for part in (*getattr(statement, "handlers", ()), *getattr(statement, "cases", ())):
            part.body = self._block(part.body)

    def _block(self, statements: list[ast.stmt], owed: ast.stmt | None = None) -> list[ast.stmt]:
        """Returns `statements` with preemption points inserted. The statement `owed` always gets one."""
        result: list[ast.stmt] = []
        for statement in statements:
            header = self._timed_header(statement)
            if statement is owed or _touch(*header):
                result.append(_step_before(statement))
            elif guarded := self._guarded(*header):
                point = call_node("__at_variable__", statement, ast.Constant(all(guarded)))
                result.append(ast.copy_location(ast.Expr(point), statement))
            if self._is_annotating(statement):
                for item in statement.items:  # only its header is output-only
                    item.context_expr = call_node(
                        "__untimed__", statement, call_node("__untimed__", statement), item.context_expr
                    )
                statement.body = self._block(statement.body, owed)
            else:
                if statement not in self._output_only:
                    self._split_load_and_store(statement)
                self._descend(statement)
            result.append(self._untimed(statement))
        return result

    def _untimed(self, statement: ast.stmt) -> ast.stmt:
        """Returns `statement`, inside `with __untimed__:` if it is output-only."""
        if statement not in self._output_only or _does_nothing(statement):
            return statement
        simple = (node for node in statements_in([statement]) if isinstance(node, _CHANGES) and not _does_nothing(node))
        is_unused = any((node.lineno, node.col_offset) in self._unused for node in simple)
        if is_unused and not _has_a_call(statement):  # it has no preemption point, and the race detector still sees it
            return statement
        name = ast.copy_location(ast.Name("__untimed__", ast.Load()), statement)
        untimed = ast.copy_location(ast.With([ast.withitem(name)], [statement]), statement)
        setattr(untimed, _MAKES_OUTPUT, not is_unused)
        return untimed

    def _first_timed(self, statements: list[ast.stmt]) -> ast.stmt | None:
        """Returns the first statement that is not output-only. It also looks inside `with annotate(...)` blocks."""
        timed = (node for node in statements if node not in self._output_only)
        return next(
            filter(None, (self._first_timed(node.body) if self._is_annotating(node) else node for node in timed)), None
        )

    def _is_annotating(self, statement: ast.stmt) -> TypeGuard[ast.With]:
        """Whether `statement` is a block such as `with annotate(...)`, of which at least the header is output-only."""
        if not isinstance(statement, ast.With):
            return False
        functions = (getattr(item.context_expr, "func", None) for item in statement.items)
        return all(getattr(each, "id", getattr(each, "attr", "")) in self._context_managers for each in functions)

    def _timed_header(self, statement: ast.stmt) -> list[ast.AST]:
        if isinstance(statement, _NO_STEP) or statement in self._output_only or self._is_annotating(statement):
            return []
        return _header(statement)

    def _guarded(self, *nodes: ast.AST) -> list[bool]:
        """Returns, for each use of a shared variable in `nodes`, whether a `with` statement guards that variable."""
        return [self._shared[node] for node in _evaluated(*nodes) if node in self._shared] if self._shared else []

    def _split_load_and_store(self, statement: ast.stmt) -> None:
        if not isinstance(statement, ast.Assign | ast.AnnAssign | ast.AugAssign) or (value := statement.value) is None:
            return
        stored = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
        # In `x += y`, Python loads the target before it evaluates the right side.
        loaded = stored if isinstance(statement, ast.AugAssign) else [value]
        if _touch(*stored) and _touch(*loaded):
            statement.value = call_node("__stepped__", value, value)
        elif all(_touch(*side) or self._guarded(*side) for side in (stored, loaded)):
            is_guarded = all(self._guarded(*stored, *loaded))
            statement.value = call_node("__at_variable__", value, ast.Constant(is_guarded), value)


def _does_nothing(statement: ast.stmt) -> bool:
    is_docstring = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return is_docstring or isinstance(statement, ast.Pass | ast.Global | ast.Nonlocal)


def _has_a_call(statement: ast.stmt) -> bool:
    return any(isinstance(node, ast.Call) for node in ast.walk(statement))


def makes_output(node: ast.AST) -> TypeGuard[ast.With]:
    """Whether `node` is the `with __untimed__:` around a statement that serves for output."""
    return getattr(node, _MAKES_OUTPUT, False)


class _Expressions(ast.NodeTransformer):
    """Adds preemption points to comprehensions, and ordered sets. Skips annotations: `int | None` is not a set."""

    def __init__(self, *, steps: bool) -> None:
        self._steps = steps

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        return node if node.name == "__del__" else self._function(node)

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> ast.AST:
        return self._function(node)

    def _function(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        returns, node.returns = node.returns, None
        self.generic_visit(node)
        node.returns = returns
        return node

    def visit_SetComp(self, node: ast.SetComp) -> ast.AST:
        self._comprehension(node)
        # Not a generator expression, which would turn a StopIteration from an element into a RuntimeError.
        return call_node("__ordered_set__", node, ast.copy_location(ast.ListComp(node.elt, node.generators), node))

    def visit_Set(self, node: ast.Set) -> ast.AST:
        self.generic_visit(node)
        return call_node("__ordered_set__", node, ast.copy_location(ast.List(node.elts, ast.Load()), node))

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        """Replaces set operators, which return plain sets for dict views. Arithmetic on numbers is left alone."""
        self.generic_visit(node)
        helper = _SET_OPERATORS.get(type(node.op))
        if helper is None or _is_number(node.left) or _is_number(node.right):
            return node
        return call_node(helper, node, node.left, node.right)

    def visit_AugAssign(self, node: ast.AugAssign) -> ast.AST:
        """Rewrites statements like `keys &= other.keys()`, which make an unordered set if `keys` is a dict view.

        If the target is an attribute or an item, the statement is only marked here. `order_targets` rewrites it later.
        """
        self.generic_visit(node)
        helper = _SET_OPERATORS.get(type(node.op))
        if helper is None or _is_number(node.value):
            return node
        if not isinstance(node.target, ast.Name):
            setattr(node, _MAY_MAKE_A_SET, True)
            return node
        old = ast.copy_location(ast.Name(node.target.id, ast.Load()), node.target)
        value = call_node(helper.replace("__set_", "__set_i"), node, old, node.value)
        return ast.copy_location(ast.Assign([node.target], value), node)

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        """Wraps an operator that is accessed as a method, such as `keys.__and__`, so that it returns ordered sets."""
        self.generic_visit(node)
        is_operator = node.attr in _SET_METHODS and isinstance(node.ctx, ast.Load)
        return call_node("__ordering__", node, node) if is_operator else node

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        annotation, node.annotation = node.annotation, ast.Constant(None)
        self.generic_visit(node)
        node.annotation = annotation
        return node

    def visit_arguments(self, node: ast.arguments) -> ast.AST:
        node.defaults = [self.visit(value) for value in node.defaults]
        node.kw_defaults = [self.visit(value) if value is not None else None for value in node.kw_defaults]
        return node

    def _comprehension(self, node: ast.ListComp | ast.DictComp | ast.GeneratorExp | ast.SetComp) -> ast.AST:
        self.generic_visit(node)
        if self._steps:
            node.generators[-1].ifs.insert(0, call_node("__step__", node))
        return node

    visit_ListComp = visit_DictComp = visit_GeneratorExp = _comprehension


class _LibraryExpressions(_Expressions):
    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        """Leaves `x in {1, 2}` unchanged, because Python builds that set only once."""
        if isinstance(node.ops[-1], ast.In | ast.NotIn) and isinstance(node.comparators[-1], ast.Set):
            return node
        return self.generic_visit(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """Rewrites calls like `set.add(self, x)`, where `set` normally means the ordered set.

        If `self` inherits from the builtin `set` instead, as through `typing.Set`, the call goes to the builtin.
        """
        match node:
            case ast.Call(ast.Attribute(ast.Name("set" | "frozenset") as owner) as method, [ast.Name() as first, *_]):
                method.value = call_node("__set_class__", node, owner, first)
        return self.generic_visit(node)

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        """Makes a subclass of `date` or `datetime` inherit from the real class if it names a metaclass.

        The host's versions of these classes have their own metaclass, which would conflict with the named one.
        """
        for place, base in enumerate(node.bases if node.keywords else ()):
            if getattr(base, "id", getattr(base, "attr", "")) in ("date", "datetime"):
                node.bases[place] = call_node("getattr", base, base, ast.Constant("_stands_for"), base)
        return self.generic_visit(node)


def _is_number(node: ast.expr) -> bool:
    """Whether `node` is certainly a number or a similar constant, so that an operator on it cannot produce a set."""
    if isinstance(node, ast.Constant):
        return not isinstance(node.value, str | bytes)
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
        is_of_numbers = node.func.id in ("min", "max") and any(map(_is_number, node.args))
        return is_of_numbers or node.func.id in ("len", "int", "float", "round", "abs")
    if isinstance(node, ast.BinOp):
        sides = _is_number(node.left), _is_number(node.right)
        return all(sides) if isinstance(node.op, ast.Mult | ast.Mod) else any(sides)  # [x] * 2, "%s" % 2
    return False
