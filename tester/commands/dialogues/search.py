"""Plays one dialogue for each seed in turn, and shrinks the first dialogue that fails.

A broken advisory rule ends neither the dialogue nor the search, so that it cannot hide a harmful mistake.
"""

from __future__ import annotations

import math
import time
from dataclasses import dataclass, replace

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_SPIN
from labrpc.base.verdict import Verdict
from tester.clusters.run import Enough, Options, Plan, Stretch
from tester.commands.dialogues.contrast import Contrast, Executed, contrast, executed
from tester.commands.dialogues.conversation import Transcript
from tester.commands.dialogues.dialogue import Dialogue
from tester.commands.dialogues.learning import learn, run_body
from tester.commands.dialogues.script import Script, draw_script
from tester.engine.interrupts import TIME_LIMIT
from tester.engine.shrinking.delta_debugging import Budget, Shrinker

_MOST_EVENTS = 30_000
"""The number of events after which a dialogue is abandoned. That stops a server that never pauses."""

_MOST_TRIES = 400
_LONGEST_SHRINKING_S = 30.0
"""The CPU time limit for shrinking. `_MOST_TRIES` usually ends shrinking first, which keeps reports repeatable."""
_MOST_SHORTER, _COMPARED, _LONGEST_COMPARISON_S = 6, 60, 15.0


@dataclass(frozen=True)
class Finding:
    """A dialogue that fails.

    Attributes:
        detail: a traceback or a list of threads; "" if there is none.
        code: the call stack that sent or applied the faulty message, as (file:line, source text), innermost first.
    """

    seed: int
    script: Script
    verdict: Verdict
    transcript: Transcript
    detail: str = ""
    code: tuple[tuple[str, str], ...] = ()


