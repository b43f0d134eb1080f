"""A story in progress: the steps that were taken, and the pending steps of a scene (`ahead`).

Going back replays the story from its start up to the chosen time. It discards the user's later steps, whereas those of
a scene become pending again. A replay never loses a step, even if the code under test fails before it gets there.
"""

from __future__ import annotations

import contextlib
import inspect
import linecache
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.wire.journal import Annotated, Printed, Saved, Saving
from tester.clusters.options import forget_compiled_code
from tester.clusters.run import Run, Stretch
from tester.commands.play.live_states import LiveStates
from tester.commands.play.saved_test import Step, step
from tester.commands.play.troubles import BusyTooLongError, BusyWatch, missing_imports, stuck_threads
from tester.engine.plays.opening import new_story
from tester.engine.plays.story import CHECK_NS, STEPS, TICK_NS, Story
from tester.trace.journal_reader import Reader

SHOWN_EVENTS = 300
"""The page shows the latest events: at least this many, and at most twice as many."""

_RECORDED_NS = 2_000_000_000
"""A replay records the executed code only during its last stretch of virtual time, which is this long."""

_LONGEST_STEP_S = 5.0

_MORE_PATIENCE = 4
"""Each `run_on` lets the code compute this many times as long."""


@dataclass(frozen=True)
class Opening:
    """Describes how a story begins, so that it can be started again.

    Attributes:
        arguments: the arguments for `saved_story`; None if the story cannot be saved as a test.
        cluster: the number of the story's cluster in its run.
        script: the steps of a scene. They are pending until the user takes a step by hand.
        busy_limit_ns: the story halts when a host has computed for this long without a pause.
    """

    title: str
    begin: Callable[[Run], contextlib.AbstractContextManager[Story]]
    arguments: dict[str, Any] | None
    cluster: int = 0
    script: Sequence[Step] = ()
    busy_limit_ns: int = CHECK_NS


def new_cluster(title: str, seed: int, servers: int, *, store: bool = False, snapshots: int = 0) -> Opening:
    options: dict[str, Any] = {name: value for name, value in (("store", store), ("snapshots", snapshots)) if value}
    arguments = {"servers": servers, **options, "seed": seed}
    return Opening(title, lambda run: contextlib.nullcontext(new_story(run, servers, **options)), arguments)


class _Position(NamedTuple):
    """Where a session stands in its story. The fields are named after the session's attributes."""

    now: int
    all_steps: list[Step]
    ahead: list[Step]
    cut: Step | None
    follows_script: bool


