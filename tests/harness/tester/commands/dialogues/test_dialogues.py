"""Dialogues find mistakes of each role, are silent on correct designs, and play only legal histories."""

from __future__ import annotations

import itertools
import random
import re
import shlex
from dataclasses import replace

import pytest

from labrpc.base.code_rules import HANDLERS_RETURN
from labrpc.base.verdict import Verdict
from labrpc.wire.codec import Record
from tester.clusters.run import Options
from tester.commands.dialogues.forms import Form
from tester.commands.dialogues.learning import run_body
from tester.commands.dialogues.lone_server import LoneServer
from tester.commands.dialogues.peers import Peers
from tester.commands.dialogues.script import Script, Step, draw_script
from tester.commands.dialogues.search import Search
from tester.instructor.samples import correct_designs
from tester.trace.source_lines import SourceLines
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import changed_reference, plant, plant_mutant
from tests.harness.verdicts import golden

RAFTS = {each.name: each for each in correct_designs.load_all(ROOT) if "2A" in each.parts}


@pytest.mark.parametrize("size", [3, 4, 5])
def test_any_moves_of_the_peers_keep_the_properties_of_figure_3(size):
    peers, draw, commands = Peers(size, 0), random.Random(size).randrange, itertools.count()
    for _ in range(100):
        peers.stand(peers.starting_at(draw(9))[0], draw(9))
        leader = peers.leader if peers.leader and draw(2) else peers.elect(draw(9), draw(9))
        peers.write(leader, itertools.islice(commands, draw(3)))
        peers.replicate(leader, peers.starting_at(draw(9))[draw(3) :])
    assert len({each.commit for each in peers.leaderships}) > 5
    for earlier, later in itertools.combinations(sorted(peers.leaderships, key=lambda each: each.term), 2):
        assert later.log[: earlier.commit] == earlier.log[: earlier.commit]
        if earlier.term == later.term:
            assert (later.sender, later.log[: len(earlier.log)]) == (earlier.sender, earlier.log)


def test_a_field_is_filled_in_only_if_the_examples_determine_it():
    examples = [(Record("R", {"term": n, "next": n + 1, "tag": "x"}), {"a": n, "b": n}) for n in (2, 7)]
    form = Form.learn(examples, ["term"])
    assert form.make({"term": 1}, {"a": 4, "b": 4}) == Record("R", {"term": 1, "next": 5, "tag": "x"})
    assert form.make({"term": 1}, {"a": 4, "b": 5}) is None
    assert Form.learn([(message, {"a": 0}) for message, _ in examples], ["term"]).unexplained == ["next"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "part", "rule"),
    [
        ("double-vote", "2A", "one-vote"),
        ("vote-outlives-its-term", "2A", "grants-vote"),
        ("stale-append-accepted", "2A", "term-stays"),
        ("terms-compared-with-is", "2B", "follows"),
        ("no-consistency-check", "2B", "same-command"),
        ("commit-by-minority", "2B", "on-a-majority"),
        ("leader-is-no-copy", "2B", "applied-in-time"),
        ("term-not-restored", "2C", "term-stays"),
        ("snapshot-says-nothing-of-the-term", "2D", "newer-term"),
        ("installed-snapshot-wakes-nobody", "2D", "applied-in-time"),
        ("snapshot-of-the-senders-term", "2D", "sends-its-log"),
        ("snapshot-handed-on-without-its-term", "2D", "snapshot-state"),
    ],
)
def test_a_mutant_breaks_its_rule_and_the_line_is_named(mutant, part, rule, tmp_path):
    search = Search(Options(solution=plant_mutant(mutant, tmp_path)), part)
    finding = search.explain(search.find(1, 100))
    assert finding.verdict.rule == rule
    assert bool(finding.code) == (rule != "applied-in-time")


@pytest.mark.slow
def test_a_verdict_does_not_state_the_expected_log_as_a_fact(tmp_path):
    """This server's request does describe its log, but an outdated request has shortened that log."""
    search = Search(Options(solution=plant_mutant("cut-by-every-append", tmp_path)), "2B")
    script = Script(
        (Step("write"), Step("append"), Step("write"), Step("append"), Step("repeat", 1, 0, 1), Step("time_out"))
    )
    golden(search.play(1, script, stops_at="offers-its-log").verdict.text)


