"""With debugging code, a failing seed gives the same run, and its report shows the same code."""

import functools
import random
import shutil

import pytest

from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.run_spec import RunSpec
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_page import report_page
from tester.report.compose.second_run import second_run
from tester.report.compose.short_report import short_report
from tests.harness.conftest import ROOT
from tests.harness.debugging_code.generator import SNIPPETS, on_fewer_lines, with_snippets
from tests.harness.report_reading import code_section
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow


def faulty_raft(folder):
    file = shutil.copytree(ROOT / "tests" / "correct" / "go-shaped" / "raft", folder / "raft") / "raft.py"
    file.write_text(file.read_text().replace(" or self.voted_for not in (NOBODY, args.candidate_id)", ""))
    return file, "Raft", "me", "test_many_elections"


def faulty_store(folder):
    file = plant_mutant("get-from-own-state", folder) / "kvraft" / "replicated_server.py"
    return file, "ReplicatedKVServer", "__class__", "test_old_leader"


def statement(line):
    """The snippets rewrite the source, so that `elif` in one version may be `else:` and `if` in the other."""
    return line.text.replace("elif ", "if "), line.outcome


@pytest.fixture(scope="module", params=[faulty_raft, faulty_store], ids=["raft", "store"])
def failure(request, tmp_path_factory):
    """A function that returns the hash, the verdict and the shown code of a failing run with some snippets."""

    @functools.cache
    def run(names=(), seed=0):
        folder = tmp_path_factory.mktemp("solution")
        file, owner, field, test = request.param(folder)
        source = with_snippets(file.read_text(), owner, field, names, random.Random(seed))
        file.write_text(on_fewer_lines(source) if seed % 2 else source)
        with execute(RunSpec(test, 2, Options(solution=folder, keeps_last_output=True))) as made:
            second = second_run(made)
            report = Report.of(Evidence(made.run, made.error, test, recorder=second.recorder), missing=second.omissions)
            assert code_section(short_report(report, place=""))
            assert report_page(report)
            assert not report.omissions
        code = [(link.function, link.text, [*map(statement, link.lines)]) for link in report.causes.chain]
        return report.journal_hash, report.verdict.text, code

    return run


@pytest.mark.parametrize("seed", range(4))
def test_debugging_code_changes_neither_the_run_nor_the_code_in_its_report(failure, seed):
    assert failure(tuple(SNIPPETS)[seed::4], seed) == failure()


@pytest.mark.weekly
@pytest.mark.parametrize("seed", range(4, 10))
def test_snippets_can_be_combined_freely(failure, seed):
    assert failure(tuple(random.Random(seed).sample(list(SNIPPETS), 6)), seed) == failure()
