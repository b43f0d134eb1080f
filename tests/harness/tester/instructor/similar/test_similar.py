"""Copies are flagged however they are disguised; independent solutions, the skeleton and teams are not."""

from __future__ import annotations

import ast
import csv
import hashlib
import itertools
import json
import zipfile
from collections.abc import Iterable, Mapping
from pathlib import Path

import pytest
from typer.testing import CliRunner

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.cli import app
from tester.course.grading.grades_database import Store
from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Submission
from tester.instructor.roster.migrate import open_store
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.instructor.similar.fingerprints import Index, functions_in
from tester.instructor.similar.pairs import REFERENCE, Comparison, Work, pairs_in
from tester.instructor.similar.similar_code import GIVES_RAFT, comparisons, flagged_pairs, similar_line
from tester.instructor.similar.similar_export import export
from tests.harness.conftest import ROOT
from tests.harness.tester.course.made_up import a_rule

CORRECT = ROOT / "tests" / "correct"


def code_in(folder: Path, package: str = "raft") -> dict[str, bytes]:
    if folder.parent == CORRECT:
        sources = ChangedSolution(folder.name, ROOT, folder.name).sources()
        return {file: text.encode() for file, text in sources.items() if file.startswith(f"{package}/")}
    return {f"{package}/{file.name}": file.read_bytes() for file in (folder / package).glob("*.py")}


def designs_of(package: str) -> list[Path]:
    """Without the designs that share most of their files with the reference or with another design."""
    derived = {"lease", "read-index", "shards-under-one-key", "snapshots-in-pieces", "store-on-asyncio"}
    return [each.parent for each in sorted(CORRECT.glob(f"*/{package}")) if each.parent.name not in derived]


OWN, OTHER = code_in(CORRECT / "plain-repair"), code_in(CORRECT / "one-thread")


def stored(folder: Path, students: Mapping[str, Mapping[str, bytes]], parts=("2A",), **handed_in: str) -> Store:
    store = Store(folder / "g")
    submissions = [
        Submission(name, hashlib.sha256(repr(files).encode()).hexdigest(), files, handed_in=handed_in.get(name, ""))
        for name, files in students.items()
    ]
    course = json.dumps(Rules("", tuple(a_rule(part, f"test_{part}") for part in parts)).as_json())
    store.begin(submissions, [], parts=parts, suite="s", seeds="public 1", course=course)
    store.set_fact("roster", "{}")  # the next opening builds it from the submissions
    store.close()
    return open_store(folder / "g")


def compared(folder: Path, students, parts=("2A",), teams: Path | None = None, **handed_in: str) -> Comparison:
    with stored(folder, students, parts, **handed_in) as store:
        [found], _ = comparisons(store, [], teams)
    return found


def flagged(comparison: Comparison) -> list[tuple[str, str, bool]]:
    pairs, _ = pairs_in(comparison)
    return [(names_of(pair.first), names_of(pair.second), pair.is_equal) for pair in pairs]


def names_of(side: Iterable[Work]) -> str:
    return ", ".join(work.students for work in side)


@pytest.mark.parametrize("is_given", [False, True])
def test_a_given_raft_is_flagged_only_in_part_2(tmp_path, is_given):
    given = {path: (ROOT / path).read_bytes() for path in ("raft/raft.py", "raft/log.py", "raft/rules.py")}
    pasted = {**given, "kvraft/consensus.py": given["raft/raft.py"]}
    with stored(tmp_path, {"ann": pasted, "bo": pasted | {"raft/notes.py": b""}}, ("2D", "3B")) as store:
        store.set_fact(GIVES_RAFT, "true" if is_given else "")
        (of_2d, of_3b), _ = comparisons(store, [])
    assert {pair[:2] for pair in flagged(of_2d)} == {("ann", "bo"), ("ann", REFERENCE), ("bo", REFERENCE)}
    assert flagged(of_3b) == ([] if is_given else [("ann", "bo", True)])


