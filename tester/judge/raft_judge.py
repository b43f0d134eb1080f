"""Puts the checks of one Raft together.

    journal --RaftTrace--> elections, saved_first, log_matching, up_to_date, following, commitment, … --> a verdict

If the code under test uses messages other than the paper's, the rules that read those messages do not apply to it.

To add a safety rule, imitate the short module `up_to_date`:

1. Declare a `Rule` at the top level of a module of the judge. `part=` says from which part on the rule costs points,
   and `observes=` names the events that a verdict rests on. Add the rule's name to `TOPICS` in `tester.report.topics`,
   which decides what its reports show.
2. Check the rule in a subclass of `Check`. Override a hook of `TraceListener`, such as `on_vote`, and call `self.fail`
   when you see a violation. Set `reads_logs = True` if the check uses `self.logs`. List the rule's exemptions in the
   method's docstring.
3. Add a new class to `_checks` below, or it will never be called. The order matters, because the first check that
   fails gives the verdict.
4. If a violation need not cause a wrong result, declare the rule with `shows="risk"`, and name it in the `@about` of
   one or two graded tests, where it then costs all the points. At least one of them must be in the rule's own part.
   List such a rule in `tester.report.causes.earlier_risks`, so that reports can connect it with a later failure.
5. If a graded test names the rule, export it from `tester.testing`.
"""

from __future__ import annotations

from labrpc.base.random_streams import Stream
from labrpc.simulation.coordinator import Coordinator
from labrpc.virtual.step_machine import StepMachines
from tester.judge.answers import Answers
from tester.judge.applied_commands import AppliedLogs
from tester.judge.commitment import Commitment
from tester.judge.compaction import Compaction
from tester.judge.convergence import Convergence
from tester.judge.durability import DurabilityProbe
from tester.judge.election_timers import ElectionTimers
from tester.judge.elections import Elections
from tester.judge.floods import Floods
from tester.judge.following import Following
from tester.judge.log_matching import LogMatching
from tester.judge.raft_check import RaftGroup
from tester.judge.recoverable import Recoverable
from tester.judge.saved_first import ENTRIES_SAVED, EntriesSaved, TermsSaved, VotesSaved
from tester.judge.scope import Scope
from tester.judge.started_commands import StartedCommands
from tester.judge.up_to_date import UpToDate
from tester.trace.raft_trace import TraceListener


class RaftJudge:
    """Judges the `size` servers of a cluster, or of one of its groups, from now on.

    Args:
        machines: creates the throwaway servers of the durability probe.
        opaque_snapshots: see `AppliedLogs`.
        group: the group's name. In a group, election timers and the terms in replies are not judged.
        scope: the test's scope, which decides whether persistence is required.
    """

    def __init__(
        self,
        coordinator: Coordinator,
        machines: StepMachines,
        size: int,
        *,
        opaque_snapshots: bool,
        group: str = "",
        scope: Scope | None = None,
    ) -> None:
        self._probe = DurabilityProbe(machines, coordinator, size, group and f"{group}.")
        self._probe.are_saves_due = scope is not None and scope.requires(ENTRIES_SAVED)
        raft = RaftGroup(coordinator, self._probe, size, group)
        raft.has_service = opaque_snapshots
        self.group, self.trace = group, raft.trace
        self.reason_by_skipped_rule = raft.reason_by_skipped_rule
        self.elections, self.following, self.timers = Elections(raft), Following(raft), ElectionTimers(raft)
        self.applied = AppliedLogs(raft, opaque_snapshots=opaque_snapshots)
        # If one event breaks several rules, the first check gives the verdict.
        of_votes = TermsSaved(raft), self.elections, VotesSaved(raft), UpToDate(raft)
        self._entries_saved = EntriesSaved(raft)
        of_logs = LogMatching(raft), self.following, self._entries_saved, Commitment(raft)
        self._checks = [
            self._probe,
            Compaction(raft),
            *of_votes,
            *of_logs,
            *(() if group else (self.timers, Answers(raft))),
            self.applied,
            *(() if raft.has_service else (StartedCommands(raft),)),
        ]
        self.convergence = Convergence(raft, self.applied)
        self._recoverable = Recoverable(raft, self.applied)
        self.trace.listen([*self._checks, self._recoverable])
        Floods(coordinator, [f"{raft.prefix}{server}" for server in range(size)])

    def begin_script(self, witness: TraceListener) -> None:
        """Probes the saves at which a promise is in danger, if the test's part requires persistence.

        From now on, `witness` is notified of each event after the checks.
        """
        self._recoverable.is_thorough = self._probe.are_saves_due
        self.trace.listen([*self._checks, self.convergence, self._recoverable, witness])

    def probe_next_saves(self, server: str) -> None:
        """Checks that the next saves of `server` keep its promises, if the test's part requires persistence."""
        if self._probe.are_saves_due:
            self._recoverable.suspect(server)

    def begin_storm(self, draws: Stream) -> None:
        """Adds the checks for a storm: convergence, and recovery from a sample of the saves.

        `draws` is the random stream that picks the sample.
        """
        self._entries_saved.is_thorough = self._recoverable.is_thorough = True
        self._recoverable.draws = draws
        self.trace.listen([*self._checks, self.convergence, self._recoverable])

    def close(self) -> None:
        """Stops the probe's throwaway server. Must be called before the run ends."""
        self._probe.close()
