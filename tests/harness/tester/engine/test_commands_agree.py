"""Every command that runs tests gives the same test the same status, points and journal hash."""

from __future__ import annotations

import csv
import re
import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.grading.run_jobs import outcome_of
from tester.course.grading.worker import answer_of
from tester.course.settings.grading_options import graded_here
from tester.engine.graded import graded_tests
from tester.report.saved.folder import FOLDER, kept
from tests.harness.own_pytest import run_in_process, run_tester
from tests.harness.sandboxed import sandboxed_run
from tests.tools.matrix import worker as matrix_worker

pytestmark = pytest.mark.slow

SERVER = """
from labrpc import rpc

class Counter:
    @rpc
    def take(self, count: int) -> int:
        return count

class User:
    def __init__(self, servers):
        self.server = servers[0]

    def take(self):
        return self.server.call("Counter.take", 1, timeout=10)
"""

HEAD = """
import pytest
from tester.parts import part

def take(build):
    return build("counting:Counter", 1).client("counting:User").take()
"""


def plain(body, marks="", arguments="solution_cluster"):
    return f"{marks}\n@part('7A', points=3)\ndef test_it({arguments}):\n    {body}\n"


def with_fixture(body, test="pass", options=""):
    fixture = f"@pytest.fixture({options})\ndef own(solution_cluster):\n    {body}\n"
    return fixture + plain(test, arguments="solution_cluster" if options else "own, tmp_path, capsys, caplog")


TAKE = "take(solution_cluster)"
GRADABLE = {  # name -> (the test, its status)
    "passing": (plain(TAKE), "passed"),
    "failing": (plain(f"assert {TAKE} == 2"), "failed"),
    "pytest.fail": (plain(f"{TAKE}; pytest.fail('no')"), "failed"),
    "pytest.raises": (plain(f"with pytest.raises(KeyError): {TAKE}"), "failed"),
    "failing in a task": (plain("solution_cluster('counting:Counter', 1).spawn(pytest.fail, 'no').join()"), "failed"),
    "skipped at once": (plain("pytest.skip('not here')"), "skipped"),
    "skipped later": (plain(f"{TAKE}; pytest.skip('not done')"), "skipped"),
    "marked skip": (plain(TAKE, "@pytest.mark.skip"), "skipped"),
    "marked skipif": (plain(TAKE, "@pytest.mark.skipif('sys.maxsize > 0')"), "skipped"),
    "marked skipif in vain": (plain(TAKE, "@pytest.mark.skipif(False, reason='')"), "passed"),
    "pytest.xfail": (plain(f"{TAKE}; pytest.xfail('known')"), "skipped"),
    "marked xfail": (plain(f"assert {TAKE} == 2", "@pytest.mark.xfail"), "skipped"),
    "marked xfail in vain": (plain(TAKE, "@pytest.mark.xfail"), "skipped"),
    "with a mistake of its own": (plain(f"{{}}[{TAKE}]"), "harness"),
}
ONLY_FOR_PYTEST = {
    "parametrised": (
        plain(f"assert {TAKE} == n", "@pytest.mark.parametrize('n', [2])", "solution_cluster, n"),
        "failed",
    ),
    "in a class": ("class TestIt:" + plain(TAKE, arguments="self, solution_cluster").replace("\n", "\n    "), "passed"),
    "with its cluster in a fixture": (with_fixture(f"return {TAKE}", "assert own == 2"), "failed"),
    "failing in setup": (with_fixture(f"assert {TAKE} == 2"), "failed"),
    "failing in teardown": (with_fixture(f"yield; assert {TAKE} == 2"), "failed"),
    "failing in an automatic fixture": (with_fixture("yield; assert False", TAKE, "autouse=True"), "failed"),
    "with a mistake in a fixture": (with_fixture(f"{{}}[{TAKE}]"), "harness"),
}


@pytest.fixture
def course(pytester):
    """Makes the current folder a course whose part 7A has these tests."""

    def make(tests):
        pytester.makefile(".toml", course='[part.7A]\ntitle = "a counter"\npackages = ["counting"]')
        pytester.makeini("[pytest]\ntestpaths = tests/labs\naddopts = --import-mode=importlib")
        pytester.makepyfile(**{"counting/__init__": SERVER, "tests/labs/test_7a_counter": HEAD + tests})
        use_course(Path("course.toml"))

    return make


