"""Summarizes what each statement of a file reads, writes and calls, for `output_only.py`.

A summary depends only on its own file, so it can be cached. Variables are named as in `variable_names.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from msgspec import Struct

from labrpc.compiler.local_flow import (
    DEFINITIONS,
    assigned_by,
    blocks_of,
    header_of,
    reaching_assignments,
    statements_in,
)
from labrpc.compiler.variable_names import LIBRARY, SELF, Scope, last_name

ACTS, RAISES, RETURNS = "acts", "raises", "returns"
DATA, NESTED_DATA, CLASS = "<data>", "<nested data>", "<class>"
"""Values: a new string or container; a new container of such values; a class of the program, or an object of it."""

_DATA_MAKERS = frozenset(
    "list dict set sorted str int float len bytearray deque Counter OrderedDict defaultdict StringIO count".split()  # noqa: SIM905
)
_COMPREHENSIONS = ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp
_LOOPS = ast.For, ast.While, ast.AsyncFor
_CAPTURED = "^"
"""The suffix of a local variable where an inner function reads it. That may happen after any of its assignments."""


class Call(Struct, array_like=True):
    """A call, or an assignment to an attribute or an item of some object other than `self`.

    Attributes:
        name: the function's name. For an assignment it is "=", followed by the attribute if there is one.
        path: the variables through which the function or the target is reached.
        receiver: the variable that holds the object, or "" if the function is no method.
        is_deep: whether the object is an item of `receiver`, and not `receiver` itself.
        is_used: whether the statement uses the result.
        arguments: the variable that holds each positional argument.
    """

    name: str
    path: tuple[str, ...]
    receiver: str
    is_deep: bool = False
    is_used: bool = False
    arguments: tuple[str, ...] = ()


class Effects(Struct, array_like=True):
    """What a statement does, without the blocks inside it.

    Attributes:
        place: its line and column.
        function: the name by which its function is called. For a constructor, that is the name of the class.
        owner: the name of the class or function around its function.
        private: the prefixes of the variables that no caller can see: its function's, and a new object's attributes.
        kind: `ACTS` if it matters in any program, `RAISES`, `RETURNS` if it returns or yields a value, or "".
        needs: the indices of the statements in its function that supply its values, or decide whether it runs.
    """

    place: tuple[int, int]
    function: str
    owner: str
    private: tuple[str, ...]
    kind: str = ""
    needs: set[int] = set()
    reads: set[str] = set()
    writes: set[str] = set()
    calls: list[Call] = []
    is_loop: bool = False
    keeps_an_argument: bool = False


class FileEffects(Struct, array_like=True):
    """The summary of one file.

    Attributes:
        values: (variable, value) for each assignment. A value is a path, or one of `DATA`, `NESTED_DATA` and `CLASS`.
        stubs: the functions that have an empty body, as variables.
        handlers: the functions that are marked with `@rpc`.
        context_managers: the functions that are marked with `@contextmanager`.
    """

    statements: list[Effects] = []
    values: list[tuple[str, tuple[str, ...]]] = []
    stubs: set[str] = set()
    handlers: set[str] = set()
    context_managers: set[str] = set()


def effects_in(tree: ast.Module, file: str = "") -> FileEffects:
    """Summarizes a module. `file` is any key that differs from those of the program's other files."""
    found = FileEffects()
    _ScopeReader(Scope(tree, file=file), found).read()
    return found


