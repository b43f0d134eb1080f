"""Static analysis of statements: which names a statement reads and assigns, and which attributes a branch changes."""

from __future__ import annotations

import ast
import functools
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from labrpc.compiler.case_clauses import Case
from labrpc.compiler.recorded_lines import CHANGING_METHODS, key_of
from tester.trace.source_lines import SourceLines, expressions_of, own_lines, statements_of

_FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef
_COMPUTING = ast.Compare, ast.BinOp, ast.BoolOp, ast.IfExp, ast.Slice, ast.comprehension


class Uses(NamedTuple):
    """The names that some expressions read.

    Attributes:
        variables: a (variable, attribute) pair for each use. `args.term` gives ("args", "term"), and a plain `term`
            gives ("term", ""). `self` is left out.
        names: the names of all variables and attributes that are read, as one set.
    """

    variables: tuple[tuple[str, str], ...]
    names: frozenset[str]


@functools.lru_cache(maxsize=4096)
def uses_of(*expressions: ast.expr) -> Uses:
    nodes = [node for expression in expressions for node in ast.walk(expression)]
    taken = {node.value: node.attr for node in nodes if isinstance(node, ast.Attribute)}
    variables = {(node.id, taken.get(node, "")) for node in nodes if isinstance(node, ast.Name) and node.id != "self"}
    return Uses(tuple(sorted(variables)), frozenset({*taken.values(), *(name for name, _ in variables)}))


@dataclass(eq=False)
class Code:
    """One statement in the source of the code under test.

    Attributes:
        site: the statement's `file:line`.
        function: the qualified name of the enclosing function or class.
        definition: the syntax node of the enclosing function, or None outside functions.
    """

    site: str
    function: str
    node: ast.stmt
    definition: ast.FunctionDef | ast.AsyncFunctionDef | None
    loops: tuple[Code, ...] = ()
    """The loops that enclose the statement. A `while` with a condition counts as enclosing itself."""
    catches_for: Code | None = None
    """If the statement is in an `except` clause, the innermost `try` statement of which that is so."""

    @cached_property
    def is_definition(self) -> bool:
        return isinstance(self.node, _FUNCTIONS)

    @cached_property
    def is_loop(self) -> bool:
        return isinstance(self.node, ast.While | ast.For | ast.AsyncFor)

    @cached_property
    def tests_each_turn(self) -> bool:
        """Whether this is a `while` loop with a condition, unlike `while True`.

        The header of such a loop is recorded again for each iteration. Other loops' headers are recorded only once.
        """
        return isinstance(self.node, ast.While) and self.decides

    @cached_property
    def is_a_waiting_loop(self) -> bool:
        calls = (node.func for node in ast.walk(self.node) if isinstance(node, ast.Call))
        return isinstance(self.node, ast.While) and not {"sleep", "wait", "wait_for"}.isdisjoint(map(_name, calls))

    @cached_property
    def file(self) -> str:
        return self.site.rpartition(":")[0]

    @cached_property
    def key(self) -> str:
        """The statement's name in a trail."""
        return key_of(self.file, self.node)

    @cached_property
    def start(self) -> tuple[int, int]:
        return self.node.lineno, self.node.col_offset

    @cached_property
    def sites(self) -> list[str]:
        """The `file:line` of each of the statement's own lines. Other statements may share the first and the last."""
        return [f"{self.file}:{line}" for line in own_lines(self.node)]

    @cached_property
    def nodes(self) -> list[ast.AST]:
        """The syntax nodes of the statement's own expressions, without those of nested blocks."""
        return [node for expression in expressions_of(self.node) for node in ast.walk(expression)]

    @cached_property
    def inputs(self) -> tuple[ast.expr, ...]:
        """The statement's expressions, without the variables that it only assigns."""
        own = expressions_of(self.node)
        stored = (node for node in own if isinstance(node, ast.Name | ast.Tuple) and isinstance(node.ctx, ast.Store))
        left_out = () if isinstance(self.node, ast.AugAssign) else (*stored, getattr(self.node, "annotation", None))
        return tuple(node for node in own if node not in left_out)

    @cached_property
    def assigns(self) -> frozenset[str]:
        return frozenset(n.id for n in self.nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store))

    @cached_property
    def changes(self) -> frozenset[str]:
        """The attributes that the statement assigns or mutates."""
        return frozenset(_changed(self.nodes))

    @cached_property
    def decides(self) -> bool:
        is_endless = isinstance(getattr(self.node, "test", None), ast.Constant)
        return isinstance(self.node, ast.If | ast.While | ast.For | ast.AsyncFor) and not is_endless

    @cached_property
    def compares(self) -> bool:
        return any(isinstance(node, ast.Compare | ast.BoolOp) for node in self.nodes)

    @cached_property
    def computes(self) -> bool:
        """Whether the statement computes something, rather than only passing values on."""
        return any(isinstance(node, _COMPUTING) for node in self.nodes)

    @cached_property
    def may_leave(self) -> bool:
        """Whether the statement may skip the code after it: it is a `while`, or contains a jump such as `return`."""
        return isinstance(self.node, ast.While) or any(map(_leaves, (self.node, *ast.iter_child_nodes(self.node))))

    @property
    def returns(self) -> bool:
        return isinstance(self.node, ast.Return)

    @property
    def saves(self) -> bool:
        return "save" in self.calls or "save_async" in self.calls

    @property
    def raises(self) -> bool:
        return isinstance(self.node, ast.Raise)

    @cached_property
    def may_return(self) -> bool:
        return any(isinstance(node, ast.Return) for node in ast.walk(self.node))

    def contains(self, other: Code) -> bool:
        return self.start < other.start < (self.node.end_lineno or 0, self.node.end_col_offset or 0)

    def has_in_body(self, other: Code) -> bool:
        """Whether `other` is in the body of this block, and not in its `else`."""
        body: list[ast.stmt] = getattr(self.node, "body", [self.node])
        return self.contains(other) and other.node.lineno <= (body[-1].end_lineno or 0)

    def has_in_a_handler(self, other: Code) -> bool:
        """Whether this is a `try` statement, and `other` is in one of its `except` clauses."""
        handlers = self.node.handlers if isinstance(self.node, ast.Try | ast.TryStar) else []
        return any(handler.lineno <= other.node.lineno <= (handler.end_lineno or 0) for handler in handlers)

    def value_of(self, variable: str) -> ast.expr | None:
        """Returns the expression that a tuple or a pattern gives to `variable`: `y` for `b` in `a, b = x, y`.

        Returns None in all other cases. Any expression in the statement may then have contributed to the value.
        """
        match self.node:
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
                return next(
                    (value for target, value in zip(targets, values, strict=False) if _name(target) == variable), None
                )
            case Case():
                captures = (node for node in self.nodes if isinstance(node, ast.NamedExpr))
                return next((capture.value for capture in captures if capture.target.id == variable), None)
        return None

    def argument(self, function: str, parameters: list[str], parameter: str) -> ast.expr | None:
        """Returns the expression that this statement passes for `parameter` when it calls `function`.

        `parameters` are the function's parameter names, in order. Returns None if the statement has no such call. If
        the call omits the argument, returns the expression of the called function.
        """
        for call in self.calls.get(function, ()):
            given = dict(zip(parameters, call.args, strict=False)) | {kw.arg or "": kw.value for kw in call.keywords}
            return given.get(parameter, call.func)
        return None

    @cached_property
    def calls(self) -> dict[str, list[ast.Call]]:
        found: dict[str, list[ast.Call]] = {}
        for call in (node for node in self.nodes if isinstance(node, ast.Call)):
            found.setdefault(_name(call.func), []).append(call)
        return found

    @cached_property
    def parameters(self) -> list[str]:
        arguments = ast.iter_child_nodes(self.definition.args) if self.definition else ()
        return [node.arg for node in arguments if isinstance(node, ast.arg) and node.arg not in ("self", "cls")]


