"""If a failed run has executed a statement without effect, its report says so first. Correct code stays silent."""

from __future__ import annotations

import ast

import pytest

from labrpc.compiler.idle_statements import Slip, candidates_in
from tests.harness.audit.failures import failure_of
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference
from tests.harness.tester.report.causes.one_request import report_after

pytestmark = pytest.mark.slow

SLIP_BY_STATEMENT = {
    "self.persist": Slip.UNCALLED,
    "self.mu.release": Slip.UNCALLED,
    "self.log.clear": Slip.UNCALLED,
    "self.term == args.term": Slip.COMPARISON,
    "self.log[0] == self.ticket": Slip.COMPARISON,
    "self.term": Slip.VALUE,
    "self.term + 1": Slip.VALUE,
    "self.log[:1]": Slip.VALUE,
    "max(self.term, args.term)": Slip.VALUE,
    "Ask(self.term)": Slip.OBJECT,
    "threading.Thread(target=self.persist)": Slip.OBJECT,
    "term = args.term + 1": Slip.LOCAL,
}

DEFINITIONS = """
class Pipe:
    def __lshift__(self, item):
        return self

class Worker(threading.Thread):
    def __init__(self):
        super().__init__()
        self.start()

@dataclass
class Registered:
    def __post_init__(self):
        pass
"""

CORRECT = """\
    "A docstring."
    ...
    self.ticket
    self.log[0]
    self.HandleLikeGo()
    Pipe() << 1
    Worker()
    Registered()
    args.is_late or self.persist()
    self.ticket > 0 and self.persist()
    not self.log.append(9)
    max(self.log.pop() for _ in range(1))
    saves = self.saves
    log = []
    def add():
        log.append(1)
    add()
    term = 0
    while term < 2:
        term = term + 1
    try:
        self.persist
    except AttributeError:
        pass
    with contextlib.suppress(TypeError):
        self.term + 1
    if args.is_late:
        self.persist
"""


def slips_of(report):
    return [finding.text for finding in report.causes.findings if finding.is_a_slip]


@pytest.mark.parametrize(("statement", "slip"), SLIP_BY_STATEMENT.items())
def test_a_statement_without_effect_is_the_first_remark(tmp_path, statement, slip):
    report = report_after(f"with self.mu:\n    {statement}\n", tmp_path)

    assert report.remarks[0].text == f"the run has executed `{statement}` at handler.py:42, which {slip}"


def test_statements_that_may_act_or_have_not_run_stay_silent(tmp_path):
    report = report_after(CORRECT, tmp_path, DEFINITIONS)

    assert report.causes.chain
    assert slips_of(report) == []


def test_a_parameter_that_is_assigned_instead_of_the_attribute_is_named():
    source = "def restore(self, data):\n    data = decode(data)\ndef clear(self):\n    self.data = {}"

    assert [each.slip for each in candidates_in(ast.parse(source))] == [Slip.LOCAL]


def test_a_constant_that_a_pattern_assigns_instead_of_comparing_is_named(tmp_path):
    body = """\
        match args:
            case Ask(term=FIRST_TERM):
                self.term = 0
    """

    [slip] = slips_of(report_after(body, tmp_path))

    assert slip == f"the run has executed `case Ask(term=FIRST_TERM):` at handler.py:42, which {Slip.CAPTURE}"


def test_a_try_around_a_whole_loop_hides_no_slip(tmp_path):
    body = """\
        try:
            for _ in range(2):
                self.persist
        except Exception:
            pass
    """

    assert len(slips_of(report_after(body, tmp_path))) == 1


def test_no_correct_design_has_even_a_candidate():
    files = list((ROOT / "tests" / "correct").rglob("*.py"))

    assert files
    assert [file for file in files if candidates_in(ast.parse(file.read_text()))] == []


def test_a_slip_from_before_the_recorded_range_is_named_too(tmp_path, monkeypatch):
    monkeypatch.setattr("tester.report.compose.second_run.RECORDED_EVENTS", 20)
    solution = changed_reference(tmp_path, "self.killed = False\n", "self.killed = False\n        self.kill\n")
    file = solution / "raft/raft.py"
    file.write_text(file.read_text().replace("self._commit_locked(index)", "pass"))

    with failure_of(solution, "test_basic_agree", 1) as found:
        [slip] = [finding for finding in found.report.causes.findings if finding.is_a_slip]

    assert found.report.recording.begin > 0
    assert (found.report.remarks[0].text, slip.origins) == (slip.text, ())
