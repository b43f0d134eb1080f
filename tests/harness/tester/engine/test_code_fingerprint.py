"""The fingerprint is the same on every Python, and covers the code that decides a run."""

from __future__ import annotations

import ast
import hashlib
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tester.course.settings.grading_options import ENTRIES
from tester.engine import code_fingerprint as fingerprint
from tester.engine.canonical_code import canonical
from tester.engine.deciding_code import LEFT_OUT, Source, deciding_code, is_left_out, modules_named, own_sources
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant
from tests.tools.matrix.planned_runs import worker_imports

SAMPLE = r'''
"""A docstring."""
from . import a as b
import c.d

@decorated(1, *rest, key=None)
class Größe(Base, metaclass=Meta):
    size: int = 0
    """Of an attribute."""

    async def f(self, a, /, b=0, *, c, d=..., **more) -> None:
        print(f"", f"text", f"{a}{b!r:>{c}.{d}f} {{}} {a=} {b = :5} {c:} {d:{a}}", "a" f"{b}" "" "c" f"d\n")
        print(f"{f'{a:03d}'}", rf"\d{a}", f"""{a}
        {b}""", u"old", b"\xff", "\N{EM DASH} \U0001fae8", 1e100, 2j, 0, 0.0, False, "", {**more, 1: None})
        try:
            async with a as (b, c), d:
                del a[1:2, ::3]
        except* ValueError as error:
            raise Other from error
        match [x async for x in a if (y := x)]:
            case [1, *_] | {"a": None, **rest} | Point(0, y=False) | None if not b < c <= d:
                return lambda x=0, *y: (yield)
'''


def form(code: str) -> str:
    return canonical(ast.parse(code))


