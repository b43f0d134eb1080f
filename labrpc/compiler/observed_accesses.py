"""The AST pass that reports each access to shared memory to the host's observer; see `labrpc.machine.observer`.

    self.term              __reads__(self, "term", site).term
    self.term = 3          __writes__(self, "term", site).term = 3
    votes                  __reads_name__(votes, lambda: votes, "votes", site)      closure and global variables
    votes = 3              votes = 3; __writes_name__(None, lambda: votes, "votes", site)
    log[3]                 __item__(log, 3, site)
    log[3] = entry         __items__(log, site)[3] = entry
    key in table           __has__(key, table, site)
    for entry in log       for entry in __each__(log, site)
    log + more, [*log]     __contents__(log, site)
    if log                 if __size__(log, site)
    log.append(entry)      __callee__(log.append, site, site)(entry)
    return log             return __returns__(log, site)

Everything is evaluated once and in Python's order. None of these calls is a preemption point.

Each module begins with a call `__loads__(assigned, may_finalize)`. `assigned` names the attributes that the module
assigns outside constructors. `may_finalize` is whether the module's objects may have finalizers.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labrpc.compiler.access_sites import (
    CONSTRUCTORS,
    IN_PLACE,
    INITIALIZES,
    MARKED,
    Site,
    flag_stores,
    marked_lines,
    text_of,
)
from labrpc.compiler.instrument import call_node
from labrpc.compiler.shared_variables import possibly_shared_uses


def _alike(names: tuple[str, ...], hook: Callable[..., Any]) -> dict[str, Callable[..., Any]]:
    return dict.fromkeys(names, hook)


UNOBSERVED: dict[str, Callable[..., Any]] = {
    **_alike(("__reads__", "__writes__", "__callee__"), lambda value, name, site: value),
    **_alike(("__reads_name__", "__writes_name__"), lambda value, holder, name, site: value),
    **_alike(("__items__", "__each__", "__contents__", "__size__", "__changes__"), lambda value, site: value),
    "__item__": lambda container, key, site: container[key],
    "__has__": lambda key, container, site: key in container,
}
"""Versions of the inserted hooks that only perform the access, and report nothing."""


_SCOPES = ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda
_MAY_BE_SHARED = ast.Name, ast.Attribute, ast.Subscript, ast.Call, ast.IfExp, ast.BoolOp, ast.NamedExpr, ast.Await
_NOT_READING = frozenset({"float", "int", "isinstance", "len", "range", "super", "type"})
_FINALIZING = frozenset({"__del__", "weakref", "open", "fdopen", "tempfile", "socket", "sqlite3", "grpc"})


def observe_accesses(tree: ast.Module, source: bytes, file: str) -> ast.Module:
    """Instruments the accesses in `tree` in place. The tree must have its preemption points. `file` is its path."""
    nodes = list(ast.walk(tree))
    words = {getattr(node, field, None) for node in nodes for field in ("id", "attr", "name", "module")}
    texts = {node.value for node in nodes if isinstance(node, ast.Constant) and type(node.value) is str}
    accesses = _Accesses(tree, nodes, marked_lines(source), file)
    accesses.visit(tree)
    assigned = accesses.assigned | (texts if "setattr" in words else set())
    facts: list[Any] = [tuple(sorted(assigned)), not _FINALIZING.isdisjoint(words)]
    for position, statement in enumerate(tree.body):
        if not isinstance(statement, ast.Expr | ast.ImportFrom):  # a docstring and `__future__` stay first
            call = call_node("__loads__", statement, *map(ast.Constant, facts))
            tree.body.insert(position, ast.copy_location(ast.Expr(call), statement))
            break
    return ast.fix_missing_locations(tree)


class _Accesses(ast.NodeTransformer):
    def __init__(self, tree: ast.Module, nodes: list[ast.AST], marked: set[int], file: str) -> None:
        self._file, self._marked, self._flags = file, marked, flag_stores(nodes)
        self._fields = {n.attr for n in nodes if isinstance(n, ast.Attribute) and isinstance(n.ctx, ast.Store)}
        self._shared = possibly_shared_uses(tree)
        self._deliberate = self._marked_definitions(tree.body)
        self._own = {n.name for n in nodes if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)}
        self._own_globals = {getattr(node, "name", None) for node in tree.body}
        self.assigned: set[str] = set()
        self._path: list[str] = []
        self._class = ""
        self._is_in_function = False

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, (*_SCOPES, ast.ClassDef)):
            return self._definition(node)
        if isinstance(node, (ast.pattern, ast.Constant, ast.expr_context)):
            return node
        return super().visit(node) if self._is_in_function else self.generic_visit(node)

    def _definition(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda | ast.ClassDef) -> ast.AST:
        name = getattr(node, "name", "<lambda>")
        before = self._path, self._class, self._is_in_function, self._deliberate
        if isinstance(node, ast.ClassDef):
            self._class = name
        else:
            node.args.defaults = [self.visit(default) for default in node.args.defaults]
            self._deliberate = self._deliberate | self._marked_definitions(ast.iter_child_nodes(node))
        self._path, self._is_in_function = [*self._path, name], not isinstance(node, ast.ClassDef)
        if isinstance(node, ast.Lambda):
            node.body = self.visit(node.body)
        elif name != "__del__":
            node.body = self._inside(ast.Module(node.body, [])).body
        self._path, self._class, self._is_in_function, self._deliberate = before
        return node

    def _marked_definitions(self, body: Iterable[ast.AST]) -> set[str]:
        """Returns the variables that `body` defines on a `# race: ok` line. All races on them count as deliberate."""
        marked = (node for node in body if isinstance(node, ast.Assign | ast.AnnAssign) and node.lineno in self._marked)
        targets = (t for node in marked for t in (node.targets if isinstance(node, ast.Assign) else [node.target]))
        return {name.id for target in targets for name in _names_in(target) if name not in self._shared}

    def _inside[N: ast.AST](self, node: N) -> N:
        self.generic_visit(node)
        return node

    def _site(self, node: ast.expr, named: ast.expr | None = None, traits: int = 0) -> ast.Constant:
        text = text_of(named or node)
        traits |= self._flags.get(node, 0)
        if node.lineno in self._marked or text in self._deliberate:
            traits |= MARKED
        text = self._class + text[4:] if text.startswith("self.") and self._class else text
        site: Any = tuple(Site(traits, self._file, node.lineno, ".".join(self._path), text))
        return ast.Constant(site)

    def _wrapped(self, hook: str, node: ast.expr) -> ast.expr:
        """Wraps `node` in a call of `hook`, unless its value cannot be a shared container. The caller visits `node`."""
        is_new = not isinstance(node, _MAY_BE_SHARED) or _is_scalar(node)
        return node if is_new else call_node(hook, node, node, self._site(node))

    # -------------------------------------------------------------- variables

    def visit_Attribute(self, node: ast.Attribute, traits: int = 0) -> ast.AST:
        name, writes = node.attr, not isinstance(node.ctx, ast.Load)
        if name.startswith("__") and not name.endswith("__") and self._class:
            name = f"_{self._class.lstrip('_')}{name}"
        if writes and self._path[-1] in CONSTRUCTORS and (text_of(node.value) == "self" or node.lineno in self._marked):
            traits |= INITIALIZES
        elif writes:
            self.assigned.add(name)
        site = self._site(node, traits=traits)
        node.value = self.visit(node.value)
        if node.attr in self._fields or not name.isupper():
            node.value = call_node("__writes__" if writes else "__reads__", node, node.value, ast.Constant(name), site)
        return node

    def visit_Name(self, node: ast.Name) -> ast.AST:
        is_read = node in self._shared and isinstance(node.ctx, ast.Load)
        return self._variable("__reads_name__", node, node) if is_read else node

    def _variable(self, hook: str, name: ast.Name, value: ast.expr) -> ast.expr:
        holder = ast.Lambda(ast.arguments([], [], None, [], [], None, []), ast.Name(name.id, ast.Load()))
        return call_node(hook, name, value, holder, ast.Constant(name.id), self._site(name))

    def _stores(self, *targets: ast.expr | None) -> list[ast.stmt]:
        names = (name for target in targets for name in _names_in(target) if name in self._shared)
        return [
            ast.copy_location(ast.Expr(self._variable("__writes_name__", name, ast.Constant(None))), name)
            for name in names
        ]

    def visit_Assign(self, node: ast.Assign) -> list[ast.stmt]:
        if isinstance(node.targets[0], ast.Tuple | ast.List):
            node.value = self._wrapped("__contents__", node.value)
        return [self._inside(node), *self._stores(*node.targets)]

    def visit_Delete(self, node: ast.Delete) -> list[ast.stmt]:
        return [self._inside(node), *self._stores(*node.targets)]

    def visit_AnnAssign(self, node: ast.AnnAssign) -> list[ast.stmt]:
        if node.value is None:
            return [node]
        node.target, node.value = self.visit(node.target), self.visit(node.value)
        return [node, *self._stores(node.target)]

    def visit_AugAssign(self, node: ast.AugAssign) -> list[ast.stmt]:
        target, traits = node.target, 0 if _is_scalar(node.value) else IN_PLACE
        after = self._stores(target)
        node.value = self.visit(self._wrapped("__contents__", node.value))
        if isinstance(target, ast.Attribute):
            self.visit_Attribute(target, traits)
        elif isinstance(target, ast.Subscript):
            self.visit_Subscript(target, traits)
        elif traits:
            changes = call_node("__changes__", node, ast.Name(target.id, ast.Load()), self._site(target))
            after.append(ast.copy_location(ast.Expr(changes), node))
        return [node, *after]

    def visit_NamedExpr(self, node: ast.NamedExpr) -> ast.AST:
        self._inside(node)
        return self._variable("__writes_name__", node.target, node) if node.target in self._shared else node

    def visit_With(self, node: ast.With | ast.AsyncWith) -> ast.AST:
        self._inside(node).body[:0] = self._stores(*(item.optional_vars for item in node.items))
        return node

    visit_AsyncWith = visit_With

    # -------------------------------------------------------------- containers

    def visit_Subscript(self, node: ast.Subscript, traits: int = 0) -> ast.AST:
        site = self._site(node, node.value, traits)
        self._inside(node)
        if not isinstance(node.ctx, ast.Load):  # `log[3] = entry` or `del log[3]`
            node.value = call_node("__items__", node, node.value, site)
            return node
        indices = getattr(node.slice, "elts", [node.slice])  # `table[1, 2:]` has two
        if any(isinstance(index, ast.Slice) for index in indices):  # `log[3:]` counts as a read of the whole list
            node.value = call_node("__contents__", node, node.value, site)
            return node
        return call_node("__item__", node, node.value, node.slice, site)

    def visit_For(self, node: ast.For | ast.AsyncFor) -> ast.AST:
        node.iter = self._wrapped("__each__", node.iter)
        self._inside(node).body[:0] = self._stores(node.target)
        return node

    visit_AsyncFor = visit_For

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        node.iter, node.ifs = self._wrapped("__each__", node.iter), list(map(self._condition, node.ifs))
        return self._inside(node)

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        operands = [node.left, *node.comparators]
        if len(node.ops) == 1 and isinstance(node.ops[0], ast.In | ast.NotIn):
            if isinstance(operands[1], _MAY_BE_SHARED):
                has = self._inside(call_node("__has__", node, *operands, self._site(operands[1])))
                return has if isinstance(node.ops[0], ast.In) else ast.copy_location(ast.UnaryOp(ast.Not(), has), node)
        elif not isinstance(node.ops[0], ast.Is | ast.IsNot) and not any(map(_is_scalar, operands)):
            node.left, *node.comparators = (self._wrapped("__contents__", operand) for operand in operands)
        return self._inside(node)

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        if not _is_scalar(node):
            node.left, node.right = self._wrapped("__contents__", node.left), self._wrapped("__contents__", node.right)
        return self._inside(node)

    def visit_Starred(self, node: ast.Starred | ast.FormattedValue | ast.YieldFrom | ast.keyword) -> ast.AST:
        if not isinstance(getattr(node, "ctx", None), ast.Store) and not getattr(node, "arg", None):
            node.value = self._wrapped("__contents__", node.value)
        return self._inside(node)

    visit_FormattedValue = visit_YieldFrom = visit_keyword = visit_Starred

    def visit_Dict(self, node: ast.Dict) -> ast.AST:
        pairs = zip(node.keys, node.values, strict=True)
        node.values = [value if key else self._wrapped("__contents__", value) for key, value in pairs]
        return self._inside(node)

    def visit_Match(self, node: ast.Match) -> ast.AST:
        node.subject = self._wrapped("__contents__", node.subject)
        return self._inside(node)

    def visit_If(self, node: ast.If | ast.While | ast.IfExp | ast.Assert) -> ast.AST:
        node.test = self._condition(node.test)
        return self._inside(node)

    visit_While = visit_IfExp = visit_Assert = visit_If

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        node.operand = self._condition(node.operand) if isinstance(node.op, ast.Not) else node.operand
        return self._inside(node)

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        node.values[:-1] = map(self._condition, node.values[:-1])
        return self._inside(node)

    def _condition(self, node: ast.expr) -> ast.expr:
        # A call around `a and b` would make Python test the truth of `a` twice.
        if isinstance(node, ast.BoolOp):
            node.values[-1] = self._condition(node.values[-1])
        return node if isinstance(node, ast.BoolOp | ast.IfExp) else self._wrapped("__size__", node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        function, name = node.func, getattr(node.func, "id", "")
        if name.startswith("__set_"):  # an operator; see `instrument`
            first = "__changes__" if name.startswith("__set_i") else "__contents__"
            node.args = [self._wrapped(first, node.args[0]), self._wrapped("__contents__", node.args[1])]
        if name == "len":
            node.args = [self._wrapped("__size__", arg) for arg in node.args]
        if name.endswith("__") or name in _NOT_READING or name in self._own_globals:
            return self._inside(node)
        if isinstance(function, ast.Attribute) and function.attr in self._own and text_of(function.value) == "self":
            return self._inside(node) if function.attr in self._fields else self._with_arguments(node, function)
        named = node.args[0] if node.args else function
        owner = self._site(node, function.value if isinstance(function, ast.Attribute) else function)
        argument = self._site(node, named)
        if isinstance(function, ast.Attribute) and function.attr not in self._fields:
            self._inside(function)  # a method
        else:
            function = self.visit(function)
        self._with_arguments(node, call_node("__callee__", function, function, owner, argument))
        if isinstance(function, ast.Attribute):  # Python gives a method's call the line of the method's name
            vars(node)["start_in_source"] = node.lineno, node.col_offset  # `record_values` finds the call by it
            node.lineno, node.col_offset = function.end_lineno or node.lineno, 0
        return node

    def _with_arguments(self, call: ast.Call, function: ast.expr) -> ast.Call:
        """Visits only the arguments of `call`, then sets the called function to `function`."""
        call.func = ast.Constant(None)
        self._inside(call).func = function
        return call

    def visit_Return(self, node: ast.Return) -> ast.AST:
        if node.value and not _is_scalar(node.value):
            node.value = call_node("__returns__", node, node.value, self._site(node.value))
        return self._inside(node)


def _is_scalar(node: ast.expr) -> bool:
    """Whether the value of `node` is certainly not a container."""
    if isinstance(node, ast.BinOp):
        return not isinstance(node.op, ast.Mult | ast.Mod) and (_is_scalar(node.left) or _is_scalar(node.right))
    if isinstance(node, ast.Call):
        name = getattr(node.func, "id", "")
        return (
            _is_scalar(node.args[-1])
            if name in ("__stepped__", "__at_variable__")
            else name in ("len", "range", "__step__", "__ran__", "isinstance")
        )
    return isinstance(node, ast.Constant | ast.Compare | ast.JoinedStr)


def _names_in(target: ast.expr | None) -> Iterator[ast.Name]:
    if isinstance(target, ast.Name):
        yield target
    for element in [target.value] if isinstance(target, ast.Starred) else getattr(target, "elts", ()):
        yield from _names_in(element)
