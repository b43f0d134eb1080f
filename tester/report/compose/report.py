"""The `Report`: everything that is shown of a run, as plain data.

A report holds no `Run` and no exception, so a renderer only has to format it.
"""

from __future__ import annotations

import traceback
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from pathlib import Path
from typing import cast

from labrpc.analysis.races.race import distinct
from labrpc.analysis.recording.recording import Recording
from labrpc.base.code_rules import FIGURE_2
from labrpc.base.decision_ledger import Decision
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, StuckServer
from labrpc.wire.races import Race
from tester.base.garbage_collection import collection_paused
from tester.clusters.cluster import Cluster
from tester.judge.data_races import NO_RACE
from tester.porcupine import LinearizationInfo, Model, check_operations_verbose
from tester.report.case import Case
from tester.report.causes.earlier_risks import related_risk, with_code_of
from tester.report.causes.find_causes import Causes, find_causes
from tester.report.clues.breaches import breach_clues
from tester.report.clues.clue import Clue
from tester.report.clues.find_clues import clues_of
from tester.report.clues.sharding import harmful_replies
from tester.report.compose.evidence import Evidence
from tester.report.compose.relevant_races import deciding_race, relevant_races
from tester.report.compose.remarks import Remark, obstacles, relevant_remarks, remarked_events, untold_warnings
from tester.report.compose.second_run import SecondRun
from tester.report.drawings.decisions_in_words import Sentence, describe, remaining_text
from tester.report.drawings.pictures.choice import picture_of
from tester.report.drawings.pictures.picture import Picture
from tester.report.omissions import CODE, STORY, Omissions
from tester.report.state.reader import read_states
from tester.report.state.server_states import add_recording
from tester.report.story.events import Story
from tester.report.story.selection import story_of
from tester.trace.run_elements import Note, RunTrace

_CHECK_S = 30.0
"""The time limit for checking the linearizability of the history that a page shows."""


@dataclass(frozen=True, kw_only=True)
class Report:
    """The report of one run. If the run has several clusters, it shows the last one, where the run ended.

    Attributes:
        replay: the command that repeats the run.
        verdict: None if the run passed.
        more: the lines of the error after the verdict.
        obstacles: the remarks that always stand in the verdict's box.
        detail: a traceback, or a list of threads.
        warnings: the texts of all warnings. Those of an earlier cluster begin with its number.
        last_warnings: the warnings of the last cluster. One that is only a text has the rule "" and no hosts.
        symptoms: the texts of the later verdicts that appear if the run continues past the failure.
        races: the data races that may bear on the verdict, one for each missing lock. `other_races` counts the rest.
        facts: the seed and the time, by their titles.
        trace: None if the run has no cluster.
        remarks: the other remarks that something links to the verdict, the best first.
        story: is empty if the run passed.
        picture: None if the run passed, or if there is nothing to draw.
        history: the model of the clerks' operations, and the checker's result.
        shrunk: a summary of how many decisions remain after shrinking, and a sentence for each of them.
        omissions: the parts that could not be made. Renderers add to them.
    """

    test: str
    seed: int
    replay: str
    verdict: Verdict | None
    more: Sequence[str]
    obstacles: Sequence[Remark] = ()
    detail: str
    warnings: Sequence[str] = ()
    last_warnings: Sequence[Verdict] = ()
    symptoms: Sequence[str]
    races: Sequence[Race]
    other_races: int = 0
    facts: Mapping[str, str]
    events: int = 0
    journal_hash: str
    trace: RunTrace | None = None
    causes: Causes = Causes()  # noqa: RUF009  # a tuple
    remarks: Sequence[Remark] = ()
    story: Story = field(default_factory=Story)
    picture: Picture | None = None
    recording: Recording | None
    history: tuple[Model, LinearizationInfo] | None = None
    shrunk: tuple[str, Sequence[Sentence]] | None = None
    omissions: Omissions = field(default_factory=Omissions)

    @property
    def probe(self) -> str:
        """The judge's request to a throwaway server and its answer, if the verdict is based on one."""
        return "" if self.verdict is None else str(self.verdict.facts.get("probe", ""))

    @property
    def printed(self) -> list[Note]:
        """The lines that the hosts have printed."""
        return [note for note in self.trace.notes if note.kind == "print"] if self.trace else []

    @staticmethod
    @collection_paused()
    def of(
        evidence: Evidence,
        *,
        symptoms: Sequence[str] = (),
        races: Sequence[Race] = (),
        shrunk_from: Sequence[Decision] | None = None,
        checks_history: bool = True,
        missing: Mapping[str, str] | None = None,
    ) -> Report:
        """Builds the report from `evidence`.

        Args:
            shrunk_from: the decisions of the original run, if this run was shrunk. This run must have recorded its own.
            checks_history: whether to fill `history`, which only pages show.
            missing: the parts that are known to be missing already; see `Omissions`.
        """
        run, error, omissions = evidence.run, evidence.error, Omissions(missing or {})
        cluster = cast(Cluster, run.clusters[-1]) if run.clusters else None
        report = Report(
            test=evidence.test,
            seed=run.seed,
            replay=evidence.replay,
            verdict=evidence.verdict,
            more=[] if error is None else list(_more(error)),
            detail=error.detail if isinstance(error, CodeFault | StuckServer) else "",
            symptoms=symptoms,
            races=distinct(races),
            facts=_facts(evidence),
            journal_hash=run.journal_hash,
            recording=evidence.recording,
            omissions=omissions,
        )
        if shrunk_from is not None:
            with omissions.guard("the decisions of the shrunk run"):
                sentences = describe(run.decisions, [each.journal for each in run.clusters])
                report = replace(report, shrunk=(remaining_text(shrunk_from, run.decisions), sentences))
        if cluster is None:
            return report
        if checks_history:
            with omissions.guard("history.html"):
                report = replace(report, history=_history(cluster))
        return _with_events(report, evidence, cluster, races)


