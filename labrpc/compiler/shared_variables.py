"""Finds the uses of closure and global variables that another thread may assign concurrently.

    def campaign(self):
        term, votes = self.term, 1       no other function can see them yet
        def ask(peer):
            nonlocal votes
            votes += granted(peer, term)     `votes` is shared; `term` never changes again

A variable is shared in two cases:

- A function assigns it as `nonlocal` or `global`.
- An inner function reads it, and the outer function assigns it after the inner one is defined.

A shared variable is guarded if all its uses are inside `with` statements on the same object.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


def shared_uses(tree: ast.Module, ignored: Collection[ast.stmt] = ()) -> dict[ast.AST, bool]:
    """Finds the nodes in `tree` that read or write a shared variable. Maps each to whether the variable is guarded.

    The uses in the `ignored` statements do not count.
    """
    found: dict[ast.AST, bool] = {}
    unseen = {node for statement in ignored for node in ast.walk(statement)}
    for (owner, _), all_uses in _variables(tree).items():
        uses = [use for use in all_uses if use.node not in unseen]
        exposed = _exposed(owner, uses, _FUNCTIONS)
        if any(not isinstance(use.node.ctx, ast.Load) for use in exposed):
            is_guarded = bool(set.intersection(*(_guards(use.place, owner) for use in exposed)))
            found.update((use.node, is_guarded) for use in exposed)
    return found


def possibly_shared_uses(tree: ast.Module) -> set[ast.AST]:
    """Like `shared_uses`, but more cautious.

    It also assumes that lambdas run on other threads, and that other modules assign this module's lower-case globals.
    """
    found: set[ast.AST] = set()
    for (owner, name), uses in _variables(tree).items():
        exposed = _exposed(owner, uses, (*_FUNCTIONS, ast.Lambda))
        is_open = owner.parent is None and name.islower()
        if any(not isinstance(use.node.ctx, ast.Load) for use in (uses if is_open else exposed)):
            found.update(use.node for use in exposed)
    return found


def _variables(tree: ast.Module) -> dict[tuple[_Scope, str], list[_Use]]:
    variables: dict[tuple[_Scope, str], list[_Use]] = {}
    for use in _uses(tree):
        variables.setdefault((use.place.scope.owner_of(use.node.id), use.node.id), []).append(use)
    return variables


@dataclass(eq=False)
class _Scope:
    """A module, class, function, lambda or comprehension.

    Once this scope is defined, its parent may still run any line from `since` on. That is the line of the definition,
    or the first line of the outermost loop around it.
    """

    node: ast.AST
    parent: _Scope | None = None
    since: int = 0
    bound: set[str] = field(default_factory=set)
    declared: dict[str, ast.stmt] = field(default_factory=dict)

    def outwards(self) -> list[_Scope]:
        return [self, *(self.parent.outwards() if self.parent else ())]

    def owner_of(self, name: str) -> _Scope:
        scopes = self.outwards()
        for scope in scopes:
            if scope is self or not isinstance(scope.node, ast.ClassDef):
                if isinstance(scope.declared.get(name), ast.Global):
                    break
                if name in scope.bound and name not in scope.declared:
                    return scope
        return scopes[-1]


class _Place(NamedTuple):
    """The context of a node: its scope, the enclosing `with` objects, and the line of the outermost loop (or 0)."""

    scope: _Scope
    withs: tuple[ast.expr, ...] = ()
    loop: int = 0


class _Use(NamedTuple):
    node: ast.Name
    place: _Place


def _uses(tree: ast.Module) -> list[_Use]:
    uses = []
    waiting: list[tuple[ast.AST, _Place]] = [(tree, _Place(_Scope(tree)))]
    while waiting:
        node, place = waiting.pop()
        if isinstance(node, ast.Name):
            uses.append(_Use(node, place))
            if not isinstance(node.ctx, ast.Load):
                place.scope.bound.add(node.id)
            continue
        if isinstance(node, ast.Global | ast.Nonlocal):
            place.scope.declared.update(dict.fromkeys(node.names, node))
        elif name := getattr(node, "asname", None) or getattr(node, "name", None):  # def, class, import, except, case
            place.scope.bound.add(name)
        waiting += _children(node, place)
    return uses


def _children(node: ast.AST, place: _Place) -> Iterable[tuple[ast.AST, _Place]]:
    children = dict.fromkeys(ast.iter_child_nodes(node), place)
    if isinstance(node, (*_FUNCTIONS, ast.ClassDef, ast.Lambda)):
        scope = _Scope(node, place.scope, place.loop or node.lineno)
        if not isinstance(node, ast.ClassDef):
            scope.bound.update(arg.arg for arg in ast.iter_child_nodes(node.args) if isinstance(arg, ast.arg))
        if isinstance(node, ast.Lambda):  # usually called on the spot, as by `wait_for`
            children[node.body] = _Place(scope, place.withs)
        else:
            children.update(dict.fromkeys(node.body, _Place(scope)))
    elif isinstance(node, _COMPREHENSIONS):
        children = dict.fromkeys(children, place._replace(scope=_Scope(node, place.scope)))
    elif isinstance(node, ast.With):
        withs = *place.withs, *(item.context_expr for item in node.items)
        children.update(dict.fromkeys(node.body, place._replace(withs=withs)))
    elif isinstance(node, ast.For | ast.AsyncFor | ast.While):
        children = dict.fromkeys(children, place._replace(loop=place.loop or node.lineno))
    return children.items()


def _exposed(owner: _Scope, uses: list[_Use], functions: tuple[type, ...]) -> list[_Use]:
    """Returns those `uses` that may run while another function can access the variable. `owner` is its scope."""
    foreign: dict[ast.Name, int] = {}
    for use in uses:
        scopes = use.place.scope.outwards()
        between = scopes[: scopes.index(owner)]
        if any(isinstance(scope.node, functions) for scope in between):
            foreign[use.node] = between[-1].since
    if not foreign or owner.parent is None:  # an import is never preempted
        return [use for use in uses if use.node in foreign]
    since = min(foreign.values())
    return [use for use in uses if use.node.lineno >= since]


def _guards(place: _Place, owner: _Scope) -> set[str]:
    """Returns the source text of each object, such as `self.mu`, that a `with` statement holds at `place`.

    An object that is local to a scope inside `owner` is left out, since each call may have its own.
    """
    found = set()
    for guard in place.withs:
        root = guard
        while isinstance(root, ast.Attribute):
            root = root.value
        if isinstance(root, ast.Name) and place.scope.owner_of(root.id) in owner.outwards():
            found.add(ast.unparse(guard))
    return found
