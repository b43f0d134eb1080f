"""Finds the code behind the requests about a failure's subject: who sent each one, and what its server did with it."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import cached_property
from itertools import islice, product

from labrpc.analysis.recording.recording import Change, Recording
from tester.report.causes.client_code import ClientCode
from tester.report.causes.dependencies import Dependencies
from tester.report.causes.excerpts import is_informative
from tester.report.causes.shown_calls import Lead
from tester.report.causes.steps import Frame, Step
from tester.report.subjects.subject import Subject
from tester.report.subjects.traffic import Exchange
from tester.trace.run_elements import Call, Message

_MOST_STEPS = 400
_MOST_CANDIDATES = 8


class SubjectCode:
    def __init__(self, subject: Subject, recording: Recording, graph: Dependencies) -> None:
        self.subject, self._origins, self._graph = subject, recording.origins, graph
        requests = (self._origins.get(exchange.request.order) for exchange in subject.case.exchanges)
        self._clients = ClientCode(filter(None, requests), subject.trusted_code)
        self.events: dict[Step, int] = {}
        """For the first step of each lead, the event of the request or reply that the lead is about."""

    def is_trusted(self, step: Step) -> bool:
        return step.code.file.startswith(self.subject.trusted_code)

    def without_trusted(self, lead: Lead) -> list[Lead]:
        steps = [step for step in lead.steps if not self.is_trusted(step)]
        return [lead._replace(steps=steps)] if steps else []

    @cached_property
    def last_change(self) -> Exchange | None:
        """The likeliest of the subject's changes, except those that the recording shows to have had no effect."""
        candidates = self.subject.changes[:_MOST_CANDIDATES]
        effective = (each for each in candidates if self._changes_by(each) or not self._execution(each))
        return next(effective, next(iter(candidates), None))

    @cached_property
    def related(self) -> list[Exchange]:
        return self.subject.related_to(self.last_change) if self.last_change else []

    @cached_property
    def witness(self) -> Exchange | None:
        """The subject's witness, or its last recorded equal if the recording ends before a long wait does."""
        witness = self.subject.witness
        if witness is None or witness.order in self._origins:
            return witness
        equals = (
            each for each in self.subject.case.exchanges if (each.purpose, each.err) == (witness.purpose, witness.err)
        )
        return next(reversed([each for each in equals if each.order in self._origins]), None)

    def effects(self) -> dict[int, Change]:
        """Maps the replies in the story to the last change that their requests made. A move's row says enough."""
        exchanges = [each for each in self.subject.told if self.subject.may_change(each) and not each.move]
        exchanges += filter(None, [self.last_change, *self.related])
        return {each.order: change for each in exchanges for change in self._changes_by(each)[-1:]}

    # -------------------------------------------------------------- the sender

    def at_sender(self, exchange: Exchange | None) -> list[Lead]:
        """Returns the step that made the request, with what its client decided before and after."""
        step = self._maker(exchange.request) if exchange else None
        if exchange is None or step is None:
            return []
        self.events[step] = exchange.request.order
        return [Lead(self._clients.outline(step), is_whole=True)]

    def at_result(self, call: Call) -> list[Lead]:
        """Returns the steps with which a client has reached the result of `call`."""
        origin = self._origins.get(call.end_order)
        step = self._graph.step_of(origin) if origin else None
        if step is None:
            return []
        # Whether a put may have taken effect is decided where it is retried, so the usual search must go in there.
        return [Lead(self._clients.outline(step.callers()[-1]), is_whole=call.name != "put")]

    def at_wait(self) -> list[Lead]:
        """Returns a whole turn of the loop in which the verdict's client waits."""
        verdict = self.subject.case.verdict
        incarnations = [steps for steps in self._graph.incarnations if steps.trail.host in verdict.hosts[:1]]
        for steps, code in product(incarnations[-1:], self._graph.source.at.get(verdict.place, ())):
            last = steps.last_run(code, len(steps.trail))
            previous = steps.last_run(code, last)  # the last turn is unfinished
            if last >= 0 and (wait := steps.before(last + 1)):
                earlier = steps.before(previous + 1) if previous >= 0 else None
                if earlier is not None and earlier.callers()[-1].frame is wait.callers()[-1].frame:
                    wait = earlier
                loops = [
                    each for each in wait.callers() if any(isinstance(loop.node, ast.While) for loop in each.turns)
                ][:1]
                outlines = (self._clients.outline(step) for step in (wait, *loops))
                return [Lead([step for outline in outlines for step in outline], is_whole=True)]
        return []

    def _maker(self, message: Message) -> Step | None:
        """Returns the innermost step outside the trusted code that has made `message`."""
        origin = self._origins.get(message.order)
        step = self._graph.step_of(origin) if origin else None
        return next((caller for caller in step.callers() if not self.is_trusted(caller)), None) if step else None

    # -------------------------------------------------------------- the receiver

    def at_receiver(self, exchange: Exchange | None) -> list[Lead]:
        """Returns the conditions and the writes with which the server executed the request."""
        steps = self._execution(exchange) if exchange else []
        if exchange is None or exchange.reply is None or not steps:
            return []
        writes = [step for step in steps if step.changes]
        maker = self._maker(exchange.reply)
        anchor = writes[-1] if writes else maker if maker in steps else steps[-1]
        assert anchor is not None
        self.events[anchor] = exchange.order
        # Of a loop, the turn that led to the anchor says more than the last one.
        leading = {step.code for step in steps if step.position <= anchor.position}
        steps = [step for step in steps if step.position <= anchor.position or step.code not in leading]
        deciding_steps = (step for step in steps if not step.only_tests_a_type)
        telling = {step.code: step for step in deciding_steps if is_informative(step) or _makes_a_value(step)}
        return [Lead([anchor, *telling.values()], is_whole=True)]

    def _changes_by(self, exchange: Exchange) -> list[Change]:
        return [change for step in self._execution(exchange) for change in step.changes]

    def _execution(self, exchange: Exchange) -> list[Step]:
        """Returns the steps of the `do_op` that executed the request, or else those of its handler."""
        maker = self._maker(exchange.reply) if exchange.reply else None
        if maker is None:
            return []
        frame = _operation_around(maker) or self._only_operation_during(maker) or maker.callers()[-1].frame
        if _operation_around(frame.steps[0]) is None and frame.received is None:  # a thread that serves all requests
            frame = maker.frame
        return list(islice(self._steps_within(frame), _MOST_STEPS)) if frame.has_returned else []

    def _only_operation_during(self, maker: Step) -> Frame | None:
        """If the handler has made the reply itself, returns the `do_op` that ran meanwhile, unless several did."""
        steps, start = maker.of, maker.callers()[-1].frame.steps[0].position
        frames = set()
        for code in (code for code in steps.statements if code.function.endswith(".do_op")):
            position = steps.last_run(code, maker.position)
            while position > start and (step := steps.before(position + 1)):
                frames.add(_operation_around(step))
                position = steps.last_run(code, position)
        return frames.pop() if len(frames) == 1 else None

    def _steps_within(self, frame: Frame) -> Iterator[Step]:
        for step in frame.steps:
            if not (self.is_trusted(step) or step.code.file.endswith("/rsm.py")):
                yield step
                for callee in step.callees:
                    yield from self._steps_within(callee)


def _operation_around(step: Step) -> Frame | None:
    """Returns the outermost call of a `do_op` around `step`."""
    return next((each.frame for each in reversed(step.callers()) if each.code.function.endswith(".do_op")), None)


def _makes_a_value(step: Step) -> bool:
    """Whether the statement copies or looks up a part of the state, as the one that fills a freeze's reply does."""
    return (
        isinstance(step.code.node, ast.Assign | ast.Return)
        and any(name.islower() and name not in ("shard_of", "get") for name in step.code.calls)
        and not step.callees
    )