def disguised(source: bytes) -> bytes:
    """With other names, comments, docstrings and layout, without annotations, and with methods in reverse order."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        for field in ("id", "attr", "arg", "name"):
            if isinstance(getattr(node, field, None), str) and getattr(node, field) != "annotations":  # of __future__
                setattr(node, field, f"my_{getattr(node, field)}")
        if isinstance(node, ast.arg):
            node.annotation = None
        if isinstance(node, ast.FunctionDef):
            node.body.insert(0, ast.Expr(ast.Constant("My own work.")))
        if isinstance(node, ast.ClassDef):
            node.body.reverse()
    return ast.unparse(tree).replace("\n", "  # mine\n\n").encode()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("part", "package"), [("1A", "mapreduce"), ("2A", "raft"), ("4A", "kvraft"), ("5A", "shardkv")]
)
def test_independent_solutions_are_not_flagged_but_the_reference_is(tmp_path, part, package):
    students = {each.name: code_in(each, package) for each in designs_of(package)}
    found = compared(tmp_path, {**students, "copy": code_in(ROOT, package)}, [part])
    # These two are not independent: their raft.py differs in about ten lines.
    related = {("a-thread-a-call", "poll-and-broadcast")} if package == "raft" else set()
    assert len(found.works) == len(students) + 1 > 1
    assert {pair[:2] for pair in flagged(found)} == {("copy", REFERENCE), *related}


@pytest.mark.slow
def test_independent_solutions_of_a_short_part_are_not_flagged(tmp_path):
    paths = "kvraft/server.py", "kvraft/clerk.py", "kvraft/lock.py"
    students = {each.name: {path: (each / path).read_bytes() for path in paths} for each in designs_of("kvraft")}
    found = compared(tmp_path, {**students, "twin": students["store"]}, ["3A"])
    assert flagged(found) == [("store", "twin", True)]


@pytest.mark.slow
def test_a_disguised_copy_is_found_even_in_a_module_beside_the_package_but_is_not_equal(tmp_path):
    copy = {path: disguised(source) for path, source in OWN.items()}
    moved = {**OWN, "raft/raft.py": b"from mine import *", "mine.py": OWN["raft/raft.py"]}
    found = compared(tmp_path, {"ann": OWN, "bob": copy, "cid": moved, "dee": OTHER})
    assert flagged(found) == [("ann", "bob", False), ("ann", "cid", False), ("bob", "cid", False)]
    assert {pair.percent for pair in pairs_in(found)[0]} == {100}


def test_files_that_differ_in_one_constant_are_not_equal(tmp_path):
    one, two = {**OWN, "raft/x.py": b"N = 1"}, {**OWN, "raft/x.py": b"N = 2"}
    students = {"a": one, "b": two, "c": one}
    assert flagged(compared(tmp_path, students)) == [("a", "c", True), ("a, c", "b", False)]


def test_added_code_does_not_hide_a_copy(tmp_path):
    padded = {**OWN, "raft/more.py": OTHER["raft/raft.py"]}
    assert flagged(compared(tmp_path, {"ann": OWN, "bob": padded})) == [("ann", "bob", False)]


def with_insertions(files: Mapping[str, bytes], *statements: str) -> dict[str, bytes]:
    """With `statements` in turn, one between every two statements of a block."""
    trees, turns = {path: ast.parse(source) for path, source in files.items()}, itertools.cycle(statements)
    for node in [node for tree in trees.values() for node in ast.walk(tree)]:
        for field in ("body", "orelse", "finalbody"):
            if isinstance(block := getattr(node, field, None), list):
                block[1:] = [it for each in block[1:] for it in (*ast.parse(next(turns)).body, each)]
    return {path: ast.unparse(tree).encode() for path, tree in trees.items()}


@pytest.mark.slow
def test_inserted_statements_neither_hide_a_copy_nor_make_one(tmp_path):
    junk = "x = 0", "self.n += 1", "assert self.me >= 0", "if DEBUG:\n self.dump()", "for _ in (): break", "def f(): 1"
    students = {"ann": OWN, "bob": with_insertions(OWN, *junk), "cid": with_insertions(OTHER, *junk)}
    [pair], _ = pairs_in(compared(tmp_path, students))
    assert (pair.title, pair.percent, pair.is_equal) == ("ann and bob", 100, False)


@pytest.mark.slow
def test_two_copies_with_different_log_lines_share_all_their_code(tmp_path):
    students = {"ann": with_insertions(OWN, "print(f'{self.me}')"), "bob": with_insertions(OWN, "log.info('%s', x)")}
    [pair], _ = pairs_in(compared(tmp_path, students))
    assert (pair.percent, pair.is_equal) == (100, False)


def test_the_skeleton_with_a_few_lines_is_not_flagged(tmp_path):
    begun = {**compared(tmp_path, {}).skeleton, "raft/x.py": b"def f(s):\n    return s.a + s.b, s.c == s.d, s.e[s.f]"}
    assert Index().add(functions_in(begun["raft/x.py"]))
    assert flagged(compared(tmp_path, {"ann": begun, "bob": begun})) == []


@pytest.mark.slow
def test_members_of_a_team_are_one_submission(tmp_path):
    (tmp_path / "teams.csv").write_text("name,team\ncid,Red\ndee,red\neve,Red\nnobody,Red")
    students = {"ann": OWN, "bob": OWN, "cid": OTHER, "dee": OTHER, "eve": {**OTHER, "raft/x.py": b""}, "fay": OWN}
    found = compared(tmp_path, students, teams=tmp_path / "teams.csv", ann="submission_1", bob="submission_1")
    assert flagged(found) == [("ann + bob", "fay", True)]


@pytest.mark.slow
def test_equal_submissions_are_one_group_in_the_terminal(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with stored(tmp_path, {"ann": OWN, "bob": OWN, "cid": OWN, "dee": {**OWN, "raft/x.py": b""}}) as store:
        assert similar_line(flagged_pairs(store), tmp_path, []).startswith("2 groups ")
    printed = CliRunner().invoke(app, ["similar", "--grades", "g"]).stdout
    assert printed.splitlines()[1:] == ["  equal  ann, bob and cid", "  100 %  ann = bob = cid and dee"]


@pytest.mark.slow
@pytest.mark.parametrize("source", [b"def (", b"x = " + b"1 + " * 100_000 + b"1"], ids=["syntax", "depth"])
def test_a_file_that_cannot_be_parsed_is_named_and_the_rest_compared(tmp_path, source):
    pairs, [note] = pairs_in(compared(tmp_path, {"ann": OWN, "bob": {**OWN, "raft/x.py": source}}))
    assert len(pairs) == 1
    assert "raft/x.py" in note


@pytest.mark.slow
def test_the_line_of_a_grading_counts_a_pair_once_and_is_empty_without_one(tmp_path):
    with stored(tmp_path, {"ann": OWN, "bob": OTHER}, ["2A", "2B"]) as store:
        assert similar_line(flagged_pairs(store), tmp_path, ["2A", "2B"]) == ""
        with pytest.raises(UsageError, match="--parts must name"):
            comparisons(store, ["3A"])
    with stored(tmp_path, {"cid": OWN}, ["2A", "2B"]) as store:
        found = flagged_pairs(store)
    lines = [similar_line(found, tmp_path, parts) for parts in ([], ["2A", "2B"], ["2B"], ["3A"])]
    assert [line[:7] for line in lines] == ["1 pair ", "1 pair ", "1 pair ", ""]


@pytest.mark.slow
def test_a_courses_own_part_is_compared_with_its_reference(tmp_path):
    course = ROOT / "docs" / "examples" / "own_part"
    with stored(tmp_path, {"ann": code_in(course, "quorum")}, ["7A"]) as store:
        assert "--course" in comparisons(store, [])[1][0]
        use_course(course / "course.toml")
        [found], _ = comparisons(store, [])
    assert flagged(found) == [("ann", REFERENCE, True)]


@pytest.mark.smoke("tester similar")
def test_the_export_has_the_forms_of_the_three_programs_and_replaces_nothing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    found = compared(tmp_path, {"ann": OWN, "bob": OWN}, ["2A", "2B"])
    result = CliRunner().invoke(app, ["similar", "--grades", "g", "--export", "x"])
    assert result.exit_code == 0, result.output
    for text in ("equal  ann and bob", "-bc x/2A-2B/skeleton x/2A-2B/submissions", "-b x/2A-2B/skeleton/raft.raft.py"):
        assert text in result.stdout
    top = tmp_path / "x" / "2A-2B"
    assert (top.parent.stat().st_mode & 0o777, (top.parent / ".gitignore").read_text()) == (0o700, "*\n")
    assert sorted(each.name for each in (top / "submissions").iterdir()) == ["ann", "bob"]
    assert (top / "submissions" / "ann" / "raft.raft.py").read_bytes() == OWN["raft/raft.py"]
    assert b"raise NotImplementedError" in (top / "skeleton" / "raft.raft.py").read_bytes()
    with zipfile.ZipFile(top / "dolos.zip") as archive:
        lines = list(csv.DictReader(archive.read("info.csv").decode().splitlines()))
        assert [line["ignored"] for line in lines] == ["true", "false", "false"]
        assert [OWN["raft/raft.py"] in archive.read(line["filename"]) for line in lines] == [False, True, True]
    with pytest.raises(UsageError, match="is not an empty folder"):
        export([found], tmp_path / "x")