class Search:
    """Searches for a dialogue of `part` in which the solution fails. The constructor learns the solution's `Habits`."""

    def __init__(self, options: Options, part: str) -> None:
        self._began = time.process_time()
        self.options, self.part = options, part
        self.habits = learn(options, part)
        self._is_too_slow = False
        self.runs = 0
        self.messages = 0
        """How many messages the server has been sent in all dialogues."""
        self.exchanges = 0
        """How many requests got a reply in all dialogues. If this is 0, the search has checked nothing."""
        self.advice: dict[str, Finding] = {}
        """For each advisory rule that `find` has seen broken, the first dialogue that breaks it."""
        self.sources: dict[str, str] = {}
        """The source text of each file of the code under test, by short path. `compare` fills it in."""

    @property
    def cpu_s(self) -> float:
        return time.process_time() - self._began

    @property
    def is_pointless(self) -> bool:
        """Whether the test can neither send the server a request nor understand its vote requests."""
        return not (self.habits.requests or self.habits.stands)

    def find(self, seed: int, runs: int, seconds: float = math.inf) -> Finding | None:
        """Plays the dialogues of `runs` seeds, starting at `seed`. Returns the first harmful failure, or None.

        Broken advisory rules are collected in `advice`. Stops early once the search has used `seconds` of CPU time.
        """
        for number in range(seed, seed + runs):
            self.runs += 1
            script, transcript = draw_script(number), Transcript()
            finding = self._play(number, script, transcript)
            for rule in dict.fromkeys(transcript.advice):
                if rule not in self.advice and (advice := self.play(number, script, stops_at=rule)):
                    self.advice[rule] = advice
            if finding or self.cpu_s >= seconds or self.is_pointless or self._is_too_slow:
                return finding
        return None

    def play(self, seed: int, script: Script, *, stops_at: str = "", ran: Executed | None = None) -> Finding | None:
        """Plays one dialogue, and returns its failure or None.

        Args:
            stops_at: the name of a rule. Of the advisory rules, only this one counts as a failure.
            ran: if given, the code is recorded, and the executed lines are added to this list.
        """
        return self._play(seed, script, Transcript(stops_at), ran)

    def _play(self, seed: int, script: Script, transcript: Transcript, ran: Executed | None = None) -> Finding | None:
        plan = Plan(most_events=_MOST_EVENTS, records_code=None if ran is None else Stretch())
        with run_body(
            lambda run: Dialogue(run, script, self.habits, transcript).play(), self.options, seed, plan
        ) as made:
            self.messages += transcript.messages
            self.exchanges += transcript.exchanges
            if ran is not None and made.run.code_recorder:
                ran += executed(made.run.code_recorder)
                self.sources = made.run.code_recorder.recording.sources
            if made.error is None:
                return None
            verdict = Verdict.of(made.error)
            self._is_too_slow |= verdict.breaks(TIME_LIMIT)
            if isinstance(made.error, Enough) or verdict.breaks(IS_IMPLEMENTED, TIME_LIMIT):
                if (note := f"the steps that follow this error: {verdict}") not in self.habits.left_out:
                    self.habits.left_out.append(note)
                return None
            if any(cluster.coordinator.failure for cluster in made.run.clusters):
                transcript.judged = None  # the verdict is the simulator's, so no line of the transcript is at fault
            code = []
            if made.run.code_recorder and transcript.judged:
                recording = made.run.code_recorder.recording
                origin = recording.origins.get(transcript.judged.event)
                for site in origin.stack if origin else ():
                    file, _, number = site.rpartition(":")
                    code.append((site, recording.sources[file].split("\n")[int(number) - 1].strip()))
            return Finding(seed, script, verdict, transcript, getattr(made.error, "detail", ""), tuple(code))

    def explain(self, finding: Finding) -> Finding:
        """Replays the dialogue with code recording, and returns `finding` with its `code` filled in."""
        if finding.transcript.judged is None:
            return finding
        return self.play(finding.seed, finding.script, stops_at=finding.verdict.rule, ran=[]) or finding

    def compare(self, finding: Finding) -> Contrast:
        """Ranks source lines by comparing passing dialogues with those that break the same rule as `finding`.

        It plays the failing script, copies of that script with one step removed, and the scripts of the next seeds.
        """
        if finding.verdict.breaks(NO_SPIN):
            return Contrast((), 1, 0)
        seed, script, steps = finding.seed, finding.script, finding.script.steps
        shorter = [replace(script, steps=steps[:place] + steps[place + 1 :]) for place in range(len(steps))]
        dialogues = [(seed, other) for other in (script, *shorter[:_MOST_SHORTER])]
        dialogues += ((other, draw_script(other)) for other in range(seed + 1, seed + 1 + _COMPARED))
        failing, passing = list[Executed](), list[Executed]()
        deadline = self.cpu_s + _LONGEST_COMPARISON_S
        for dialogue in dialogues:
            ran: Executed = []
            other = self.play(*dialogue, stops_at=finding.verdict.rule, ran=ran)
            if other is None:
                passing.append(ran)
            elif other.verdict.rule == finding.verdict.rule:
                failing.append(ran)
            if not failing or self.cpu_s > deadline:
                break
        return contrast(failing, passing) if failing else Contrast((), 0, 0)

    def shrink(self, finding: Finding) -> Finding:
        """Returns a finding that fails in the same way, with the fewest steps and simplest choices found."""
        if finding.verdict.breaks(NO_SPIN):  # each try would take seconds, and the verdict names the line
            return finding
        tried: set[Script] = set()
        deadline = self.cpu_s + _LONGEST_SHRINKING_S

        def fails(script: Script) -> bool:
            nonlocal finding
            if script in tried or len(tried) >= _MOST_TRIES or self.cpu_s > deadline:
                return False
            tried.add(script)
            other = self.play(finding.seed, script, stops_at=finding.verdict.rule)
            if other is None or other.verdict.kind != finding.verdict.kind:
                return False
            if other.transcript.messages > finding.transcript.messages:
                return False
            finding = other
            return True

        def leave_out_steps(script: Script) -> None:
            Shrinker(
                range(len(script.steps)),
                lambda kept: fails(replace(script, steps=tuple(script.steps[place] for place in sorted(kept)))),
                budget=Budget(math.inf, _MOST_TRIES),
                expected_tries=0,
            ).shrink()

        before = None
        while before != finding.script:
            before = finding.script
            leave_out_steps(before)
            while any(map(fails, finding.script.simpler())):
                pass
        return finding