@pytest.mark.slow
def test_a_handler_that_hangs_is_blamed_though_the_peers_owe_answers_too(tmp_path):
    grant = "granted = self._grant_vote_locked(args)"
    solution = changed_reference(tmp_path, grant, "granted = self.mu.release() or threading.Event().wait()")

    def body(run):
        server = LoneServer(run, replace(draw_script(1), me=0))
        assert server.poll(lambda: server.outputs, 5)
        request = server.outputs[0]
        server.call(request.peer, request.method, request.body)

    with run_body(body, Options(solution=solution), 1) as made:
        verdict = Verdict.of(made.error)
    assert verdict.breaks(HANDLERS_RETURN)
    assert verdict.hosts == ("0",)


@pytest.mark.slow
@pytest.mark.parametrize("name", RAFTS)
def test_a_correct_design_is_not_accused(name, tmp_path):
    search = Search(Options(solution=plant(RAFTS[name], tmp_path)), "2D")
    assert (search.find(1, 6), search.advice) == (None, {})
    if name == "habits-from-go":  # its empty log has term -1, so dialogues say that they cannot speak with it
        assert search.exchanges == 0
    elif name == "vote-with-entries":  # dialogues cannot interpret its vote requests, so they never elect it
        assert (search.messages > 30, search.habits.leads) == (True, False)
    else:
        assert (search.messages > 30, search.habits.leads) == (True, True)


@pytest.mark.smoke("tester dialogues")
def test_the_command_reports_a_violation_with_its_code_and_a_replay_command(tmp_path):
    solution = plant_mutant("double-vote", tmp_path)

    code, printed = run_tester("dialogues", "2A", "--seed=1", f"--solution={solution}")

    assert code == 1
    for part in ("one-vote", "raft/raft.py:", "replay  tester dialogues"):
        assert part in printed


@pytest.mark.slow
def test_a_field_that_cannot_be_learned_is_named(tmp_path):
    code, printed = run_tester(
        "dialogues", "--runs=1", "--seed=1", f"--solution={RAFTS['actor'].plant(ROOT, tmp_path)}"
    )
    assert code == 0
    assert "is_next" in printed


@pytest.mark.slow
def test_a_hunt_begins_with_dialogues_and_their_report_replays(tmp_path, monkeypatch):
    grant = "granted = self._grant_vote_locked(args)"
    old_vote = f"old = self.voted_for; {grant} or (old, self.current_term) == (args.candidate_id, args.term)"
    monkeypatch.chdir(changed_reference(tmp_path, grant, old_vote))
    code, printed = run_tester("hunt", "2B", "--seed", "1", "--solution", ".")
    report = printed.partition("CPU seconds)\n\n")[2].strip()
    assert code == 1
    golden(re.sub(r"py:\d+", "py:N", report))
    code, again = run_tester(*shlex.split(re.search(r"replay  tester (.*)", report)[1]))
    assert code == 1
    assert report in again


@pytest.mark.slow
def test_a_hunt_can_do_without_dialogues():
    code, printed = run_tester("hunt", "2A", "--seed", "1", "--seconds", "0.01", "--no-dialogues")
    assert (code, "dialogue" in printed) == (0, False)


@pytest.mark.parametrize("arguments", ["3A", "--runs 0", "--seed x", "--solution nowhere"])
def test_a_bad_argument_is_a_usage_error(arguments):
    assert run_tester("dialogues", *arguments.split())[0] == 2


@pytest.mark.slow
def test_dialogues_without_any_exchange_do_not_pass(tmp_path):
    """Its candidate is readable, but the test knows no reply, since no handler has the paper's name."""
    solution = changed_reference(tmp_path, "def request_vote(", "def on_request_vote(")
    file = solution / "raft" / "raft.py"
    file.write_text(file.read_text().replace("def append_entries(", "def on_append("))
    assert not Search(Options(solution=solution), "2A").is_pointless
    code, printed = run_tester("dialogues", "2A", "--runs=3", "--seed=1", f"--solution={solution}")
    assert code == 2
    golden(printed.splitlines()[-1])


@pytest.mark.slow
def test_the_contrast_with_passing_dialogues_points_at_the_faulty_condition(tmp_path):
    search = Search(Options(solution=plant_mutant("double-vote", tmp_path)), "2A")
    found = search.compare(search.shrink(search.find(1, 20)))
    best = found.suspects[0]
    assert (SourceLines(search.sources)[best.site].text, best.outcome) == ("if self.voted_for is None:", False)
    assert (len(found.suspects), best.failing) == (3, found.failing)
    assert best.passing < found.passing / 2
