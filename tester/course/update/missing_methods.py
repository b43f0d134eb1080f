"""Finds the names that a release's skeletons define and a student's code lacks. The release's tests may call them."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping

__all__ = ["missing_methods"]


def missing_methods(skeletons: Mapping[str, bytes], own: Mapping[str, bytes]) -> dict[str, str]:
    """Finds the public names, such as Raft.transfer, that `skeletons` define and `own` does not.

    Returns each name with the skeleton's sentence about what it must do. Both arguments hold the sources of one
    package, by path. If a class in `own` has a base class, or a module cannot be parsed, every word that occurs
    anywhere in `own` counts as defined.
    """
    anywhere = {word for source in own.values() for word in re.findall(r"\w+", source.decode(errors="replace"))}
    classes = _members_of_classes(own)
    missing: dict[str, str] = {}
    for _, source in sorted(skeletons.items()):
        for node in ast.parse(source).body:
            if isinstance(node, ast.ClassDef) and node.name in anywhere:
                known = classes.get(node.name, anywhere)
                for member in node.body:
                    missing |= {
                        f"{node.name}.{name}": _todo(member) for name in _defined_by(member) if name not in known
                    }
            elif isinstance(node, ast.ClassDef | ast.FunctionDef):
                missing |= {name: _todo(node) for name in _defined_by(node) if name not in anywhere}
    return missing


def _members_of_classes(own: Mapping[str, bytes]) -> dict[str, set[str]]:
    """Returns the public members of each class that has no base class. Returns {} if a module cannot be parsed."""
    try:
        nodes = [node for source in own.values() for node in ast.walk(ast.parse(source))]
    except (SyntaxError, ValueError):
        return {}
    classes = [node for node in nodes if isinstance(node, ast.ClassDef) and not node.bases]
    return {node.name: {name for member in node.body for name in _defined_by(member)} for node in classes}


def _defined_by(node: ast.AST) -> Iterator[str]:
    """Yields the public names that a statement defines."""
    match node:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.AnnAssign(target=ast.Name(id=name)):
            names = [name]
        case ast.Assign(targets=targets):
            names = [target.id for target in targets if isinstance(target, ast.Name)]
        case _:
            names = []
    yield from (name for name in names if not name.startswith("_"))


def _todo(node: ast.AST) -> str:
    """Returns the message of the NotImplementedError in a stub that students complete, or "" if there is none."""
    for inner in ast.walk(node):
        match inner:
            case ast.Call(func=ast.Name(id="NotImplementedError"), args=[ast.Constant(value=str(text))]):
                return text
    return ""
