"""Gives each variable of a program one name, by which statements in different files can be connected.

self.log, other.log     .log        attributes are told apart by their names alone
DEBUG                   DEBUG       so are global variables
parts                   12.4:parts  a local variable of the function that begins at line 12, column 4
make_logger(…)          make_logger()   the result of any function of that name
"""

from __future__ import annotations

import ast
import sys

from labrpc.compiler.local_flow import assigned_by, statements_in

SELF, LIBRARY = "self", "<library>"
"""The names of a method's own object, and of the standard library as a whole."""

_Owner = ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef


class Scope:
    """A module, a class or a function.

    Args:
        file: a key that keeps the local variables of different files apart.
    """

    def __init__(self, node: _Owner, parent: Scope | None = None, *, file: str = "") -> None:
        self.node, self.parent = node, parent
        self.statements = list(statements_in(node.body))
        self.is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        self._file: str = parent._file if parent else file
        self._variables = {name for statement in self.statements for name in assigned_by(statement)}
        self.parameters: list[str] = []
        self.prefix = "." if parent else ""
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            self.prefix = f"{self._file}{node.lineno}.{node.col_offset}:"
            self.parameters = [arg.arg for arg in ast.iter_child_nodes(node.args) if isinstance(arg, ast.arg)]
            self._variables.update(self.parameters)
        self._imports: dict[str, tuple[str, ...]] = {}
        for statement in self.statements:
            if isinstance(statement, ast.Global | ast.Nonlocal) and parent:
                self._variables.difference_update(statement.names)
            elif isinstance(statement, ast.Import | ast.ImportFrom):
                self._add_imports(statement)

    def _add_imports(self, statement: ast.Import | ast.ImportFrom) -> None:
        for alias in statement.names:
            package = (getattr(statement, "module", None) or alias.name).partition(".")[0]
            is_standard = package in sys.stdlib_module_names and not getattr(statement, "level", 0)
            self._imports[next(assigned_by(alias))] = (LIBRARY, package, alias.name) if is_standard else (alias.name,)

    def owner_of(self, name: str) -> Scope:
        """Returns the scope that the variable `name` belongs to. A method does not see its class's variables."""
        scope = self
        while scope.parent and not (name in scope._variables and (scope is self or scope.is_function)):
            scope = scope.parent
        return scope

    def path(self, node: ast.AST) -> tuple[str, ...]:
        """Returns the variables through which an expression reaches its value.

        For `self.peers[0].call` these are `self`, `.peers` and `.call`.
        """
        match node:
            case ast.Name("self" | "cls"):
                return (SELF,)
            case ast.Name(name):
                owner = self.owner_of(name)
                return owner._imports.get(name) or (owner.prefix + name,)
            case ast.Attribute(ast.Name(name) as value, attribute) if name in self.owner_of(name)._imports:
                return *self.path(value), attribute, f".{attribute}"  # a module's attribute is a global variable
            case ast.Attribute(value, attribute):
                return *self.path(value), f".{attribute}"
            case ast.Subscript(value):
                return self.path(value)
            case ast.Call(function):
                path = self.path(function)
                return *path, f"{last_name(path[-1])}()"
        return ("?",)


def is_local(variable: str) -> bool:
    return ":" in variable


def last_name(variable: str) -> str:
    """Returns the name of `variable` as it is written in the source."""
    return variable.rpartition(":")[2].lstrip(".")