class _ScopeReader:
    def __init__(self, scope: Scope, found: FileEffects) -> None:
        self._scope, self._found = scope, found
        self._function = getattr(scope.node, "name", "") if scope.is_function else ""
        private: tuple[str, ...] = (scope.prefix,)
        owner = getattr(scope.parent and scope.parent.node, "name", "")
        if self._function in ("__init__", "__post_init__"):
            self._function, private = owner, (scope.prefix, ".")
        self._index = {node: index for index, node in enumerate(scope.statements, len(found.statements))}
        self._effects = {
            node: Effects((node.lineno, node.col_offset), self._function, owner, private) for node in self._index
        }
        found.statements += self._effects.values()
        self._reaching = reaching_assignments(scope.node.body) if scope.is_function else {}

    def read(self) -> None:
        for node, effects in self._effects.items():
            effects.kind = _kind_of(node)
            effects.is_loop, effects.keeps_an_argument = isinstance(node, _LOOPS), self._keeps_an_argument(node)
            self._link_control(node)
            self._read_assignments(node)
            discarded = list(_discarded(node.value)) if isinstance(node, ast.Expr) else []
            for child in header_of(node):
                self._read(child, node, discarded, frozenset())
            if isinstance(node, DEFINITIONS):
                self._read_definition(node)

    def _keeps_an_argument(self, node: ast.stmt) -> bool:
        """Whether `node` stores a required argument of a constructor, as `self.me = me` does."""
        function, value = self._scope.node, getattr(node, "value", None)
        if not (isinstance(function, ast.FunctionDef) and function.name == "__init__"):
            return False
        required = self._scope.parameters[1 : len(function.args.args) - len(function.args.defaults)]
        return any(getattr(part, "id", "") in required for part in getattr(value, "elts", [value]))

    def _link_control(self, node: ast.stmt) -> None:
        """Makes a statement depend on the block that it is in, and on the jumps that may skip it."""
        for block in blocks_of(node):
            for inner in block:
                self._effects[inner].needs.add(self._index[node])
        if isinstance(node, _LOOPS):
            self._effects[node].needs.update(self._index[jump] for jump in _jumps_out_of(node.body))
        elif isinstance(node, ast.Return) and self._effects[node].kind != RETURNS:
            for outermost in self._scope.node.body:
                self._effects[outermost].needs.add(self._index[node])

    def _read_definition(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) -> None:
        scope, found = Scope(node, self._scope), self._found
        marks = {last_name(self._scope.path(mark)[-1]).removesuffix("()") for mark in node.decorator_list}
        if marks or not self._scope.is_function:  # a decorator may register the function somewhere
            self._effects[node].kind = RETURNS if marks == {"wraps"} else ACTS
        if isinstance(node, ast.ClassDef):
            found.values.append((f"{node.name}()", self._scope.path(node.bases[0]) if node.bases else (CLASS,)))
        else:
            keywords = node.args.kwarg and node.args.kwarg.arg
            found.values += ((scope.prefix + name, (DATA if name == keywords else "?",)) for name in scope.parameters)
            if _is_empty(node.body):
                found.stubs.add(self._scope.prefix + node.name)
            if "rpc" in marks:
                found.handlers.add(node.name)
            if "contextmanager" in marks:
                found.context_managers.add(node.name)
        _ScopeReader(scope, found).read()

    def _read_assignments(self, node: ast.stmt) -> None:
        """Notes the variables that `node` assigns, and the values that they get."""
        scope, values = self._scope, dict[str, list[tuple[str, ...]]]()
        for name in assigned_by(node):
            owner = scope.owner_of(name)
            is_own = owner is scope and scope.is_function
            self._effects[node].writes.add(owner.prefix + name + (_CAPTURED if is_own else ""))
            values[owner.prefix + name] = [(CLASS,) if isinstance(node, DEFINITIONS) else ("?",)]
        for target in (part for each in getattr(node, "targets", ()) for part in getattr(each, "elts", [each])):
            if isinstance(target, ast.Attribute):
                values[f".{target.attr}"] = [("?",)]
        match node:
            case ast.Assign([target], value) | ast.AnnAssign(target, _, ast.expr() as value):
                if isinstance(target, ast.Name | ast.Attribute):
                    values[scope.path(target)[-1]] = self._values_of(value)
                for part, given in zip(getattr(target, "elts", ()), getattr(value, "elts", ()), strict=False):
                    if isinstance(part, ast.Name | ast.Attribute):
                        values[scope.path(part)[-1]] = self._values_of(given)
            case ast.With(items):
                for item in items:
                    if item.optional_vars:
                        values[scope.path(item.optional_vars)[-1]] = self._values_of(item.context_expr)
            case ast.Return(ast.expr() as value):
                values[f"{self._function}()"] = self._values_of(value)
            case ast.AugAssign() | ast.Import() | ast.ImportFrom() | ast.Delete():  # the value is known from elsewhere
                values = {}
        self._found.values += ((variable, value) for variable, options in values.items() for value in options)

    def _values_of(self, node: ast.expr) -> list[tuple[str, ...]]:
        match node:
            case ast.Constant(None):
                return []
            case ast.IfExp(_, body, other):
                return self._values_of(body) + self._values_of(other)
            case ast.BoolOp(_, [*_, inner]) | ast.Call(ast.Name("partial") | ast.Attribute(_, "partial"), [inner, *_]):
                return self._values_of(inner)
            case ast.Lambda(_, body):
                return [self._scope.path(call.func) for call in _discarded(body)]
        return [(kind,) if (kind := _data_kind(node)) else self._scope.path(node)]

    def _read(self, node: ast.AST, statement: ast.stmt, discarded: list[ast.Call], hidden: frozenset[str]) -> None:
        """Reads a part of `statement`. `hidden` has the variables of the lambdas and comprehensions around it."""
        self._note_effect(node, statement, discarded, hidden)
        if isinstance(node, ast.Lambda):
            hidden |= {_CAPTURED, *(arg.arg for arg in ast.walk(node.args) if isinstance(arg, ast.arg))}
        elif isinstance(node, _COMPREHENSIONS):
            hidden |= {name for loop in node.generators for name in assigned_by(loop.target)}
        for child in header_of(node):
            is_default = isinstance(child, ast.arguments)  # `lambda peer=peer: …` reads the outer variable at once
            self._read(child, statement, discarded, frozenset() if is_default else hidden)

    def _note_effect(
        self, node: ast.AST, statement: ast.stmt, discarded: list[ast.Call], hidden: frozenset[str]
    ) -> None:
        """Notes what `node` itself does, without its children."""
        effects = self._effects[statement]
        match node:
            case ast.Name(name) if name not in hidden:
                self._read_name(node, statement, hidden)
            case ast.Attribute(ctx=ast.Load()):
                effects.reads.update(self._scope.path(node)[-2:])
            case ast.Attribute(ast.Name("self" | "cls"), name):
                effects.writes.add(f".{name}")
            case ast.Attribute(value, name):
                effects.calls.append(self._call(f"=.{name}", value, value, hidden))
            case ast.Subscript(value, _, ast.Store() | ast.Del()):
                effects.calls.append(self._call("=", value, value, hidden))
            case ast.Call(ast.Name("getattr" | "hasattr"), [_, ast.Constant(str(name)), *_]) if node not in discarded:
                effects.reads.add(f".{name}")
            case ast.MatchClass(kwd_attrs=names):
                effects.reads.update(f".{name}" for name in names)
            case ast.Call() if _CAPTURED not in hidden:  # the statement does not run the body of a lambda
                effects.calls.append(self._call_of(node, hidden, is_used=node not in discarded))
            case ast.Yield() | ast.YieldFrom():
                effects.kind = effects.kind or RETURNS
            case ast.Await():
                effects.kind = ACTS

    def _read_name(self, node: ast.Name, statement: ast.stmt, hidden: frozenset[str]) -> None:
        """Notes a name that is loaded or updated. Plain assignments are left to `_read_assignments`."""
        is_later = _CAPTURED in hidden
        if isinstance(statement, ast.AugAssign) and node is statement.target:
            self._read_variable(node, statement, is_later=is_later)
            if not _is_text_or_number(statement.value):  # `log += entries` changes a list
                self._effects[statement].calls.append(self._call("=", node, node, hidden))
        elif isinstance(node.ctx, ast.Load):
            self._read_variable(node, statement, is_later=is_later)

    def _read_variable(self, node: ast.Name, statement: ast.stmt, *, is_later: bool) -> None:
        effects, owner = self._effects[statement], self._scope.owner_of(node.id)
        effects.reads.update((self._scope.path(node)[-1], owner.prefix + node.id))
        if owner.is_function and (is_later or owner is not self._scope):
            effects.reads.add(owner.prefix + node.id + _CAPTURED)
        elif owner.is_function:
            effects.needs.update(self._index[source] for source in self._reaching[statement].get(node.id, ()))

    def _call_of(self, node: ast.Call, hidden: frozenset[str], *, is_used: bool) -> Call:
        name = last_name(self._scope.path(node.func)[-1])
        receiver = node.func.value if isinstance(node.func, ast.Attribute) else None
        call = self._call(name, node.func, node.args[0] if name == "next" and node.args else receiver, hidden)
        call.is_used, call.arguments = is_used, tuple(self._scope.path(argument)[-1] for argument in node.args)
        return call

    def _call(self, name: str, target: ast.expr, receiver: ast.expr | None, hidden: frozenset[str]) -> Call:
        call = Call(name, self._scope.path(target), "")
        while isinstance(receiver, ast.Subscript):
            receiver, call.is_deep = receiver.value, True
        if call.path[0] == LIBRARY:
            call.receiver = LIBRARY
        elif isinstance(receiver, ast.Name) and receiver.id in hidden:
            call.receiver = "?"
        elif receiver is not None:
            call.receiver = DATA if _data_kind(receiver) else self._scope.path(receiver)[-1]
        if call.receiver == SELF and call.is_deep:
            call.receiver = "?"
        return call


