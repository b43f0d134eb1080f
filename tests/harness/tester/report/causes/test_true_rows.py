"""Every row of a report is true: Python's own tracing sees the same lines and values in a run that records nothing."""

from __future__ import annotations

import ast
import re
import sys
from dataclasses import dataclass, field

import pytest

from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.trace.source_lines import statements_by_line
from tests.harness.marks import weekly
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow

CASES = [
    ("acquire-takes-maybe-for-yes", "test_lock_many_clients_unreliable", 1),
    ("batch-length-added-after-snapshot", "test_snapshot_install", 1),
    ("clerk-stays-with-silent-server", "test_one_partition", 1),
    ("election-timeout-drawn-at-boot", "test_re_election", 2),
    ("expired-lock-dropped-without-verdict", "test_clerk_pauses_at_each_request", 1),
    ("figure-8-with-numbered-replies", "test_figure8", 1),
    ("heartbeat-commits-without-log-check", "test_rejoin", 1),
    ("installed-snapshot-waits-for-next-save", "test_snapshot_init", 1),
    ("late-snapshot-goes-back", "test_snapshot_late", 1),
    ("repeated-entry-counts-as-conflict", "test_unreliable_agree", 1),
    ("sorts-match-index-in-place", "test_fail_no_agree", 1),
    ("txn-get-takes-empty-for-missing", "test_commit_in_one_group", 1),
    ("undecided-locks-never-expire", "test_clerk_dies_at_each_request", 1),
    ("acknowledgements-counted-not-servers", "test_fail_no_agree", 1),
    ("acquire-waits-for-itself", "test_lock_one_client_unreliable", 1),
    ("any-log-wins", "test_fail_agree", 1),
    ("append-behind-the-snapshot-refused", "test_snapshot_all_crash", 7),
    ("clerk-gives-up-too-early-on-a-busy-leader", "test_speed", 1),
    ("compacts-after-the-save", "test_snapshot_all_crash", 1),
    ("current-read-before-next", "test_old_controllers_unreliable", 1),
    ("delete-thaws-the-shard", "test_group_joins", 1),
    ("empty-reduce-writes-nothing", "test_word_count", 1),
    ("empty-value-not-written", "test_commit_in_one_group", 1),
    ("frozen-shard-takes-puts", "test_one_clerk_during_changes_unreliable", 1),
    ("goes-on-without-the-lock", "test_lock_many_clients", 1),
    ("heartbeat-cuts-the-log", "test_reliable_churn", 1),
    ("higher-number-wins-a-tie", "test_re_election", 1),
    ("lease-renewed-by-a-minority", "test_one_partition", 1),
    ("no-snapshots", "test_rsm_snapshot", 1),
    ("recovery-only-publishes", "test_successor_finishes_a_change", 1),
    ("refusals-are-votes", "test_re_election", 1),
    ("reply-before-durable", "test_persist_basic", 1),
    ("resent-put-retried-until-ok", "test_put_answers", 1),
    ("snapshot-of-what-is-new", "test_snapshot_rpc", 1),
]

UNKNOWN = object()


@dataclass
class Line:
    """One run of a statement: its variables' values before and after it, and the line that its call ran next."""

    site: str
    values: dict = field(default_factory=dict)
    following: int = 0


def claimed(row):
    """Returns (name, value) for the numbers and truth values that `row` gives to variables and attributes."""
    statement = parsed(re.sub(r"^(elif|while|if) (.*):$", r"if \2: pass", row.text.strip()), "exec")
    result, _, filled_condition = row.outcome.partition(": ")
    match statement and statement.body:
        case [ast.If(condition)]:
            return list(paired(condition, parsed_values(filled_condition)))
        case [ast.Assign([target], value)]:
            return [*paired(target, parsed_values(result)), *paired(value, parsed_values(filled_condition))]
        case [ast.For(target)]:
            return re.findall(r"\b(\w+)=(-?\d+)$", row.outcome) if isinstance(target, ast.Name) else []
    return []


def parsed(text, mode):
    try:
        return ast.parse(text, mode=mode)
    except SyntaxError:
        return None


def parsed_values(text):
    expression = parsed(re.sub(r"<\d+ \w+>|…", "_", text), "eval")
    return expression and expression.body


def paired(source, shown):
    """Walks along an expression and its copy with values."""
    if isinstance(source, ast.Name | ast.Attribute):
        value = shown and ast.unparse(shown)
        if value and re.fullmatch(r"-?\d+|True|False|None", value):
            yield ast.unparse(source), value
    elif type(source) is type(shown) and not isinstance(source, ast.Call | ast.Subscript):
        for source_part, shown_part in zip(operands(source), operands(shown), strict=False):
            yield from paired(source_part, shown_part)


def operands(node):
    return [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.expr)]


