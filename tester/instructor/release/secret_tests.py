"""Removes the tests that are marked `@pytest.mark.secret` from the test files that students get.

    the instructor's file                        the students' file

    def two_crashes(cluster): ...                (empty lines, since only the secret test uses this helper)

    @pytest.mark.secret                   -->
    @part("2C", points=10)
    def test_twice(raft_cluster): ...            SECRET_TESTS = {"test_twice": ("2C", 10)}

The remaining code keeps its line numbers, so the line numbers in a grading's reports match the students' files.
"""

from __future__ import annotations

import ast
import itertools
import symtable
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from importlib.util import decode_source
from pathlib import Path

from labrpc.errors import UsageError
from tester.engine.canonical_code import is_docstring
from tester.engine.graded import WITHHELD, graded_tests, secret_tests_in


def without_secret_tests(file: Path) -> bytes:
    """Returns the students' version of a file of graded tests. A file without secret tests is returned unchanged.

    Raises:
        UsageError: a secret test cannot be separated from the other code, or all tests of a part are secret.
    """
    content = file.read_bytes()
    if b"secret" not in content:
        return content
    if secret := secret_tests_in(file):
        graded = {name: (part, points) for name, (part, points) in secret.items() if part}
        _check_public_test_remains({part for part, _ in graded.values()})
        entries = "".join(f'    "{name}": ("{part}", {points}),\n' for name, (part, points) in graded.items())
        listing = f"# These tests count too, but only your instructor has them.\n{WITHHELD} = {{\n{entries}}}\n"
        content = "\n\n\n".join(filter(None, (_without(file, secret), listing))).encode()
    if secret_tests_left({str(file): content}, secret):
        raise UsageError(
            f"{file} has a secret test that cannot be removed from the students' copy; put @pytest.mark.secret "
            "directly on a function test_NAME at the top level of the file"
        )
    return content


def _check_public_test_remains(parts: Iterable[str]) -> None:
    for part in sorted(parts):
        if all(test.is_secret for test in graded_tests(part)):
            raise UsageError(f"all tests of part {part} are secret; leave students at least one to run")


def secret_code(file: Path) -> list[ast.stmt]:
    """Returns the secret tests in a file with all statements that they use, even those that public tests use too."""
    content = file.read_bytes()
    secret = secret_tests_in(file) if b"secret" in content else {}
    pieces = _pieces(ast.parse(content).body) if secret else []
    return [piece.statement for piece in _needed_by((piece for piece in pieces if piece.defines & {*secret}), pieces)]


def secret_tests_left(files: Mapping[str, bytes], names: Collection[str]) -> list[str]:
    """Returns an error message for each test in `files` that is marked secret, or whose name is in `names`."""
    found = []
    for file, content in sorted(files.items()):
        try:
            nodes = ast.walk(ast.parse(content))
        except (SyntaxError, ValueError) as error:
            raise UsageError(f"{file} is not valid Python ({error}); correct that file of graded tests") from None
        for node in nodes:
            match node:
                case ast.Attribute(attr="secret", value=ast.Attribute(attr="mark") | ast.Name(id="mark")):
                    found.append(f"{file}:{node.lineno} has a test that is marked secret")
                case ast.FunctionDef(name=name) if name in names:
                    found.append(f"{file}:{node.lineno} has the secret test {name}")
    return found


@dataclass(frozen=True, eq=False)
class _Piece:
    """A unit of code that is kept or removed as a whole: a top-level statement, or one name of a top-level import.

    Attributes:
        defines: the global names that the code binds or mutates.
        uses: the global names that the code reads.
    """

    statement: ast.stmt
    defines: frozenset[str]
    uses: frozenset[str] = frozenset()
    alias: ast.alias | None = None

    @property
    def is_test(self) -> bool:
        return any(name.startswith(("test_", "Test")) for name in self.defines)


def _without(file: Path, secret: Collection[str]) -> str:
    """Returns the file's text without the tests named in `secret`, and without the code that only they use."""
    source = decode_source(file.read_bytes())
    body = ast.parse(source).body
    pieces = _pieces(body)
    tests = {piece for piece in pieces if piece.is_test}
    hidden = {piece for piece in tests if not piece.defines.isdisjoint(secret)}
    if hidden == tests:
        return ""
    # Code stays if the secret tests do not need it, or if something that stays needs it too.
    unrelated = set(pieces) - _needed_by(hidden, pieces)
    kept = _needed_by(unrelated | (tests - hidden), pieces)
    if used := sorted(name for piece in hidden & kept for name in piece.defines):
        raise UsageError(
            f"{file}: code that students get uses the secret test {used[0]}; move the shared code to a helper function"
        )
    gone = _statements_to_remove(body, kept)
    text = _blanked(source, body, gone, kept)
    if not _consists_of(text, [statement for statement in body if statement not in gone]):
        raise UsageError(f"{file}: secret code shares a line with other code; give each statement a line of its own")
    return text