class Session:
    """Plays a story forwards and backwards. Each replay uses a new run with the seed and options of `run`.

    Once the story has stopped, the user must go back or reload the code before taking another step.
    """

    story: Story
    reader: Reader
    states: LiveStates
    verdict: Verdict | None
    is_halted: bool
    """Whether a `BusyWatch` has stopped the story. That is no verdict, because the code may yet come to a pause."""
    has_story: bool
    """False if the last replay has raised an error. Then only `reload` and `all_steps` work."""
    _cut: Step | None
    """If the user went back into the middle of a scene's step, this is the whole step. Otherwise it is None."""

    def __init__(self, run: Run, opening: Opening) -> None:
        self.run, self._plan, self._options = run, run.plan, run.options
        self._open = contextlib.ExitStack()
        self.start(opening)

    def start(self, opening: Opening) -> None:
        """Begins a new story, and takes the steps of its script up to the first caption."""
        self.opening = opening
        self._busy_limit_ns = opening.busy_limit_ns
        self._earlier_positions: list[_Position] = []
        self._go_to(_Position(0, [], list(opening.script), None, follows_script=bool(opening.script)))
        if self.ahead:
            self.go_to_caption()
        else:
            self.advance(0.001)  # for the servers to start

    def close(self) -> None:
        self._open.close()
        self.run.discard()

    @property
    def now(self) -> int:
        """The current virtual time, in ns."""
        return self.story.cluster.coordinator.now

    @property
    def all_steps(self) -> list[Step]:
        """The steps that were taken, followed by those that a failure has kept the last replay from reaching."""
        return [*(taken for _, taken in self.steps), *self.unreached]

    @property
    def troubles(self) -> list[str]:
        """Sentences about what is wrong with the code, apart from the verdict and the simulator's warnings."""
        assert self.run.code_recorder is not None
        stuck = stuck_threads(self.story.cluster) if self.verdict is None else []
        return [*missing_imports(self.run.code_recorder), *stuck]

    @property
    def can_undo(self) -> bool:
        return bool(self._earlier_positions)

    @property
    def has_stopped(self) -> bool:
        return self.verdict is not None or self.is_halted

    # -------------------------------------------------------------- forwards

    def demand_running(self) -> None:
        """Raises `UsageError` if the story has stopped."""
        if self.verdict is not None:
            raise UsageError("this run has failed, so it cannot continue; go back to an earlier time")
        if self.is_halted:
            raise UsageError("time has stopped because your code does not pause; correct the code and reload it")

    def act(self, taken: Step) -> None:
        """Takes a step that the user has chosen, and discards the pending steps.

        Raises:
            UsageError: there is no such step, its arguments are wrong, or the story has stopped.
        """
        self.demand_running()
        try:
            if taken.name not in STEPS:
                raise TypeError(f"there are {', '.join(STEPS)}")
            inspect.signature(getattr(self.story, taken.name)).bind(*taken.args, **taken.options)
        except TypeError as error:
            raise UsageError(f"there is no step {taken}: {error}") from None
        self._take(taken)
        self.ahead.clear()
        self.story.caption = ""
        self._cut = None
        self._follows_script = False

    def advance(self, seconds: float) -> bool:
        """Advances the story by `seconds`, and takes the pending steps on the way.

        Returns False if a caption, a verdict or a halt has stopped it.
        """
        end = self.now + round(seconds * 1e9 / TICK_NS) * TICK_NS
        self._finish_cut_step()
        while not self.has_stopped and self.now < end:
            taken = self.ahead.popleft() if self.ahead else _wait(end - self.now)
            if taken.name == "wait" and (rest := round(taken.args[0] * 1e9) - (end - self.now)) > 0:
                self.ahead.appendleft(_wait(rest))
                taken = _wait(end - self.now)
            self._take(taken)
            if taken.name == "say":
                return False
        return not self.has_stopped

    def go_to_caption(self) -> None:
        """Takes the pending steps, up to the next caption."""
        self._finish_cut_step()
        while self.ahead and not self.has_stopped:
            self._take(taken := self.ahead.popleft())
            if taken.name == "say":
                return

    def go_to_event(self) -> None:
        """Lets time pass until a message is sent or arrives, or something is applied."""
        before, end = self._visible_events, self.now + _LONGEST_STEP_S * 1e9
        while self._visible_events == before and self.now < end and self.advance(0.001):
            pass

    def run_on(self) -> None:
        """Repeats the steps of a halted story, and lets its code compute for longer than before.

        Raises:
            UsageError: the story is not halted.
        """
        if not self.is_halted:
            raise UsageError("there is no loop to let run on")
        self._busy_limit_ns *= _MORE_PATIENCE
        self._go_to(self._position())

    def _finish_cut_step(self) -> None:
        """Completes a step that `go_back` has interrupted. Steps cannot be resumed, so the story is replayed."""
        if self._cut is not None:
            self._go_to(self._position()._replace(all_steps=[*self.all_steps[:-1], self._cut], cut=None))

    def _take(self, taken: Step) -> None:
        began = self.now
        try:
            getattr(self.story, taken.name)(*taken.args, **taken.options)
        except AssertionError as error:
            self.verdict = Verdict.of(error)
        except BusyTooLongError:
            self.is_halted = True
        if taken.name == "wait" and self.steps and self.steps[-1][1].name == "wait":
            began, before = self.steps.pop()
            taken = step("wait", round(before.args[0] + taken.args[0], 4))
        self.steps.append((began, taken))

    # -------------------------------------------------------------- backwards

    @contextlib.contextmanager
    def undoable(self) -> Iterator[None]:
        """Lets `undo` take back, as a whole, what is done in the `with` block."""
        before = self._position()
        yield
        if self._position() != before:
            self._earlier_positions.append(before)

    def undo(self) -> None:
        """Returns to where the story stood before the last `undoable` block that has changed it.

        Raises:
            UsageError: there is no such block.
        """
        if not self.can_undo:
            raise UsageError("there is nothing to undo")
        self._go_to(self._earlier_positions.pop())

    def go_back(self, seconds: float) -> list[Step]:
        """Rewinds the story to the time `seconds`, just before any step that began at that time.

        Returns the steps that it has discarded.

        Raises:
            UsageError: that time is not in the past, or nothing has happened since.
        """
        if not 0 <= seconds <= self.now / 1e9 + 1e-4:
            raise UsageError(f"cannot go back to {seconds:g} s; choose 0 to {self.now / 1e9:.4f} s")
        latest = self.now - 1 if self.has_stopped else self.now  # a story goes back to before what has stopped it
        at = min(round(seconds * 1e9), latest) // TICK_NS * TICK_NS
        whole_steps = self.all_steps
        if self._cut is not None:
            whole_steps[-1] = self._cut
        cut = self._cut if at == self.now else None
        begun = sum(began < at for began, _ in self.steps)
        kept, later = whole_steps[:begun], whole_steps[begun:]
        ends = [*(began for began, _ in self.steps[1:]), self.now]
        if kept and (cut or ends[len(kept) - 1] > at):
            last, taken = kept.pop(), at - self.steps[len(kept)][0]
            if last.name == "wait":
                kept.append(_wait(taken))
                later.insert(0, _wait(round(last.args[0] * 1e9) - taken))
            elif last.name in ("elect", "fire_timer"):  # all others end within a tick
                kept.append(step(last.name, *last.args, within=round(taken / 1e9, 4)))
                cut = last
        if at == self.now and not later:
            raise UsageError(f"the run is already at {at / 1e9:.4f} s; select an earlier event, or type its time")
        if self._follows_script:
            self._go_to(_Position(at, kept, [*later, *self.ahead], cut, follows_script=True))
            return []
        self._go_to(_Position(at, kept, [], None, follows_script=False))
        return later

    def skip_to(self, seconds: float) -> None:
        """Restarts the story without its steps, and waits until the time `seconds`."""
        self._replay([step("wait", round(seconds, 4))], round(seconds * 1e9))

    def reload(self) -> None:
        """Reads the code under test again, and repeats the steps.

        Raises:
            AssertionError, UsageError: the story cannot begin, as when its test fails in an earlier cluster.
        """
        forget_compiled_code()
        linecache.checkcache()  # verdicts quote source lines
        self._busy_limit_ns = self.opening.busy_limit_ns
        self._go_to(self._position())

    def _position(self) -> _Position:
        return _Position(self.now, self.all_steps, list(self.ahead), self._cut, self._follows_script)

    def _go_to(self, position: _Position) -> None:
        self.ahead = deque(position.ahead)
        self._cut = position.cut
        self._follows_script = position.follows_script
        self._replay(position.all_steps, position.now)
        if not position.follows_script:
            self.story.caption = ""

    def _replay(self, steps: list[Step], until: int) -> None:
        self.has_story = False
        self.steps: list[tuple[int, Step]] = []
        """The steps taken so far, as pairs of (start time in ns, step)."""
        self.unreached = deque(steps)
        self.verdict = None
        self.is_halted = False
        self._open.close()
        stretch = Stretch(self.opening.cluster, max(0, until - _RECORDED_NS))
        self.run.discard()
        self.run = Run(self.run.seed, self._options, plan=replace(self._plan, records_code=stretch))
        self.story = self._open.enter_context(self.opening.begin(self.run))
        self.story.check = BusyWatch(self.story.cluster, self._busy_limit_ns).check
        self.reader, self._visible_events = Reader(), 0
        self.states = LiveStates(self.run.code_recorder, self.reader)
        journal = self.story.cluster.journal
        for event in journal:
            self._read(event)
        journal.subscribe(self._read, journal.kinds, first=True)
        while self.unreached and not self.has_stopped:
            self._take(self.unreached[0])
            self.unreached.popleft()  # only now, because the step may raise
        self.has_story = True

    def _read(self, event: Any) -> None:
        if self.reader.unpruned >= 2 * SHOWN_EVENTS:
            self.states.prune(event.at)
            self.reader.prune(SHOWN_EVENTS, event.at)
        self.reader.take(event)
        if type(event) not in (Annotated, Printed, Saved, Saving):
            self._visible_events += 1


def _wait(ns: int) -> Step:
    return step("wait", round(ns / 1e9, 4))