def _leaves(node: ast.AST) -> bool:
    """Whether `node` has a jump that leads out of it. The `break` or `continue` of a loop inside it does not."""
    if isinstance(node, ast.For | ast.AsyncFor | ast.While):
        return any(isinstance(inner, ast.Return | ast.Raise) for inner in ast.walk(node))
    is_a_jump = isinstance(node, ast.Return | ast.Continue | ast.Break | ast.Raise)
    return is_a_jump or any(map(_leaves, ast.iter_child_nodes(node)))


class CodeFacts:
    """An index of all statements in `sources`, which maps paths such as "raft/raft.py" to the files' texts.

    `fields` has the field names of message classes that are not defined in `sources`, by the name of the class.
    """

    def __init__(self, sources: Mapping[str, str], fields: Mapping[str, Iterable[str]] | None = None) -> None:
        self.lines = SourceLines(sources)
        self.by_key: dict[str, Code] = {}
        self.at: dict[str, list[Code]] = {}
        """The statements at each site (`file:line`). A statement of several lines is listed under each of them."""
        self.constants: dict[str, list[Code]] = {}
        self.defaults: dict[tuple[str, str], str] = {}
        """The source text of each field's default value, by the names of the class and the field."""
        self._fields = {name: list(names) for name, names in (fields or {}).items()}
        self._functions: dict[str, list[Code]] = {}
        self._bodies: dict[ast.AST | None, list[Code]] = {}
        self._may_change: dict[str, frozenset[str]] = {}
        self._governed: dict[Code, frozenset[str]] = {}
        for file, text in sources.items():
            self._add(file, text)

    def _add(self, file: str, text: str) -> None:
        definitions: dict[str, ast.FunctionDef | ast.AsyncFunctionDef] = {}
        for node, function in statements_of(text):
            code = Code(f"{file}:{node.lineno}", function, node, definitions.get(function))
            name = function.rpartition(".")[2]
            self._place_in_blocks(code)
            if isinstance(node, _FUNCTIONS):
                definitions[f"{function}.{node.name}".lstrip(".")] = node
            elif code.definition is not None:
                self._functions.setdefault(name, []).append(code)
                self._bodies.setdefault(code.definition, []).append(code)
            elif function and isinstance(node, ast.AnnAssign):
                self._fields.setdefault(name, []).append(_name(node.target))
                if node.value is not None:
                    self.defaults[name, _name(node.target)] = ast.unparse(node.value)
            elif isinstance(node, ast.Assign | ast.AnnAssign):
                for constant in code.assigns:
                    self.constants.setdefault(constant, []).append(code)
            self.by_key[code.key] = code
            for site in code.sites:
                self.at.setdefault(site, []).append(code)

    def _place_in_blocks(self, code: Code) -> None:
        for block in self.body_around(code):
            if block.is_loop and block.has_in_body(code):
                code.loops += (block,)
            elif block.has_in_a_handler(code):
                code.catches_for = block
        if code.tests_each_turn:
            code.loops += (code,)

    def body_around(self, code: Code) -> list[Code]:
        return self._bodies.get(code.definition, [])

    def body_of(self, name: str) -> list[Code]:
        """Returns the statements of all functions and methods that are called `name`."""
        return self._functions.get(name, [])

    @cached_property
    def stop_flags(self) -> frozenset[str]:
        """The names through which the code asks whether `kill` has been called.

        They are the attributes that `kill` sets to a constant or calls `set` on, and the methods that only return one.
        """
        flags = {"is_set"}
        for code in self.body_of("kill"):
            match code.node:
                case ast.Assign(value=ast.Constant()):
                    flags |= code.changes
                case ast.Expr(ast.Call(ast.Attribute(event, "set"))):
                    flags.add(_name(event))
        getters = set()
        for name, body in self._functions.items():
            results = [uses_of(*code.inputs).names for code in body if isinstance(code.node, ast.Return)]
            if results and all(names and names <= flags for names in results):
                getters.add(name)
        return frozenset(flags | getters)

    def body_that_binds(self, code: Code, variable: str) -> list[Code]:
        """Returns the body of the nearest function around `code`'s own that assigns `variable` or takes it, or []."""
        function = code.function
        while function := function.rpartition(".")[0]:
            named = self._functions.get(function.rpartition(".")[2], ())
            body = [other for other in named if (other.file, other.function) == (code.file, function)]
            if any(variable in other.assigns or variable in other.parameters for other in body):
                return body
        return []

    def field_value(self, code: Code, field: str) -> ast.expr | None:
        """If `code` constructs a dataclass that has `field`, returns the expression that it passes for that field."""
        classes = (name for name in code.calls if field in self._fields.get(name, ()))
        return next((code.argument(name, self._fields[name], field) for name in classes), None)

    def passes(self, code: Code, class_name: str, field: str) -> bool:
        """Whether `code` constructs the dataclass `class_name` with an argument for `field`."""
        argument = code.argument(class_name, self._fields[class_name], field)
        return argument is not None and argument is not code.calls[class_name][0].func

    def governs(self, decision: Code) -> frozenset[str]:
        """Returns the attributes whose change depends on the branching statement `decision`.

        These are the attributes that its block changes, also through calls. If the block may jump away, as with
        `return`, the rest of the function counts too.
        """
        if decision not in self._governed:
            later = (code for code in self.body_around(decision) if code.start > decision.start)
            self._governed[decision] = self._changed_by(
                code for code in later if decision.may_leave or decision.contains(code)
            )
        return self._governed[decision]

    def _changed_by(self, statements: Iterable[Code]) -> frozenset[str]:
        found: set[str] = set()
        for code in statements:
            found |= code.changes
            for name in code.calls:
                if name not in self._may_change:
                    self._may_change[name] = frozenset()  # a placeholder, which stops recursion
                    self._may_change[name] = self._changed_by(self._functions.get(name, ()))
                found |= self._may_change[name]
        return frozenset(found)


def _changed(nodes: Iterable[ast.AST]) -> Iterator[str]:
    for node in nodes:
        if isinstance(node, ast.Attribute) and node.attr in CHANGING_METHODS:
            node = node.value
        elif not isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
            continue
        while isinstance(node, ast.Subscript):
            node = node.value
        if isinstance(node, ast.Attribute):
            yield node.attr


def _name(node: ast.expr) -> str:
    return node.attr if isinstance(node, ast.Attribute) else getattr(node, "id", "")
