"""pytest where there is no lab: other projects go on as without it, and tests that use the lab have all of it."""

from __future__ import annotations

import textwrap

import pytest

from raftlab.elsewhere import OPTIONS, PART
from raftlab.used_fixtures import FIXTURES, UsedFixtures
from tester.clusters.cluster_table import CLUSTERS
from tester.parts import PARTS
from tests.harness.solutions import plant_mutant

ELECTION = "def test_leads(raft_cluster):\n    raft_cluster(servers=3).one_leader()\n"


@pytest.fixture
def run(pytester, monkeypatch):
    """Runs pytest in a folder that holds `files`, name -> content, and nothing else."""
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS"):
        monkeypatch.delenv(name, raising=False)

    def run(files: dict[str, str], *arguments: str) -> pytest.RunResult:
        for name, text in files.items():
            (pytester.path / name).parent.mkdir(parents=True, exist_ok=True)
            (pytester.path / name).write_text(textwrap.dedent(text))
        return pytester.runpytest_subprocess("-p", "no:cacheprovider", *arguments)

    return run


# ------------------------------------------------------------------ other projects

ANOTHER_PROJECT = {
    "conftest.py": """
        pytest_plugins = ["cluster_of_its_own"]

        def pytest_addoption(parser):
            parser.addoption("--seed", "-S", type=int, default=3)
            parser.addoption("--how-often", dest="runs", default="often")
    """,
    "cluster_of_its_own.py": """
        import pytest

        @pytest.fixture
        def raft_cluster():
            return "its own"
    """,
    "test_it.py": """
        import sys

        def test_it(request, raft_cluster):
            assert raft_cluster == "its own"
            assert (request.config.option.seed, request.config.option.runs) == (7, "often")
            assert not hasattr(request.config.option, "solution")
            assert not any("points" in line for line in request.config.getini("markers"))
            assert not {"labrpc", "tester"} & sys.modules.keys()
    """,
}


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [("-S", "7"), ("--seed", "7", "-n", "1")], ids=["one process", "a worker"])
def test_another_project_has_its_own_options_fixtures_and_output(run, arguments):
    result = run(ANOTHER_PROJECT, *arguments)
    result.assert_outcomes(passed=1)
    told = result.stdout.str().replace("raftlab-", "")  # in pytest's own list of what is installed
    assert "raftlab" not in told
    assert "points" not in told


@pytest.mark.slow
@pytest.mark.parametrize("file", ["pyproject.toml", "api/test_users.yaml"])
def test_another_project_without_tests_in_python_is_not_told_of_labs(run, file):
    result = run({file: ""}, "-m", "2A", "-k", " or ".join(["a_long_name"] * 50))
    assert result.ret == pytest.ExitCode.NO_TESTS_COLLECTED
    assert "lab" not in result.stderr.str()


# ------------------------------------------------------------------ no lab


@pytest.mark.slow
def test_who_wants_to_test_a_part_without_a_lab_learns_how_to_make_one(run, pytester):
    result = run({}, "-m", "2A", "--runs", "20")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    assert f"there is no lab in {pytester.path}; make one with: tester new DIR" in result.stderr.str()
    assert "no tests ran" not in result.stdout.str()
    assert "no tests ran" in run({}).stdout.str(), "without a part, pytest answers"


@pytest.mark.slow
def test_above_two_labs_it_asks_for_one_of_them(run):
    labs = {f"{name}/{file}": "" for name in ("mine", "yours") for file in ("tester/cli.py", "labrpc/__init__.py")}
    result = run({**labs, "mine/tests/test_mine.py": ELECTION, "yours/tests/test_yours.py": ELECTION})
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    assert "; run pytest in one of them" in result.stderr.str()
    assert run({}, "--help").ret == pytest.ExitCode.OK


# ------------------------------------------------------------------ tests that use the lab


@pytest.mark.weekly
@pytest.mark.parametrize("workers", ["0", "1"])
def test_tests_that_use_the_lab_have_its_header_marks_and_points(run, workers):
    graded = f"from tester.parts import part\n\n@part('2A', points=3)\n{ELECTION}"
    result = run({"test_mine.py": graded, "pytest.ini": "[pytest]\naddopts = --strict-markers\n"}, "-n", workers)
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["raftlab: --seed *; one run of each graded test*", "*: 3 of 3 points in 1 test"])


@pytest.mark.slow
def test_tests_that_use_the_lab_through_a_fixture_have_its_options(run):
    files = {
        "conftest.py": """
            import pytest

            @pytest.fixture
            def cluster(raft_cluster):
                return raft_cluster(servers=3)
        """,
        "test_mine.py": "def test_leads(cluster):\n    cluster.one_leader()\n",
    }
    result = run(files, "--seed", "5", "--runs", "2")
    result.assert_outcomes(passed=2)
    result.stdout.fnmatch_lines(["raftlab: --seed 5; 2 runs of each graded test*"])


@pytest.mark.slow
def test_no_conftest_of_a_solution_is_loaded(run, tmp_path):
    solution = plant_mutant("double-vote", tmp_path / "planted")
    (solution / "conftest.py").write_text("raise SystemExit('a solution must not run here')\n")
    result = run({"test_mine.py": ELECTION}, "test_mine.py", "--solution", str(solution), "--seed", "1")
    result.assert_outcomes(passed=1)


@pytest.mark.parametrize(
    ("source", "names"),
    [
        ("def test_it(raft_cluster): ...", {"raft_cluster"}),
        ("class TestIt:\n    async def test_it(self, *, lab_run): ...", {"lab_run"}),
        ("@pytest.fixture\ndef three(kv_cluster): ...", {"kv_cluster"}),
        ("@pytest.fixture\ndef raft_cluster(raft_cluster): ...", {"raft_cluster"}),
        ("@pytest.mark.usefixtures('lab_run')\ndef test_it(): ...", {"lab_run"}),
        ("def test_it(request):\n    request.getfixturevalue('rsm_cluster')", {"rsm_cluster"}),
        ("# a raft_cluster\ndef start(raft_cluster): ...", set()),
        ("def raft_cluster(): ...\ndef test_it(raft_cluster): ...", set()),
        ("@pytest.fixture(name='raft_cluster')\ndef five(): ...\ndef test_it(raft_cluster): ...", set()),
        ("from clusters import raft_cluster\ndef test_it(raft_cluster): ...", set()),
        ("@pytest.mark.parametrize('n, raft_cluster', [])\ndef test_it(n, raft_cluster): ...", set()),
        ("def test_it(raft_cluster: ...", set()),
    ],
    ids=[
        "a test",
        "a method",
        "a fixture",
        "a replacement",
        "a mark",
        "a request",
        "an ordinary name",
        "its own",
        "its own by name",
        "an imported one",
        "a parameter",
        "no Python",
    ],
)
def test_a_fixture_is_used_if_it_is_asked_for_and_nobody_else_defines_it(tmp_path, source, names):
    (tmp_path / "test_it.py").write_text(source)
    used = UsedFixtures()
    used.read([tmp_path / "test_it.py", tmp_path / "test_gone.py"])
    assert used.names == names


# ------------------------------------------------------------------ what it knows of the lab without importing it


def test_it_knows_the_options_fixtures_and_parts_of_the_lab(pytestconfig):
    options = pytestconfig._parser.getgroup("raftlab").options
    assert {name for option in options for name in option.names()} == OPTIONS
    assert {*CLUSTERS, "lab_run", "own_cluster", "play_cluster"} == FIXTURES
    assert [part for part in PARTS if not PART.search(f"not {part.lower()}")] == []
    assert not PART.search("2EE or 42C or A2A")