def under_pytest(pytester, *options):
    """The properties of the last test, and (earned, possible) points."""
    printed = run_in_process(pytester, "--seed=1", "-n0", "--junitxml=out.xml", *options).stdout.str()
    properties = {each.get("name"): each.get("value") for each in ElementTree.parse("out.xml").iter("property")}
    return properties, next(iter(re.findall(r"(\d+) of (\d+) points", printed)), ("0", "0"))


@pytest.mark.parametrize("case", GRADABLE | ONLY_FOR_PYTEST)
def test_status_and_hash_are_the_same_everywhere(course, pytester, case):
    tests, status = (GRADABLE | ONLY_FOR_PYTEST)[case]
    course(tests)
    [test], here = graded_tests("7A"), pytester.path

    properties, (earned, _) = under_pytest(pytester)
    digest = properties.get("journal_hash", "")
    assert (properties.get("status", "skipped"), earned) == (status, "3" if status == "passed" else "0")
    assert [each.failure.journal_hash for each in kept(here)] == ([digest] if status in ("failed", "harness") else [])

    code, printed = run_tester("replay", test.node_id, "--seed", "1", "-v")
    assert code == {"passed": 0, "failed": 1, "skipped": 2, "harness": 3}[status], printed
    assert (" is skipped" if status == "skipped" else f"hash {digest}") in printed

    shutil.rmtree(here / FOLDER, ignore_errors=True)
    code, printed = run_tester("hunt", "7A", "--seed", "1", "--seconds", "0.001", "--no-shrink")
    assert code == {"passed": 0, "failed": 1, "skipped": 2, "harness": 3}[status], printed
    if status == "failed":
        assert [each.failure.journal_hash for each in kept(here)] == [digest]
        assert "shrunk_after" in under_pytest(pytester, "--shrink", "--shrink-budget=2runs")[0]

    if case in ONLY_FOR_PYTEST:
        with pytest.raises(UsageError, match=test.name):
            graded_here("7A")
        return
    job = Job("digest", "7A", test.name, 0, 1)
    graded = answer_of(job, here, explain=False, wall_limit_s=600)
    sandboxed = sandboxed_run(here, test.name, 1, allow_unsandboxed=True)
    for result in (graded, sandboxed, matrix_worker.answer(Task(job, None), here)):
        assert (result.status, result.journal_hash) == (status, "" if test.skip else digest)
    assert (outcome_of(job, graded).status, sandboxed.passed) == (status, status == "passed")


def test_a_grading_gives_the_points_that_pytest_gives(course, pytester):
    tests = [test for test, status in GRADABLE.values() if status != "harness"]
    tests.append(
        plain(f"{TAKE}; lab_run.seed == 1 and pytest.skip('by chance')", arguments="solution_cluster, lab_run")
    )
    # Powers of two, so that the sums tell which tests have counted.
    course("".join(test.replace("_it", f"_{n}").replace("=3", f"={2**n}") for n, test in enumerate(tests)))
    shutil.copytree("counting", "class/ann/counting")
    Path("seeds").write_text("1\n2\n")

    _, (earned, possible) = under_pytest(pytester, "--runs=2")
    options = "--course", "course.toml", "--parts", "7A", "--runs", "2", "--seeds", "seeds", "-n", "1"
    _, checked = run_tester("check", "class/ann", *options)
    run_tester("grade", "class", *options, "--out", "grades", "--allow-unsandboxed")

    assert int(earned) == 1 + 2**9 + 2**13
    assert f"{earned} of {possible} points" in checked
    [row] = csv.DictReader(Path("grades/class.csv").read_text(encoding="utf-8-sig").splitlines())
    assert (float(row["total"]), row["status"]) == (int(earned), "final")


def test_repetitions_get_new_fixtures_one_after_the_other_and_share_wider_ones(course, pytester):
    course("""
def note(sign):
    with open("notes", "a") as file:
        file.write(sign)

@pytest.fixture(scope="module")
def wide():
    yield note("[")
    note("]")
    raise KeyError("reported too")

@pytest.fixture
def narrow(wide):
    yield note("(")
    note(")")

def test_it(narrow, request):
    assert take(request.getfixturevalue("solution_cluster")) == 2
""")
    run_in_process(pytester, "--shrink", "--shrink-budget=2runs").assert_outcomes(failed=1, errors=1)
    assert re.fullmatch(r"\[(\(\)){4,}\]", Path("notes").read_text())