def _kind_of(node: ast.stmt) -> str:
    match node:
        case ast.Raise() | ast.Assert():
            return RAISES
        case ast.Return(None | ast.Constant(None)) | ast.Expr(ast.Constant() | ast.Yield() | ast.YieldFrom()):
            return ""
        case ast.Return():
            return RETURNS
        case ast.Expr(value) if not any(_discarded(value)):  # it is evaluated for the exception that it may raise
            return RAISES
        case ast.For(body=body) if _is_empty(body):  # its purpose can only be to take time
            return ACTS
        case ast.With(body=[ast.With(body=body)]) if _is_empty(body):  # its purpose can only be the order of the locks
            return ACTS
        case ast.With() if any(isinstance(part, ast.Yield) for part in ast.walk(node)):  # it locks for its caller
            return ACTS
        case ast.While() if not _counts(node):  # it may wait for another thread
            return ACTS
        case ast.AsyncFor() | ast.AsyncWith():
            return ACTS
    return ""


def _counts(loop: ast.While) -> bool:
    """Whether the loop advances a variable of its condition, as in `while n < 5: n += 1`, and so ends by itself."""
    tested = {node.id for node in ast.walk(loop.test) if isinstance(node, ast.Name)}
    for statement in statements_in(loop.body):
        match statement:
            case ast.AugAssign(ast.Name(name)) if name in tested:
                return True
            case ast.Assign([ast.Name(name)], value) if name in tested:
                if any(isinstance(node, ast.Name) and node.id == name for node in ast.walk(value)):
                    return True
    return False


