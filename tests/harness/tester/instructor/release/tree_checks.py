"""Checks that raftlab's own files in a lab are complete, and refer to nothing that students lack."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from tester.base.course_parts import FILE as COURSE
from tester.base.material import SKELETON
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.solution_lines import Search
from tester.parts import LAB_PACKAGES

ALLOWED_NAMES = [
    "tester.instructor.cli",
    "benchmarks.planning",
    "docs/guides/porcupine.md",
    "docs/journal.md",
    "docs/journal.schema.json",
    "docs/sandbox.md",
    "kvraft.service.scenarios",
    "kvraft.service",
    "kvraft/service",
    "kvraft/store.py",
    "raft/log.py",
    "raft/rules.py",
    "shardkv/directory.py",
    "shardkv/shards.py",
    "tester/instructor",
    "tests/harness",
    "tests/harness/labrpc/sandbox/test_hostile.py",
    "tests/mutants",
    "txnkv/ledger.py",
    "txnkv/rpc.py",
]
"""The lab's commands look whether the first one is there. The handouts give the lengths of the reference's modules,
and comments in the harness refer to the others."""

_PACKAGES = ("labrpc", *LAB_PACKAGES, "tester")
_MODULE = re.compile(rf"(?<![\w.])(?:{'|'.join(_PACKAGES)})\b[\w.]*")
_NOTHING = re.compile(r"(?!)")
"""A pattern that never matches."""


def strangers(manifest: Manifest, tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each file that must not be in the tree, and for each file that is missing from it."""
    allowed = {*manifest.of_kind("given"), *manifest.of_kind("made"), SKELETON}
    wrong = [
        f"{file} would be given to students, but is not on the list of files to release; if students should get the "
        "file, add it under `given` in raftlab's own release.toml"
        for file in sorted(tree.keys() - allowed - {COURSE})
    ]
    return wrong + [f"{file} should be released, but is missing from the lab" for file in sorted(allowed - tree.keys())]


def mentions(manifest: Manifest, tree: Mapping[str, bytes]) -> list[str]:
    """Returns an error for each line in the tree that names a file that students do not get, or the checkout's path."""
    search = Search(_withheld_names(manifest, tree) - _allowed_names(), whole_words=True)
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


def _allowed_names() -> set[str]:
    """Returns `ALLOWED_NAMES`, with the folders or packages that contain them."""
    allowed = set()
    for name in ALLOWED_NAMES:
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
            is_guarded = (name, module) == ("tester/cli.py", "tester.instructor")  # only where that folder exists
            if module.partition(".")[0] in _PACKAGES and module not in modules and not is_guarded:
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