def read(frame, name):
    first, *attributes = name.split(".")
    variables = {**frame.f_globals, **frame.f_locals}
    for value, path in (variables.get(first, UNKNOWN), attributes), (variables.get("self"), [first, *attributes]):
        for attribute in path:
            is_slot = attribute in getattr(type(value), "__slots__", ()) or attribute in getattr(value, "_fields", ())
            value = (
                getattr(value, attribute, UNKNOWN)
                if is_slot
                else getattr(value, "__dict__", {}).get(attribute, UNKNOWN)
            )
        if value is None or type(value) in (int, bool):
            yield str(value)


class Trace:
    """Collects the lines of each call of `links`' functions, with those of the functions that it calls."""

    def __init__(self, links, sources):
        self.calls = {link.function.partition("(")[0].rpartition(".")[2]: [] for link in links}
        self._names = {}
        for row in (row for link in links for row in link.lines):
            self._names.setdefault(row.site, set()).update(name for name, _ in claimed(row))
        self._sources = {site.rpartition(":")[0]: sources[site.rpartition(":")[0]] for site in self._names}
        self._open = {}

    def __call__(self, frame, event, _):
        file = next((file for file in self._sources if frame.f_code.co_filename.endswith(file)), None)
        if file is None:
            return None
        if frame.f_code.co_name in self.calls and frame not in self._open:  # a coroutine is entered many times
            self._open[frame] = []
            self.calls[frame.f_code.co_name].append(self._open[frame])
        statements, callers, caller = statements_by_line(self._sources[file]), [], frame
        while caller is not None:
            callers += [self._open[caller]] if caller in self._open else []
            caller = caller.f_back
        if not callers:
            return None
        last = None

        def note(line):
            for name in self._names.get(line.site, ()):
                line.values.setdefault(name, set()).update(read(frame, name))

        def on_line(frame, event, _):
            nonlocal last
            number = statements[frame.f_lineno][0].lineno if frame.f_lineno in statements else frame.f_lineno
            if last is not None:
                note(last)
            if event == "line" and (last is None or last.site != f"{file}:{number}"):
                if last is not None:
                    last.following = number
                note(last := Line(f"{file}:{number}"))
                for lines in callers:
                    lines.append(last)
            return on_line

        return frame.f_trace or on_line


def agrees(row, line, sources):
    file, _, number = row.site.rpartition(":")
    if line.site != row.site or any(value not in (line.values[name] or {value}) for name, value in claimed(row)):
        return False
    if decision := re.match(r"(true|false)\b", row.outcome):
        body = statements_by_line(sources[file])[int(number)][0].body
        is_in_body = body[0].lineno <= line.following <= body[-1].end_lineno
        return is_in_body == (decision[1] == "true")
    return True


def is_seen(rows, trace, link, sources):
    """Whether one call has run all of `rows` in their order."""
    for call in trace.calls[link.function.partition("(")[0].rpartition(".")[2]]:
        lines = iter(call)
        if all(any(agrees(row, line, sources) for line in lines) for row in rows):
            return True
    return False


def traced(mutant, test, seed, folder):
    """Returns the report's links, the sources, and a trace of the same run."""
    options = Options(solution=plant_mutant(mutant, folder))
    with attempt(graded_test(test), Run(seed, options)) as made:
        evidence = Evidence(made.run, made.error, test, recorder=second_run(made).recorder)
        links, digest = Report.of(evidence, checks_history=False).causes.chain, made.run.journal_hash
    trace, before = Trace(links, evidence.recording.sources), sys.gettrace()
    sys.settrace(trace)
    try:
        with attempt(graded_test(test), Run(seed, options)) as again:
            assert again.run.journal_hash == digest
    finally:
        sys.settrace(before)
    return links, evidence.recording.sources, trace


@pytest.mark.parametrize(("mutant", "test", "seed"), [*CASES[:3], *weekly(*CASES[3:])], ids=[case[0] for case in CASES])
def test_each_row_ran_in_that_call_in_that_order_with_those_values(mutant, test, seed, tmp_path):
    links, sources, trace = traced(mutant, test, seed, tmp_path)
    assert any(claimed(row) for link in links for row in link.lines)
    for link in links:
        assert is_seen(link.lines, trace, link, sources), link


def test_the_trace_refutes_a_wrong_order_a_wrong_decision_and_a_wrong_value(tmp_path):
    [link, *_], sources, trace = traced("double-vote", "test_many_elections", 2, tmp_path)
    [row] = [row for row in link.lines if row.outcome == "false: 1 is None"]
    assert is_seen([row], trace, link, sources)
    assert not is_seen(link.lines[::-1], trace, link, sources)
    for outcome in "true: 1 is None", "false: 9 is None":
        assert not is_seen([row._replace(outcome=outcome)], trace, link, sources)