def _jumps_out_of(block: list[ast.stmt]) -> Iterator[ast.stmt]:
    for statement in block:
        if isinstance(statement, ast.Break | ast.Continue):
            yield statement
        for inner in [statement.orelse] if isinstance(statement, _LOOPS) else blocks_of(statement):
            yield from _jumps_out_of(inner)


def _discarded(node: ast.expr) -> Iterator[ast.Call]:
    """Yields the calls whose results are lost if the value of `node` is, as in `DEBUG and print(…)`."""
    match node:
        case ast.Call():
            yield node
        case ast.BoolOp(_, [*_, last]) | ast.ListComp(last):
            yield from _discarded(last)
        case ast.IfExp(_, body, other):
            yield from (*_discarded(body), *_discarded(other))


def _is_empty(block: list[ast.stmt]) -> bool:
    return all(
        isinstance(node, ast.Pass) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant))
        for node in block
    )


def _is_text_or_number(node: ast.expr) -> bool:
    if isinstance(node, ast.BinOp):
        return _is_text_or_number(node.left) or (isinstance(node.op, ast.Add) and _is_text_or_number(node.right))
    return isinstance(node, ast.Constant | ast.JoinedStr)


def _data_kind(node: ast.expr) -> str:
    """Returns `DATA` or `NESTED_DATA` if `node` makes a new string, number or container, and otherwise ""."""
    items: list[ast.expr] = []
    match node:
        case ast.Call(ast.Name("defaultdict") | ast.Attribute(_, "defaultdict"), [factory]):
            items = [factory.body if isinstance(factory, ast.Lambda) else ast.Call(factory, [], [])]
        case ast.Call(ast.Name(name) | ast.Attribute(_, name)) if name in _DATA_MAKERS:
            pass
        case ast.List(elements) | ast.Dict(_, elements):
            items = elements
        case ast.DictComp(key, value):
            items = [value or key]  # `{**part for part in parts}` has no value
        case ast.ListComp(item) | ast.SetComp(item) | ast.GeneratorExp(item):
            items = [item]
        case ast.Constant(None):
            return ""
        case ast.Constant() | ast.JoinedStr() | ast.Set():
            pass
        case ast.BinOp(op=operator) if not isinstance(operator, ast.Div):  # `/` also joins paths
            pass
        case _:
            return ""
    return NESTED_DATA if items and all(map(_data_kind, items)) else DATA