def whole_report(
    evidence: Evidence,
    second: SecondRun,
    *,
    shrunk_from: Sequence[Decision] | None = None,
    checks_history: bool = True,
    missing: Mapping[str, str] | None = None,
) -> tuple[Evidence, Report]:
    """Adds all that the `second` run has found to `evidence`, and builds its report; see `Report.of`.

    pytest and the grader both call this function, so that they explain a run in the same way.
    """
    if second.recorder is not None:
        evidence = replace(evidence, recorder=second.recorder)
    return evidence, Report.of(
        evidence,
        symptoms=second.symptoms,
        races=second.races,
        shrunk_from=shrunk_from,
        checks_history=checks_history,
        missing={**second.omissions, **(missing or {})},
    )


def _facts(evidence: Evidence) -> dict[str, str]:
    run = evidence.run
    hint = " (on the real clock, the same seed may give another run)" if run.options.is_real else ""
    facts = {"seed": f"{run.seed}{hint}"}
    if not run.clusters:
        return facts
    cluster = cast(Cluster, run.clusters[-1])
    facts["time" if run.options.is_real else "virtual time"] = f"{cluster.now:.6f} s"
    if evidence.error is not None and (stage := cluster.stage_at(_moment_of(evidence.error, cluster))):
        facts["stage"] = stage
    return facts


def _moment_of(error: BaseException | None, cluster: Cluster) -> int:
    """Returns the blamed event's number in the whole journal. A history may be checked many rounds after that."""
    return Verdict.of(error or AssertionError()).blamed_event or len(cluster.journal)


def _history(cluster: Cluster) -> tuple[Model, LinearizationInfo] | None:
    operations = cluster.operations()
    return (operations[0], check_operations_verbose(*operations, timeout=_CHECK_S)[1]) if operations else None


