"""Makes the skeleton of a module: a copy of the reference solution without the code that students must write.

release.toml has rules for each module (`ModuleRules`). They put each public definition in exactly one of three groups:

    given     the definition is copied into the skeleton
    cut       the function keeps its signature, and its body is replaced, usually by `raise NotImplementedError`
    left out  the definition does not appear in the skeleton

Source text is copied unchanged, so a skeleton is formatted like the reference. Comments between definitions are
dropped, and so are the comments in a body that is cut.
"""

from __future__ import annotations

import ast
import textwrap
from collections.abc import Iterator, Mapping
from typing import NamedTuple, NoReturn

import msgspec

from labrpc.errors import UsageError
from tester.base.text import listed
from tester.engine.canonical_code import is_docstring
from tester.parts import PARTS

__all__ = [
    "LINE_LENGTH",
    "SUBSTANTIAL",
    "Cut",
    "ModuleRules",
    "exported_names",
    "not_implemented",
    "skeleton",
    "split_lines",
]

LINE_LENGTH = 120
SUBSTANTIAL = 25
"""The check for leaked solution lines ignores lines with fewer characters, since they may recur by chance."""

_UNUSED_IMPORTS = "# Some of these imports are for the code that you will write.\n# ruff: noqa: F401\n"
"""Precedes a skeleton's own `imports`. Without it, an editor that runs ruff would remove them on the first save."""

Definition = ast.FunctionDef | ast.ClassDef | ast.Assign | ast.AnnAssign
_DEFINITION = (ast.FunctionDef, ast.ClassDef, ast.Assign, ast.AnnAssign)
_Documented = ast.Module | ast.FunctionDef | ast.ClassDef


