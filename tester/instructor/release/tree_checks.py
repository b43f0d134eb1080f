"""Checks the files that students are given (the tree) before they are written. Each check returns error messages.

The checks share little code with the modules that build the tree, and read the project on their own. So a bug in those
modules is unlikely to affect the checks too.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from labrpc.errors import UsageError
from tester.base.course_parts import FILE as COURSE
from tester.base.material import SKELETON
from tester.course.update.marker import MARKER
from tester.instructor.release.project_files import is_package
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.skeleton import split_lines
from tester.parts import LAB_PACKAGES

__all__ = ["check_tree", "leaks", "mentions", "missing_modules", "secret_lines", "stop_if_wrong", "strangers"]

_PACKAGES = ("labrpc", *LAB_PACKAGES, "tester")
_MODULE = re.compile(rf"(?<![\w.])(?:{'|'.join(_PACKAGES)})\b[\w.]*")
_NOTHING = re.compile(r"(?!)")
"""A pattern that never matches."""


def check_tree(manifest: Manifest, tree: Mapping[str, bytes], courses_files: Collection[str] = ()) -> None:
    """Checks the tree for wrong files, leaked solution lines, and references to files that students do not get.

    The paths in `courses_files` are left to `check_own_files`.

    Raises:
        UsageError: a check failed. The message lists the errors.
    """
    secret = secret_lines(manifest)
    tree = {**tree, **dict.fromkeys(courses_files, b"")}
    added_files = {*courses_files} - {*manifest.released()}
    wrong = strangers(manifest, {file: tree[file] for file in tree.keys() - added_files})
    wrong += [*leaks(secret, tree), *mentions(manifest, tree), *missing_modules(tree)]
    stop_if_wrong(wrong, "nothing was released, since the lab has errors")


def stop_if_wrong(wrong: Sequence[str], title: str) -> None:
    """Raises `UsageError` unless `wrong` is empty. The message is `title`, followed by the errors in `wrong`."""
    if wrong:
        shown = "".join(f"\n  {error}" for error in wrong[:20]) + (
            f"\n  and {len(wrong) - 20} more" if wrong[20:] else ""
        )
        raise UsageError(f"{title}:{shown}")


def strangers(manifest: Manifest, tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each file that must not be in the tree, and for each file that is missing from it."""
    allowed = {*manifest.of_kind("given"), *manifest.of_kind("made"), MARKER, SKELETON}
    wrong = [
        f"{file} would be given to students, but is not on the list of files to release; if students should get the "
        "file, add it under `given` in raftlab's own release.toml"
        for file in sorted(tree.keys() - allowed - {COURSE})
    ]
    return wrong + [f"{file} should be released, but is missing from the lab" for file in sorted(allowed - tree.keys())]


def secret_lines(manifest: Manifest) -> dict[str, str]:
    """Returns the solution lines that students must not see. Each line is mapped to a file that contains it.

    These are the lines of 25 or more characters, except those that are part of a signature, belong to a file that
    students are given, or are listed in release.toml as a coincidental match.

    Raises:
        UsageError: the table [absence] of release.toml exempts a line that is not in any solution.
    """
    seen = {line.strip().strip('"').strip() for text in manifest.texts() for line in text.splitlines()}
    secret: dict[str, str] = {}
    for file in manifest.solutions():
        source = manifest.text(file)
        given, hidden = split_lines(source, manifest.modules.get(file))
        seen |= given
        secret = dict.fromkeys(hidden, file) | secret  # the reference comes before the designs that share its lines
    for line in seen & secret.keys():  # a line that is given in one place is not secret in another
        del secret[line]
    for line in manifest.absence.lines:
        if secret.pop(line, None) is None and not is_package(manifest.root):
            raise UsageError(
                f"{line!r} is no longer a line of the solution; remove that line from [absence] in raftlab's own "
                "release.toml"
            )
    return secret