def _statements_to_remove(body: Sequence[ast.stmt], kept: Iterable[_Piece]) -> set[ast.stmt]:
    gone = set(body) - {piece.statement for piece in kept}
    for before, statement in itertools.pairwise(body):
        if before in gone and is_docstring(statement):  # the docstring of a constant
            gone.add(statement)
    return gone


def _blanked(source: str, body: Sequence[ast.stmt], gone: Collection[ast.stmt], kept: Iterable[_Piece]) -> str:
    """Returns `source` with empty lines instead of the statements in `gone`. `body` has all its statements.

    Imported names that are not among the `kept` pieces are removed both from the text and from `body`.
    """
    lines = source.split("\n")
    kept_aliases = {piece.alias for piece in kept}
    for place, statement in enumerate(body):
        if statement in gone:
            first, end = _lines_with_comments(body, place, lines)
            lines[first:end] = [""] * (end - first)
        elif isinstance(statement, ast.Import | ast.ImportFrom):
            names = [alias for alias in statement.names if alias in kept_aliases]
            if names != statement.names:
                statement.names = names
                first, end = statement.lineno - 1, _end(statement)
                lines[first:end] = [ast.unparse(statement), *[""] * (end - first - 1)]
    return "\n".join(lines).rstrip()


def _consists_of(text: str, statements: Iterable[ast.stmt]) -> bool:
    return [*map(ast.dump, ast.parse(text).body)] == [*map(ast.dump, statements)]


def _pieces(body: Sequence[ast.stmt]) -> list[_Piece]:
    imports = [
        _Piece(statement, frozenset({(alias.asname or alias.name).partition(".")[0]}), alias=alias)
        for statement in body
        if isinstance(statement, ast.Import | ast.ImportFrom)
        for alias in statement.names
    ]
    imported = {name for piece in imports for name in piece.defines}
    others = [_piece_of(node, imported) for node in body if not isinstance(node, ast.Import | ast.ImportFrom)]
    return [*imports, *others]


def _piece_of(statement: ast.stmt, imported: set[str]) -> _Piece:
    """Finds the names that a top-level statement defines and uses. `imported` has the names that its file imports."""
    table = symtable.symtable(ast.unparse(statement), "<test>", "exec")
    defines = {symbol.get_name() for symbol in table.get_symbols() if symbol.is_assigned() or symbol.is_imported()}
    uses = _globals_in(table)
    if isinstance(statement, ast.FunctionDef):
        if statement.name.startswith("test_") or statement.decorator_list:  # the arguments may name fixtures
            uses |= {arg.arg for arg in statement.args.args}
    elif not isinstance(statement, ast.ClassDef):
        defines |= _changed_by(statement) - imported
    return _Piece(statement, frozenset(defines), frozenset(uses))


def _globals_in(table: symtable.SymbolTable) -> set[str]:
    own = {symbol.get_name() for symbol in table.get_symbols() if symbol.is_global() and symbol.is_referenced()}
    return own.union(*map(_globals_in, table.get_children()))


def _changed_by(statement: ast.stmt) -> set[str]:
    """Returns the names whose objects a statement mutates, as in `CASES.append(1)` or `CASES[0] = 1`."""
    changed = set()
    for node in ast.walk(statement):
        match node:
            case (
                ast.Expr(value=ast.Call(func=ast.Attribute(value=ast.Name(id=name))))
                | ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())
                | ast.Subscript(value=ast.Name(id=name), ctx=ast.Store())
            ):
                changed.add(name)
    return changed


def _needed_by(first: Iterable[_Piece], pieces: Sequence[_Piece]) -> set[_Piece]:
    """Returns the pieces in `first`, and all pieces that they use directly or indirectly."""
    needed = set(first)
    while True:
        names = {name for piece in needed for name in piece.uses}
        more = {piece for piece in pieces if piece.defines & names} - needed
        if not more:
            return needed
        needed |= more


def _lines_with_comments(body: Sequence[ast.stmt], place: int, lines: Sequence[str]) -> tuple[int, int]:
    """Returns the (start, stop) indexes in `lines` of the statement `body[place]`.

    The range includes the comments above the statement, and the indented comments below it.
    """
    statement = body[place]
    first = min(_end(body[place - 1]), statement.lineno - 1) if place else 0
    if place == len(body) - 1:
        return first, len(lines)
    end = _end(statement)
    for number in range(end, body[place + 1].lineno - 1):
        if lines[number].startswith("@"):
            break
        if lines[number][:1].isspace():
            end = number + 1
    return first, end


def _end(statement: ast.stmt) -> int:
    return statement.end_lineno or statement.lineno
