"""Reads the servers' states for each view of a story, at a cost that does not grow with the story's length.

The samples from the middle of the story are dropped. Those from its opening stay, with their messages, because the
reader needs an election to find out which field holds the role.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import replace

from labrpc.analysis.recording.host import Recorder
from tester.report.state.reader import read_states
from tester.report.state.server_states import add_recording
from tester.trace.journal_reader import Reader
from tester.trace.run_elements import RunTrace

_KEPT_ANCHORS = 20
"""Each incarnation keeps this many of its first anchors, and as many of its last."""


class LiveStates:
    def __init__(self, recorder: Recorder | None, reader: Reader) -> None:
        self._recorder = recorder
        self._reader = reader
        self._opening = RunTrace()
        self._pruned_at = 0

    def trace(self, now: int) -> RunTrace:
        """Returns the reader's trace up to `now` ns, with the states."""
        trace = self._reader.so_far(now)
        # After an error of the recorder, the samples are out of date.
        if self._recorder is not None and self._recorder.own_error is None:
            read_states(self._recorder, replace(trace, messages=self._opening.messages | trace.messages))
            add_recording(trace, self._recorder.recording)
        return trace

    def prune(self, now: int) -> None:
        """Drops the samples between the first call and the previous one. Call it just before the reader is pruned."""
        if self._recorder is None:
            return
        if not self._opening.events:
            self._opening = self._reader.so_far(now)
        for sampler in self._recorder.observations.samplers:
            times = [sample.at for sample in sampler.samples]
            # The last old sample still holds. If the server is down, the one before it has the server's last log.
            first_kept = max(bisect_right(times, self._pruned_at) - 2, 0)
            del sampler.samples[bisect_right(times, self._opening.end) : first_kept]
            del sampler.anchors[_KEPT_ANCHORS:-_KEPT_ANCHORS]
        self._pruned_at = now