def output_of(python: Path | str, program: str, *arguments: str) -> str:
    done = subprocess.run([python, "-c", program, *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


# ------------------------------------------------------------------ the same on every Python


def test_the_form_of_a_sample_is_fixed():
    assert hashlib.sha256(form(SAMPLE).encode()).hexdigest()[:16] == "b799afc335cc0d50"


@pytest.mark.parametrize("default", [None, 0, []], ids=repr)
def test_a_field_that_a_later_python_adds_counts_only_where_it_is_used(default):
    [node] = ast.parse("import a").body
    before = canonical(node)
    node._fields, node.added = (*node._fields, "added"), default
    assert canonical(node) == before
    node.added = 1
    assert canonical(node) != before


def test_different_code_has_different_forms():
    codes = [
        *(f"x = {value}" for value in ("0", "0.0", "False", "None", "''", "b''", "'0'", "y", "'y'", "()", "[]")),
        *(f"x = f'{text}'" for text in ("y", "{y}", "{y!r}", "{y:5}", "{y:{z}}", "{y}5", "{y=}", "{{y}}", "{y}{z}")),
        *("x[1:]", "x[:1]", "x[0:]", "x[:]", "def f(*, a=1, b): pass", "def f(*, a, b=1): pass"),
        *("from a import x", "from b import x", "from .a import x", "if a:\n b\n c", "if a:\n b\nc"),
        *(f"match x:\n case {pattern}: pass" for pattern in ("None", "False", "True", "0", "_")),
    ]
    assert len(set(map(form, codes))) == len(codes)


def test_layout_comments_and_docstrings_do_not_count():
    assert form('def f():\n    """Says."""\n    return ("a"  # why\n  "b")') == form("def f(): return 'ab'")


def test_hashes_of_solutions_and_tests_are_fixed_because_records_hold_them(tmp_path):
    file = tmp_path / "raft" / "rules.py"
    file.parent.mkdir()
    file.write_text(SAMPLE, encoding="utf-8")
    assert fingerprint.file_of_tests(file) == "e596d2e3c80f0a8f4dc8bbba12e09de0"
    assert fingerprint.solution(file.parent, tmp_path / "kvraft") == "2c62c3fb063d90869a632949f08ea53a"


# ------------------------------------------------------------------ what counts


@pytest.fixture
def hash_of(monkeypatch, tmp_path):
    """Hashes a small project: module name -> code. Its entry is tester.course.grading.worker."""
    labs = tmp_path / "tests" / "labs"
    labs.mkdir(parents=True)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr("tester.engine.run_inputs.material_root", lambda: tmp_path)

    def hashed(project: dict[str, str]) -> str:
        sources = {name: Source(code.encode()) for name, code in project.items()}
        monkeypatch.setattr(fingerprint, "own_sources", lambda: sources)
        for name in ("test_a.py", "shared.py"):
            (labs / name).write_text(project[name])
        fingerprint.forget()
        return fingerprint.with_tests("tester.course.grading.worker")

    return hashed


PROJECT = {
    "test_a.py": "import tester.of_a_test",
    "shared.py": "",
    "tester": "",
    "tester.course.grading.worker": (
        '"""tester.cli is not named by a docstring."""\n'
        "from tester import direct\n"
        "from labrpc.real.clock import RealClock\n"
        "from ...relative import x\n"
        "PROGRAM = 'tester.by_name:build'\n"
        "def run():\n    import tester.lazy\n"
        "import tester.course.grading.artefacts\n"
    ),
    "tester.course.grading.artefacts": "def _report():\n    return 'text'\n",
    "tester.direct": "from labrpc.indirect import x",
    **dict.fromkeys(("labrpc.indirect", "tester.relative", "tester.by_name", "tester.lazy", "tester.of_a_test"), ""),
    **dict.fromkeys(("tester.programs.server", "tester.cli", "labrpc.real.clock"), ""),
}


@pytest.mark.parametrize("name", PROJECT)
def test_a_change_counts_if_a_run_can_reach_it(hash_of, name):
    is_same = hash_of({**PROJECT, name: PROJECT[name] + "\nchanged = 1"}) == hash_of(PROJECT)
    assert is_same is (name in ("tester.cli", "labrpc.real.clock"))


@pytest.mark.parametrize(
    ("before", "after", "is_same"),
    [("'text'", "'other text'", True), ("RealClock", "Renamed", True), ("import x", "import y as x", False)],
    ids=["a function that is left out", "an import of what is left out", "another import"],
)
def test_what_is_left_out_of_a_module_does_not_count(hash_of, before, after, is_same):
    changed = {name: code.replace(before, after) if ".grading." in name else code for name, code in PROJECT.items()}
    assert (hash_of(changed) == hash_of(PROJECT)) is is_same


def test_threads_may_ask_for_it_at_once(hash_of, monkeypatch, tmp_path):
    hash_of(PROJECT)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "empty"))
    entries = ["tester.direct", "tester.course.grading.worker"] * 4
    with ThreadPoolExecutor(4) as pool:
        found = list(pool.map(fingerprint.without_tests, entries))
    assert found == [fingerprint.without_tests(entry) for entry in entries]


@pytest.mark.parametrize(
    ("code", "does_the_same"),
    [
        ('def majority():\n    """Half\n    and one."""\n    return 2\n', True),
        ('def majority():\n    """More than\n    half."""; return 2\n', False),
        ('def majority():\n    """More than half."""\n    return 2\n', False),  # a verdict would name another line
        ('def majority():\n    """More than\n    half."""\n    return 3\n', False),
        ('def majority():\n    text = """More than\n    half."""\n    return 2\n', False),
        ("def majority():\n    return\n  2\n", False),  # no Python
    ],
)
def test_docstrings_of_a_solution_may_be_worded_better(tmp_path, code, does_the_same):
    file = tmp_path / "raft" / "rules.py"
    file.parent.mkdir()
    file.write_text('def majority():\n    """More than\n    half."""\n    return 2\n')
    before = fingerprint.solution(file.parent, tmp_path / "kvraft")
    file.write_text(code)
    assert (fingerprint.solution(file.parent, tmp_path / "kvraft") == before) is does_the_same


# ------------------------------------------------------------------ in this project