def _with_events(report: Report, evidence: Evidence, cluster: Cluster, races: Sequence[Race]) -> Report:
    """Adds everything that comes from the journal of the run's last cluster. Each part may be missing on its own."""
    report = replace(report, events=len(cluster.journal))
    with report.omissions.guard("the events of the run"):
        report = replace(report, trace=evidence.trace)
    trace = report.trace
    if trace is None:
        return _with_warnings(report, evidence, cluster)
    if evidence.recorder and evidence.recording:
        with report.omissions.guard("the servers' states"):
            read_states(evidence.recorder, trace)
            add_recording(trace, evidence.recording)
    case = Case(trace, report.verdict) if report.verdict else None
    with report.omissions.guard("the clues"):
        report = replace(report, obstacles=obstacles(trace, case))
    if case is None:
        return _with_warnings(report, evidence, cluster)
    verdict = case.verdict
    report = _with_warnings(_with_causes(report, evidence, cluster, case), evidence, cluster)
    with report.omissions.guard("the clues"):
        report = _with_races(report, evidence, case, races)
        report = replace(report, remarks=relevant_remarks(verdict, report.causes, report.races, report.last_warnings))
    with report.omissions.guard(STORY):
        scenario = cluster.scenario_at(_moment_of(evidence.error, cluster))
        risk = related_risk(evidence.risks, verdict)
        remarked = [*remarked_events(report.remarks), *(risk.events if risk else ())]
        report = replace(report, story=story_of(case, report.causes, remarked, scenario))
    with report.omissions.guard("the picture"):
        return replace(report, picture=picture_of(trace, verdict, report.story, report.causes.subject))
    return report


def _with_causes(report: Report, evidence: Evidence, cluster: Cluster, case: Case) -> Report:
    clues: list[Clue] = []
    with report.omissions.guard("the clues"):
        clues = _clues(evidence, cluster, case)
    if evidence.recorder and not evidence.recording:
        report.omissions[CODE] = "the run has too many events or too much output"
    recorder = evidence.recorder if evidence.recording else None
    causes = find_causes(case, clues, recorder, report.omissions)
    risk = related_risk(evidence.risks, case.verdict)
    if risk is not None and recorder is not None:
        with report.omissions.guard(CODE):
            causes = with_code_of(risk, case, causes, recorder)
    return replace(report, causes=causes)


def _with_warnings(report: Report, evidence: Evidence, cluster: Cluster) -> Report:
    earlier, last = untold_warnings(evidence, cluster, report.causes.clues)
    return replace(report, warnings=[*earlier, *(warning.text for warning in last)], last_warnings=last)


def place_in(file: Path, name: str, error: BaseException | None) -> str:
    """Returns the test's line at which `error` was raised, as `name:line`.

    This is the innermost frame of the traceback that lies in `file`. If there is none, returns only `name`.
    """
    frames = traceback.walk_tb(error.__traceback__ if error else None)
    lines = [line for frame, line in frames if Path(frame.f_code.co_filename) == file]
    return f"{name}:{lines[-1]}" if lines else name


def _clues(evidence: Evidence, cluster: Cluster, case: Case) -> list[Clue]:
    """Returns the run's clues. A relevant breach of Figure 2 by a watched variable is the first clue."""
    verdict = case.verdict
    if verdict.breaks(FIGURE_2, NO_RACE):
        return []
    breach = breach_clues(case, evidence.journal, cluster.coordinator.breaches)
    replies = harmful_replies(verdict, cluster.coordinator.waived, cluster.coordinator.waived_texts)
    breach += (replace(clue, orders=evidence.as_kept(clue.orders)) for clue in replies)
    return [*breach, *clues_of(case, cluster.protocol, {warning.rule for warning in cluster.coordinator.diagnosed})]


def _with_races(report: Report, evidence: Evidence, run: Case, races: Sequence[Race]) -> Report:
    """Keeps the races that may bear on the verdict. Of the lines that lack one lock, the one that matters is named."""
    is_earlier = bool(races) and run.failed_at < run.trace.events
    failed_ns = next(islice(evidence.journal, run.failed_at - 1, None)).at if is_earlier else run.trace.end
    deciding = deciding_race(report.causes, relevant_races(run, races, failed_ns))
    grouped_races = distinct(races, deciding)
    shown_races = relevant_races(run, grouped_races, failed_ns)
    return replace(report, races=shown_races, other_races=len(grouped_races) - len(shown_races))


def _more(error: BaseException) -> Iterator[str]:
    """Yields the lines of `error` after the first. If an assertion has a message, pytest's explanation is left out."""
    first, *more = str(error).strip().splitlines() or [""]
    for line in more:
        if line.startswith("assert ") and not first.startswith("assert "):
            return
        yield line
