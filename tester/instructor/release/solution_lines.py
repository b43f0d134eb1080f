"""Finds the lines of the solutions that students must not see, and searches files for them."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from labrpc.errors import UsageError
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.skeleton_files import starter_code

SUBSTANTIAL = 25
"""The check for leaked solution lines ignores lines with fewer characters, since they may recur by chance."""


def secret_lines(manifest: Manifest) -> dict[str, str]:
    """Returns the solution lines that students must not see. Each line is mapped to a file that contains it.

    These are the substantial lines and their fragments, except for imports and signatures, the lines of the starter
    code, and those that release.toml lists as coincidental matches.
    """
    public = {*manifest.absence.lines}
    for source in starter_code(manifest.root).values():
        public.update(*map(_pieces, source.decode().splitlines()))
    secret: dict[str, str] = {}
    for file in manifest.solutions():
        lines = manifest.text(file).splitlines()
        public_numbers = _interface_lines(lines)
        for number, line in enumerate(lines, start=1):
            if number in public_numbers:
                public |= _pieces(line)
            else:  # the reference comes before the designs that share its lines
                secret.update((piece, file) for piece in _pieces(line) if piece not in secret)
    return {line: file for line, file in secret.items() if line not in public}


def _interface_lines(lines: list[str]) -> set[int]:
    """Returns the numbers of the lines that hold a module's imports, its `__all__` and its signatures."""
    module = ast.parse("\n".join(lines))
    numbers: set[int] = set()
    for node in module.body:
        match node:
            case ast.Import() | ast.ImportFrom() | ast.Assign(targets=[ast.Name(id="__all__")]):
                numbers.update(range(node.lineno, (node.end_lineno or node.lineno) + 1))
    for statement in _statements(module):
        if isinstance(statement, ast.FunctionDef | ast.ClassDef):
            head = range(_first_line(statement), _first_line(statement.body[0]))
            numbers.update(number for number in head if not lines[number - 1].strip().startswith("#"))
    return numbers


def _first_line(node: ast.stmt) -> int:
    decorators: list[ast.expr] = getattr(node, "decorator_list", [])
    return decorators[0].lineno if decorators else node.lineno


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


def leaks(secret: Mapping[str, str], tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each solution line that occurs in `tree`. `secret` is the result of `secret_lines`."""
    return [error for errors in leaks_by_file(secret, tree).values() for error in errors]


def leaks_by_file(secret: Mapping[str, str], tree: Mapping[str, bytes]) -> dict[str, list[str]]:
    """Returns the errors of `leaks` for each file of `tree`, sorted by the files' names."""
    search = Search(secret, whole_words=False)
    errors_by_file: dict[str, list[str]] = {name: [] for name in sorted(tree)}
    for name, errors in errors_by_file.items():
        text = tree[name].decode("utf-8", "replace")  # a course's handout may have pictures
        for line in search.within(text):
            number = text[: text.index(line)].count("\n") + 1
            errors.append(f"{name}:{number} contains a line of the solution (from {secret[line]}): {line}")
    return errors_by_file


class Search:
    """Searches a text for thousands of strings at once.

    For speed, the text is scanned for a string only if every word of that string occurs somewhere in the text.

    Args:
        whole_words: if False, a string may begin or end in the middle of one of the text's words.
    """

    def __init__(self, wanted: Iterable[str], *, whole_words: bool) -> None:
        self._by_longest_word: dict[str, list[tuple[set[str], str]]] = {}
        for string in wanted:
            pieces = re.split(r"\W+", string)
            words = pieces if whole_words else pieces[1:-1]
            self._by_longest_word.setdefault(max(words, key=len, default=""), []).append((set(words), string))

    def within(self, text: str) -> list[str]:
        """Returns the wanted strings that `text` contains, sorted."""
        words = {"", *re.findall(r"\w+", " ".join(set(text.split())))}
        tried = (entry for word in self._by_longest_word.keys() & words for entry in self._by_longest_word[word])
        return sorted(string for needed, string in tried if needed <= words and string in text)


def stop_if_wrong(wrong: Sequence[str], title: str) -> None:
    """Raises `UsageError` unless `wrong` is empty. The message is `title`, followed by the errors in `wrong`."""
    if wrong:
        shown = "".join(f"\n  {error}" for error in wrong[:20]) + (
            f"\n  and {len(wrong) - 20} more" if wrong[20:] else ""
        )
        raise UsageError(f"{title}:{shown}")