@pytest.fixture(scope="module")
def covered() -> dict[str, str]:
    """The code that gradings and the kill matrix depend on, apart from the programs on hosts."""
    tests = [ast.parse(path.read_bytes()) for path in (ROOT / "tests" / "labs").glob("*.py")]
    imported = [name for test in tests for name in modules_named(test)]
    return deciding_code(own_sources(), [*ENTRIES, *worker_imports(), *imported])


@pytest.mark.slow
def test_help_texts_prompts_pages_the_debugger_and_the_real_clock_do_not_count(covered):
    shown = (
        "labrpc.real",
        "labrpc.analysis.replay.debugger",
        "labrpc.analysis.replay.pdb_prompt",
        "tester.engine.pytest_",
        "tester.cli",
        "tester.plugin",
        "tester.commands.replay",
        "tester.report.drawings.html_page",
        "tester.report.story",
        "tester.report.drawings.sequence_diagram",
        "tester.report.drawings.terminal_",
        "tester.porcupine.visualize",
        "tester.report.clues.find_clues",
        "tester.plugin.report",
    )
    sources = own_sources()
    assert [name for name in covered if name.startswith(shown) or b"import typer" in sources[name].code] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "function", "is_same"),
    [("tester.course.grading.artefacts", "_pages", True), ("tester.report.compose.evidence", "verdict", False)],
)
def test_a_verdict_counts_and_its_page_does_not(name, function, is_same):
    code = own_sources()[name].code
    changed = code.replace(f"def {function}(".encode(), f"def {function}(added, ".encode())
    assert changed != code
    before, after = (deciding_code({name: Source(each)}, [name]) for each in (code, changed))
    assert (before == after) is is_same


def test_all_that_is_left_out_exists():
    sources = own_sources()
    for name in LEFT_OUT - sources.keys():
        module = max((each for each in sources if name.startswith(f"{each}.")), key=len)
        assert f"def {name.rpartition('.')[2]}(".encode() in sources[module].code, name


TRACE = """
import json, sys
from pathlib import Path
from tester.course.settings import grading_options
from tester.course.grading import worker
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.run_jobs import outcome_of
from tests.tools.matrix import worker as matrix_worker
from tester.course.grading.jobs_and_outcomes import Task
from tester.parts import PARTS

called = set()
def note(frame, event, argument):
    called.add((frame.f_globals.get("__name__", ""), frame.f_code.co_qualname))

jobs = [(grading_options.graded_here(part)[0].name, ".") for part in PARTS] + json.loads(sys.argv[1])
failed = 0
for test, solution in jobs:
    job, solution = Job("", "", test, 0, 1), Path(solution).resolve()
    sys.settrace(note)
    answer = worker.answer_of(job, solution, explain=False, wall_limit_s=200)
    outcome_of(job, answer)
    matrix_worker.answer(Task(job, None), solution)  # runs the hosts' code here
    sys.settrace(None)
    assert not answer.fault, answer.fault
    failed += bool(answer.verdict)
print(json.dumps([failed, sorted(called)]))
"""


@pytest.mark.weekly
def test_graded_runs_call_only_code_that_counts(covered, tmp_path):
    """Traces a passing run of each part and some failing runs, with hosts in processes and in threads."""
    broken = {"leader-silent-at-first": "test_initial_election", "newer-version-is-fine": "test_reliable_put"}
    jobs = [(test, str(plant_mutant(name, tmp_path / name))) for name, test in broken.items()]

    failed, called = json.loads(output_of(sys.executable, TRACE, json.dumps(jobs)))

    sources = own_sources()
    ours = [(module, function) for module, function in called if module in sources]
    assert failed == len(broken)
    assert {"labrpc.virtual.scheduler", "tester.judge.raft_judge", "tester.report.compose.evidence"} <= dict(
        ours
    ).keys()
    assert [
        (module, function)
        for module, function in ours
        if is_left_out(f"{module}.{function}") or not (module in covered or module.startswith("tester.programs."))
    ] == []
