"""Adds debugging code to a solution, at places that a seed chooses.

A snippet in snippets.txt begins with `## NAME`. Its parts are `@top` (in the module), `@class`, `@init`, `@decorator`
(on every method but the constructor) and `@body`, the default, which goes between any two statements of a method.
`FIELD` stands for an attribute of the class.
"""

import ast
import re
from pathlib import Path

from labrpc.compiler.local_flow import blocks_of, statements_in


def _read_snippets():
    for block in re.split(r"(?m)^## ", Path(__file__).with_name("snippets.txt").read_text())[1:]:
        name, _, text = block.partition("\n")
        pieces = ["body", *re.split(r"(?m)^@(top|class|init|body|decorator)\n", text)]
        yield name, dict(zip(pieces[::2], pieces[1::2], strict=True))


SNIPPETS = dict(_read_snippets())


def with_snippets(source, owner, field, names, random):
    """Returns `source` with the named snippets in the class `owner`. Each one's body is added to every method."""
    tree = ast.parse(source)
    [cls] = [node for node in tree.body if getattr(node, "name", "") == owner]
    methods = {node.name: node for node in cls.body if isinstance(node, ast.FunctionDef)}
    constructor = methods.pop("__init__")
    blocks = {node: [node.body, *_inner_blocks(node)] for node in methods.values()}
    for name in names:
        parts = {part: text.replace("FIELD", field) for part, text in SNIPPETS[name].items()}
        _insert(tree.body, tree.body.index(cls), parts.get("top", ""))
        _insert(cls.body, len(cls.body), parts.get("class", ""))
        _insert(constructor.body, 0, parts.get("init", ""))
        for method in methods.values():
            method.decorator_list += [ast.Name(word[1:], ast.Load()) for word in parts.get("decorator", "").split()]
            assigned = _names(ast.parse(parts["body"]), ast.Store)
            if assigned.isdisjoint(_names(method, ast.Load)):
                block = random.choice(blocks[method])
                _insert(block, random.randrange(len(block)), parts["body"])
            elif assigned.isdisjoint(arg.arg for arg in method.args.args):  # it is harmless only before the real use
                _insert(method.body, 0, parts["body"])
    return ast.unparse(tree)


def on_fewer_lines(source):
    """Moves each block that is one simple statement onto the line of its header, and adds a `print` to that line."""
    block = r"(?m)^( +)((?:if|elif|else|for|while|with)\b.*:)\n\1    (.*[^:\n])\n(?!\n*\1 )"
    return re.sub(block, r"\1\2 print('in'); \3\n", source)


def _inner_blocks(function):
    return [block for statement in statements_in(function.body) for block in blocks_of(statement) if block]


def _insert(block, position, text):
    block[position:position] = ast.parse(text).body


def _names(node, context):
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name) and isinstance(part.ctx, context)}