def leaks(secret: Mapping[str, str], tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each solution line that occurs in `tree`. `secret` is the result of `secret_lines`."""
    search = _Search(secret, whole_words=False)
    found = []
    for name, content in sorted(tree.items()):
        text = content.decode("utf-8", "replace")  # a course's handout may have pictures
        for line in search.within(text):
            number = text[: text.index(line)].count("\n") + 1
            found.append(f"{name}:{number} contains a line of the solution (from {secret[line]}): {line}")
    return found


class _Search:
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


def mentions(manifest: Manifest, tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each line in the tree that names a file that students do not get, or the checkout's path."""
    search = _Search(_withheld_names(manifest, tree) - _allowed_names(manifest), whole_words=True)
    root = str(manifest.root)
    # A folder at the top, such as a container's /lab or /data, reveals nothing, and our own texts use such paths.
    is_root_telling = len(manifest.root.parts) > 2
    path = re.compile(rf"(?<![\w.-]){re.escape(root)}(?![\w-])") if is_root_telling else _NOTHING
    found = []
    for file, content in sorted(tree.items()):
        text = content.decode("utf-8")
        names = search.within(text)
        if not names and root not in text:
            continue
        name = _whole_name_among(names)
        for number, line in enumerate(text.splitlines(), start=1):
            if match := name.search(line) or path.search(line):
                found.append(f"{file}:{number} mentions {match[0]}, which students do not have")
    return found


def _withheld_names(manifest: Manifest, tree: Mapping[str, bytes]) -> set[str]:
    """Returns the paths and the dotted names of the files and folders that students do not get."""
    left_out = {*manifest.of_kind("left_out")} - tree.keys()  # a course may have its own file at such a path
    folders = _folders_of(left_out) - _folders_of(tree)
    modules = {file.removesuffix(".py").replace("/", ".") for file in left_out if file.endswith(".py")}
    packages = {folder.replace("/", ".") for folder in folders}
    # A name without a slash or an inner dot, such as `benchmarks`, cannot be told from an ordinary word.
    return {name for name in {*left_out, *folders, *modules, *packages} if "/" in name or "." in name.strip(".")}


def _folders_of(files: Iterable[str]) -> set[str]:
    return {str(folder) for file in files for folder in PurePosixPath(file).parents}


def _allowed_names(manifest: Manifest) -> set[str]:
    """Returns the names that [absence] in release.toml exempts, with the folders or packages that contain them."""
    allowed = set()
    for name in manifest.absence.names:
        separator = "/" if "/" in name else "."
        words = name.split(separator)
        allowed.add(name)
        allowed.update(separator.join(words[:end]) for end in range(2, len(words)))
    return allowed


def _whole_name_among(names: Sequence[str]) -> re.Pattern[str]:
    if not names:
        return _NOTHING
    alternatives = "|".join(map(re.escape, names))
    return re.compile(rf"(?<![\w./-])(?:{alternatives})(?![\w-])")


def _may_import_others(source: str, modules: set[str]) -> bool:
    """Whether `source` might import a module of the project that is not in `modules`.

    This is a quick test on the text. If it returns False, the caller need not parse `source`.
    """
    lines = "\n".join(line for line in source.replace("\\\n", " ").splitlines() if "import" in line)
    return "tester import" in lines or not modules.issuperset(_MODULE.findall(lines))


def missing_modules(tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each import of a project module that is not in the tree."""
    modules = {file.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for file in tree}
    found = []
    for name, content in sorted(tree.items()):
        if not name.endswith(".py") or not _may_import_others(content.decode("utf-8"), modules):
            continue
        for number, module in _imported_modules(ast.parse(content, name)):
            if module.partition(".")[0] in _PACKAGES and module not in modules:
                found.append(f"{name}:{number} imports {module}, which is not in the lab")
    return found


def _imported_modules(tree: ast.Module) -> Iterator[tuple[int, str]]:
    """Yields (line number, module's name) for each import, including those inside functions."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield node.lineno, alias.name
        elif isinstance(node, ast.ImportFrom):
            yield node.lineno, node.module or ""
            if node.module == "tester":  # from tester import report
                for alias in node.names:
                    yield node.lineno, f"tester.{alias.name}"