class Cut(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """How the skeleton replaces the body of one function. The new body is `keep`, `code`, `hint` and `todo`, in order.

    Attributes:
        part: the part of the lab in which students write the function.
        todo: the message of the `NotImplementedError` that ends the new body: one sentence without a full stop. If it
            is "", the body raises nothing.
        keep: statements to copy from the reference's body. Each must be spelt exactly as in the reference.
        code: lines of code that are written only for the skeleton.
        hint: advice for the student, which becomes a comment. Each line of it is one paragraph.
        docstring: the function's docstring in the skeleton. If None, the reference's docstring is copied.
    """

    part: str = ""
    todo: str = ""
    keep: tuple[str, ...] = ()
    code: tuple[str, ...] = ()
    hint: str = ""
    docstring: str | None = None


class ModuleRules(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Says which public definitions of one module are `given` to students, `cut`, or `left_out` of the skeleton.

    Names are qualified, as in `Raft.start`. A class that is given or left out is handled as a whole. For any other
    class, the rules must name each public member.

    Attributes:
        file: the module's path, as in release.toml.
        docstring: the module's docstring in the skeleton. If None, the reference's docstring is copied.
        docstrings: maps a class's name to its docstring in the skeleton. Other classes keep the reference's docstring.
        imports: all import statements of the skeleton, including those that only the students' code will need. If
            None, the skeleton has those imports of the reference that it uses itself.
    """

    file: str = ""
    docstring: str | None = None
    given: frozenset[str] = frozenset()
    left_out: frozenset[str] = frozenset()
    cut: Mapping[str, Cut] = {}
    docstrings: Mapping[str, str] = {}
    imports: str | None = None

    def check(self) -> None:
        """Raises `UsageError` if a name is in two groups, or if a `Cut` has an invalid `part` or `todo`."""
        groups = (self.given, self.left_out, self.cut.keys())
        names = [name for group in groups for name in group]
        for name in names:
            if names.count(name) > 1:
                raise UsageError(
                    f"raftlab's own release.toml names {name} twice for {self.file}; list {name} under only one of "
                    "`given`, `cut` and `left_out`"
                )
        for name, cut in self.cut.items():
            if cut.todo and cut.part not in PARTS:
                raise UsageError(
                    f"raftlab's own release.toml assigns {name} ({self.file}) to part {cut.part!r}, expected one of "
                    f"{', '.join(PARTS)}"
                )
            if '"' in cut.todo or "\\" in cut.todo:
                raise UsageError(
                    f"in raftlab's own release.toml, the `todo` text of {name} ({self.file}) must not contain a "
                    "double quote or a backslash"
                )

    def named(self) -> set[str]:
        return {*self.given, *self.left_out, *self.cut, *self.docstrings}


def skeleton(source: str, rules: ModuleRules, exported: Mapping[str, frozenset[str]]) -> str:
    """Returns the source of a module's skeleton.

    Args:
        source: the module's source in the reference solution.
        exported: maps the solution's modules to the names that their skeletons offer; see `exported_names`. If `source`
            imports any other name from the solution, the skeleton drops that import.

    Raises:
        UsageError: `rules` omit a public definition of `source`, name one that does not exist, or cannot be applied.
    """
    module = _Module(source, rules)
    return module.written(exported)


def exported_names(source: str, rules: ModuleRules, exported: Mapping[str, frozenset[str]]) -> frozenset[str]:
    """Returns the names that other modules can import from this module's skeleton. Arguments: see `skeleton`."""
    return frozenset(_Module(source, rules).offered(exported))


def split_lines(source: str, rules: ModuleRules | None) -> tuple[set[str], set[str]]:
    """Sorts the lines of a solution's module into two sets, for the leak check: (public lines, secret lines).

    A line is public if the skeleton copies it. Imports and signatures are always public. Pass None as `rules` if
    students get no skeleton of this module; then all other lines are secret.

    The sets also hold fragments of each line (see `_pieces`). Texts shorter than `SUBSTANTIAL` are in neither set.
    """
    lines = source.splitlines()
    if rules is None:
        tree = ast.parse(source)
        public_numbers = _import_and_export_numbers(tree)
    else:
        module = _Module(source, rules)
        tree = module.tree
        public_numbers = module.given_line_numbers()
    for node in _statements(tree):
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            public_numbers |= _head_numbers(node, lines)
    public: set[str] = set()
    secret: set[str] = set()
    for number, line in enumerate(lines, start=1):
        if number in public_numbers:
            public |= _pieces(line)
        else:
            secret |= _pieces(line)
    return public, secret


def _statements(node: ast.AST) -> Iterator[ast.AST]:
    """Yields all statements below `node`. Faster than `ast.walk`, since it skips expressions."""
    for block in ("body", "orelse", "finalbody", "handlers", "cases"):
        for child in getattr(node, block, ()):
            yield child
            yield from _statements(child)


def _pieces(line: str) -> set[str]:
    """Returns a stripped source line and its fragments: the statement, the returned expression, and the comment.

    Leaves out the texts that may recur by chance, which are short ones and the dashes that head a file's sections.
    """
    if len(line) < SUBSTANTIAL:
        return set()
    text = line.strip().strip('"').strip()
    code, _, comment = text.partition("  # ")
    pieces = {text, code, code.removeprefix("return "), comment, text.removeprefix("# ")}
    return {piece for piece in pieces if len(piece) >= SUBSTANTIAL and "----------" not in piece}


class _DefinedName(NamedTuple):
    """A name that the reference defines, qualified as in `Raft.start`."""

    name: str
    needs_rule: bool
    is_function: bool


class _Module:
    """A module of the reference solution with its rules. Creating one raises `UsageError` unless the rules fit."""

    def __init__(self, source: str, rules: ModuleRules) -> None:
        self.lines = source.splitlines()
        self.rules = rules
        self.tree = ast.parse(source)
        rules.check()
        self._check()

    # -------------------------------------------------------------- the reference's definitions

    def definitions(self) -> Iterator[Definition]:
        """Yields the module's top-level definitions, without imports and `__all__`."""
        statements = self.tree.body[1:] if _has_docstring(self.tree) else self.tree.body
        for node in statements:
            if _is_import(node) or _is_all(node) or is_docstring(node):
                continue
            if not isinstance(node, _DEFINITION):
                self._fail(
                    f"line {node.lineno} is neither a definition nor an import; move that statement into a function"
                )
            yield node

    def members(self, node: ast.ClassDef) -> Iterator[Definition]:
        for member in node.body:
            if is_docstring(member) or isinstance(member, ast.Pass):
                continue
            if not isinstance(member, _DEFINITION) or isinstance(member, ast.ClassDef):
                self._fail(
                    f"line {member.lineno}, in class {node.name}, is neither a method nor a field; move that "
                    "statement into a method or out of the class"
                )
            yield member

    def stays(self, name: str, node: Definition) -> bool:
        """Returns whether the skeleton defines `name`. A class stays if any of its members does."""
        staying = (*self.rules.given, *self.rules.cut)
        if name in staying:
            return True
        return isinstance(node, ast.ClassDef) and any(other.startswith(f"{name}.") for other in staying)

    def _is_given(self, node: Definition) -> bool:
        return any(name in self.rules.given for name in _names(node))

    def _defined_names(self) -> Iterator[_DefinedName]:
        for node in self.definitions():
            if isinstance(node, ast.ClassDef):
                yield from self._names_in_class(node)
                continue
            for name in _names(node):
                yield _DefinedName(name, needs_rule=_is_public(name), is_function=isinstance(node, ast.FunctionDef))

    def _names_in_class(self, node: ast.ClassDef) -> Iterator[_DefinedName]:
        """Yields the class and its members. The class needs no rule, because rules for its members are enough."""
        yield _DefinedName(node.name, needs_rule=False, is_function=False)
        is_handled_whole = node.name in self.rules.given or node.name in self.rules.left_out
        members_need_rules = _is_public(node.name) and not is_handled_whole
        for member in self.members(node):
            for name in _names(member):
                yield _DefinedName(
                    f"{node.name}.{name}",
                    needs_rule=members_need_rules and (_is_public(name) or name == "__init__"),
                    is_function=isinstance(member, ast.FunctionDef),
                )

    def _check(self) -> None:
        """Raises `UsageError` unless the rules name all public definitions, and only what exists and can be cut."""
        defined = list(self._defined_names())
        named = self.rules.named()
        if gone := named - {each.name for each in defined}:
            self._fail(f"{listed(sorted(gone))} no longer exists; remove that name from raftlab's own release.toml")
        if unnamed := {each.name for each in defined if each.needs_rule} - named:
            self._fail(
                f"raftlab's own release.toml does not say whether students get {listed(sorted(unnamed))}; list each "
                "name there under `given` (copied), `cut` (body removed) or `left_out`"
            )
        if without_body := self.rules.cut.keys() - {each.name for each in defined if each.is_function}:
            self._fail(
                f"{listed(sorted(without_body))} is not a function, so it has no body to remove; "
                "in raftlab's own release.toml, move that name from `cut` to `given` or `left_out`"
            )

    def _fail(self, text: str) -> NoReturn:
        raise UsageError(f"cannot make starter code from {self.rules.file}: {text}")

    # -------------------------------------------------------------- the skeleton's text

    def written(self, exported: Mapping[str, frozenset[str]]) -> str:
        """Returns the skeleton's source: the docstring, the imports that it needs, `__all__`, and the definitions."""
        body = "".join(self._definition(node) for node in self.definitions())
        exports = self._exports(self.offered(exported))
        used = _names_used_in(body) | set(exports or ())
        head = []
        if docstring := _docstring_for(self.tree, self.rules.docstring):
            head.append(_quoted(docstring, ""))
        if self.rules.imports is not None:
            head.append(_UNUSED_IMPORTS + self.rules.imports)
        elif imports := self._imports(used, exported):
            head.append(imports)
        if exports is not None:
            head.append(_list("__all__ = [", [f'"{name}"' for name in exports], "]", self._was_long(exports)))
        return "\n".join(head).rstrip("\n") + "\n" + body

    def offered(self, exported: Mapping[str, frozenset[str]]) -> set[str]:
        """Returns the names that the skeleton defines, and those that it can import from other skeletons."""
        names = {name for node in self.definitions() for name in _names(node) if self.stays(name, node)}
        for node in self.tree.body:
            if isinstance(node, ast.ImportFrom):
                released = exported.get(node.module or "", ())
                names |= {alias.asname or alias.name for alias in node.names if alias.name in released}
        return names

    def _exports(self, offered: set[str]) -> list[str] | None:
        """Returns the `offered` names in the reference's `__all__`, or None if the reference has no `__all__`."""
        for node in self.tree.body:
            if _is_all(node):
                return [name for name in ast.literal_eval(node.value) if name in offered]  # type: ignore[attr-defined]
        return None

    def _was_long(self, exports: list[str]) -> bool:
        """Whether `__all__` spans several lines in the reference."""
        [node] = [node for node in self.tree.body if _is_all(node)]
        return node.end_lineno != node.lineno and len(exports) > 1

    def _imports(self, used: set[str], exported: Mapping[str, frozenset[str]]) -> str:
        """Returns the import statements without unused names, in the same groups as in the reference."""
        text = ""
        previous_end = 0
        for node in self.tree.body:
            if not isinstance(node, ast.Import | ast.ImportFrom):
                continue
            kept = [alias for alias in node.names if self._is_wanted(node, alias, used, exported)]
            if not kept:
                continue
            if previous_end and self._has_blank_line(previous_end, node.lineno):  # a new group begins
                text += "\n"
            text += _import(node, kept) if len(kept) < len(node.names) else self._segment(node)
            previous_end = node.end_lineno or node.lineno
        return text

    def _has_blank_line(self, start: int, stop: int) -> bool:
        return any(not self.lines[number - 1].strip() for number in range(start, stop))

    @staticmethod
    def _is_wanted(
        node: ast.Import | ast.ImportFrom, alias: ast.alias, used: set[str], exported: Mapping[str, frozenset[str]]
    ) -> bool:
        if isinstance(node, ast.Import):
            return (alias.asname or alias.name).partition(".")[0] in used
        if node.module == "__future__":
            return True
        module = node.module or ""
        packages_of_solution = {name.partition(".")[0] for name in exported}
        if module.partition(".")[0] in packages_of_solution and alias.name not in exported.get(module, ()):
            return False  # the other module's skeleton lacks this name
        return (alias.asname or alias.name) in used

    def _segment(self, node: ast.stmt) -> str:
        first, last = _span(node)
        return "".join(f"{line}\n" for line in self.lines[first - 1 : last])

    def _with_docstring(self, node: Definition, siblings: list[ast.stmt]) -> str:
        """Returns a definition's source. For a constant or a field, that includes the docstring below it."""
        text = self._segment(node)
        docstring = _docstring_below(node, siblings)
        if docstring and isinstance(node, ast.Assign | ast.AnnAssign):
            text += self._segment(docstring)
        return text

    def _definition(self, node: Definition) -> str:
        """Returns a top-level definition as the skeleton has it, with blank lines above it, or "" if it is left out."""
        if not any(self.stays(name, node) for name in _names(node)):
            return ""
        gap = "\n\n" if isinstance(node, ast.FunctionDef | ast.ClassDef) else "\n"
        if self._is_given(node):
            return gap + self._with_docstring(node, self.tree.body)
        if isinstance(node, ast.FunctionDef):
            return gap + self._cut(node, node.name, "")
        assert isinstance(node, ast.ClassDef), node
        return gap + self._class(node)

    def _class(self, node: ast.ClassDef) -> str:
        """Returns the source of a class with only those members that are given or cut."""
        docstring = _docstring_for(node, self.rules.docstrings.get(node.name))
        text = self._header(node)
        if docstring is not None:
            text += _quoted(docstring, "    ")
        was_field = False
        for member in self.members(node):
            qualified = [f"{node.name}.{name}" for name in _names(member)]
            if not any(self.stays(name, member) for name in qualified):
                continue
            is_field = not isinstance(member, ast.FunctionDef)
            if not (is_field and was_field):  # only consecutive fields have no blank line between them
                text += "\n"
            was_field = is_field
            if isinstance(member, ast.FunctionDef) and qualified[0] in self.rules.cut:
                text += self._cut(member, qualified[0], "    ")
            else:
                text += self._with_docstring(member, node.body)
        return text

    def _header(self, node: ast.FunctionDef | ast.ClassDef) -> str:
        """Returns the source of a definition's decorators and signature, without comment lines."""
        lines = self.lines[_span(node)[0] - 1 : self._body_start(node) - 1]
        return "".join(f"{line}\n" for line in lines if not line.strip().startswith("#"))

    def _body_start(self, node: ast.FunctionDef | ast.ClassDef) -> int:
        first = _span(node.body[0])[0]
        if first == node.lineno:
            self._fail(f"{node.name} has its body on the line of its signature; move the body to a line of its own")
        return first

    def _cut(self, node: ast.FunctionDef, name: str, indent: str) -> str:
        """Returns the source of a function with the new body that its `Cut` describes."""
        cut = self.rules.cut[name]
        inner = indent + "    "
        docstring = _docstring_for(node, cut.docstring)
        text = self._header(node)
        if docstring is not None:
            text += _quoted(docstring, inner)
        for statement in cut.keep:
            text += self._segment(self._kept(node, name, statement))
        for line in cut.code:
            text += f"{inner}{line}\n"
        text += _comment(cut.hint, inner)
        if cut.todo:
            text += not_implemented(f"{cut.part}: {cut.todo}", inner)
        if not (cut.keep or cut.code or cut.todo):
            self._fail(
                f"{name} would have an empty body; set `todo` or `code` for that function in raftlab's own release.toml"
            )
        return text

    def _kept(self, node: ast.FunctionDef, name: str, wanted: str) -> ast.stmt:
        found = [statement for statement in node.body if self._text(statement) == wanted]
        if len(found) != 1:
            self._fail(
                f"{name} contains the statement {wanted!r} {len(found)} times, expected once; update that function's "
                "`keep` list in raftlab's own release.toml"
            )
        return found[0]

    def _text(self, node: ast.stmt) -> str:
        """Returns a statement's exact source. `ast.get_source_segment` is slower: it splits the source on each call."""
        lines = self.lines[node.lineno - 1 : node.end_lineno]
        # The columns in a syntax tree count bytes, not characters.
        lines[-1] = lines[-1].encode()[: node.end_col_offset].decode()
        lines[0] = lines[0].encode()[node.col_offset :].decode()
        return "\n".join(lines)

    # -------------------------------------------------------------- the lines that students may see

    def given_line_numbers(self) -> set[int]:
        """Returns the numbers of the lines in the reference that the skeleton copies."""
        numbers = _import_and_export_numbers(self.tree) | _copied_docstring_numbers(self.tree, self.rules.docstring)
        for node in self.definitions():
            if self._is_given(node):
                numbers |= _numbers_with_docstring(node, self.tree.body)
            elif isinstance(node, ast.FunctionDef) and node.name in self.rules.cut:
                numbers |= self._cut_numbers(node, node.name)
            elif isinstance(node, ast.ClassDef) and self.stays(node.name, node):
                numbers |= self._class_numbers(node)
        return numbers

    def _class_numbers(self, node: ast.ClassDef) -> set[int]:
        """Returns the numbers of the lines that `_class` copies."""
        numbers = _head_numbers(node, self.lines)
        numbers |= _copied_docstring_numbers(node, self.rules.docstrings.get(node.name))
        for member in self.members(node):
            name = f"{node.name}.{_names(member)[0]}"
            if name in self.rules.given:
                numbers |= _numbers_with_docstring(member, node.body)
            elif isinstance(member, ast.FunctionDef) and name in self.rules.cut:
                numbers |= self._cut_numbers(member, name)
        return numbers

    def _cut_numbers(self, node: ast.FunctionDef, name: str) -> set[int]:
        """Returns the numbers of the lines that `_cut` copies."""
        cut = self.rules.cut[name]
        numbers = _head_numbers(node, self.lines) | _copied_docstring_numbers(node, cut.docstring)
        for wanted in cut.keep:
            numbers |= _line_numbers(self._kept(node, name, wanted))
        return numbers


# ------------------------------------------------------------------ the pieces


def _names(node: Definition) -> list[str]:
    if isinstance(node, ast.FunctionDef | ast.ClassDef):
        return [node.name]
    targets = node.targets if isinstance(node, ast.Assign) else [node.target]
    return [target.id for target in targets if isinstance(target, ast.Name)]


def _is_public(name: str) -> bool:
    return not name.startswith("_")


def _names_used_in(source: str) -> set[str]:
    return {node.id for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Name)}


def _has_docstring(node: _Documented) -> bool:
    return ast.get_docstring(node) is not None


def _docstring_for(node: _Documented, replacement: str | None) -> str | None:
    """Returns the docstring in the skeleton: the `replacement` from the rules if there is one, else the reference's."""
    return ast.get_docstring(node) if replacement is None else replacement


def _docstring_below(node: Definition, siblings: list[ast.stmt]) -> ast.stmt | None:
    following = siblings[siblings.index(node) + 1 :]
    return following[0] if following and is_docstring(following[0]) else None


def _is_import(node: ast.stmt) -> bool:
    return isinstance(node, ast.Import | ast.ImportFrom)


def _is_all(node: ast.stmt) -> bool:
    return isinstance(node, ast.Assign) and _names(node) == ["__all__"]


def _span(node: ast.stmt) -> tuple[int, int]:
    """Returns the numbers of a statement's first and last line. Decorators belong to the statement."""
    decorators = getattr(node, "decorator_list", [])
    first = min([node.lineno, *(decorator.lineno for decorator in decorators)])
    return first, node.end_lineno or node.lineno


def _line_numbers(node: ast.stmt) -> set[int]:
    first, last = _span(node)
    return set(range(first, last + 1))


def _head_numbers(node: ast.FunctionDef | ast.ClassDef, lines: list[str]) -> set[int]:
    """Returns the line numbers of a definition's decorators and signature, without comment lines."""
    numbers = range(_span(node)[0], _span(node.body[0])[0])
    return {number for number in numbers if not lines[number - 1].strip().startswith("#")}


def _import_and_export_numbers(tree: ast.Module) -> set[int]:
    statements = [node for node in tree.body if _is_import(node) or _is_all(node)]
    return {number for node in statements for number in _line_numbers(node)}


def _copied_docstring_numbers(node: _Documented, replacement: str | None) -> set[int]:
    """Returns the line numbers of the docstring of `node`, unless the rules have a `replacement` for it."""
    is_copied = replacement is None and _has_docstring(node)
    return _line_numbers(node.body[0]) if is_copied else set()


def _numbers_with_docstring(node: Definition, siblings: list[ast.stmt]) -> set[int]:
    numbers = _line_numbers(node)
    if docstring := _docstring_below(node, siblings):
        numbers |= _line_numbers(docstring)
    return numbers


def _quoted(text: str, indent: str) -> str:
    """Returns the source of a docstring with this `text`."""
    escaped = text.strip("\n").replace("\\", "\\\\").replace('"""', '\\"""')
    first, *others = escaped.split("\n")
    if not others:
        return f'{indent}"""{first}"""\n'
    rest = "".join(f"{indent}{line}\n" if line else "\n" for line in others)
    return f'{indent}"""{first}\n{rest}{indent}"""\n'


def _comment(text: str, indent: str) -> str:
    """Returns the source of a comment. Each line of `text` is a paragraph, and is wrapped."""
    start = f"{indent}# "
    paragraphs = text.strip().splitlines()
    lines = [line for paragraph in paragraphs for line in textwrap.wrap(paragraph, LINE_LENGTH - len(start))]
    return "".join(f"{start}{line}\n" for line in lines)


def not_implemented(text: str, indent: str) -> str:
    """Returns the source of a statement that raises `NotImplementedError(text)`, on several lines if it is long."""
    one_line = f'{indent}raise NotImplementedError("{text}")'
    if len(one_line) <= LINE_LENGTH:
        return one_line + "\n"
    inner = indent + "    "
    pieces = textwrap.wrap(text, LINE_LENGTH - len(inner) - 3, drop_whitespace=False)
    return f"{indent}raise NotImplementedError(\n" + "".join(f'{inner}"{piece}"\n' for piece in pieces) + f"{indent})\n"


def _import(node: ast.Import | ast.ImportFrom, names: list[ast.alias]) -> str:
    """Returns the source of the import `node`, reduced to `names`."""
    shown = [alias.name if alias.asname is None else f"{alias.name} as {alias.asname}" for alias in names]
    if isinstance(node, ast.Import):
        return f"import {', '.join(shown)}\n"
    head = f"from {'.' * node.level}{node.module or ''} import "
    one_line = head + ", ".join(shown)
    return f"{one_line}\n" if len(one_line) <= LINE_LENGTH else _list(f"{head}(", shown, ")", is_long=True)


def _list(head: str, entries: list[str], tail: str, is_long: bool) -> str:
    """Returns the source of a list in brackets. If `is_long`, or if one line is too short, each entry gets a line."""
    one_line = f"{head}{', '.join(entries)}{tail}"
    if not is_long and len(one_line) <= LINE_LENGTH:
        return one_line + "\n"
    return f"{head}\n" + "".join(f"    {entry},\n" for entry in entries) + f"{tail}\n"
