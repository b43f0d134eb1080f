"""Turns the samples of a recorded run into the states of its servers."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.raft_samples import RaftSampler
from labrpc.analysis.recording.recording import ServerState, Variable
from tester.report.state.fields import ScalarFields, has_usual_name
from tester.report.state.logs import LogFields
from tester.report.state.write_times import WriteTimes
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import RunTrace


def read_states(recorder: Recorder, trace: RunTrace) -> None:
    """Fills in `states`, `restarted_copies` and `attributes` of the recorder's recording, up to the end of `trace`."""
    samplers = recorder.observations.samplers
    scalars = ScalarFields(samplers, RaftRun(trace))
    logs = LogFields([anchor for sampler in samplers for anchor in sampler.anchors])
    recording = recorder.recording
    recording.attributes = _attributes(scalars, logs)

    if any(sampler.has_given_up for sampler in samplers):
        # Beside lanes that show their roles, a leader that is no longer observed would seem to have stepped down.
        states = (ServerState(0, 0, sampler.host) for sampler in samplers)
    else:
        write_times = WriteTimes(recording)
        states = (state for sampler in samplers for state in write_times.dated(_states_of(sampler, scalars, logs)))
    copies = recorder.observations.restarted_copies.values()
    recording.states = sorted((state for state in states if state.at <= trace.end), key=lambda state: state.at)
    recording.restarted_copies = [state for sampler in copies for state in _states_of(sampler, scalars, logs)]


def _states_of(sampler: RaftSampler, scalars: ScalarFields, logs: LogFields) -> Iterator[ServerState]:
    """Yields a state for each sample in which one of Raft's variables has changed."""
    last_values = None
    for sample, log in zip(sampler.samples, logs.logs(sampler.samples), strict=True):
        fields = sample.fields
        term, commit = scalars.number(Variable.TERM, fields), scalars.number(Variable.COMMIT, fields)
        values = scalars.role(fields), term, commit, log, scalars.vote(fields)
        if values != last_values:
            last_values = values
            yield ServerState(sample.at, sample.order, sampler.host, *values)


def _attributes(scalars: ScalarFields, logs: LogFields) -> dict[Variable, list[str]]:
    """Lists the attributes of each variable. They only choose lines of code, so an unconfirmed name is enough."""
    confirmed_paths = {**scalars.paths, Variable.LOG: [logs.path], Variable.SNAPSHOT: logs.offset_paths}
    attributes_by_variable = {}
    for variable in Variable:
        named_paths = (path for path in scalars.all_paths if has_usual_name(path, variable))
        paths = filter(None, (*confirmed_paths[variable], *named_paths))
        attributes_by_variable[variable] = sorted({path.rpartition(".")[2] for path in paths})
    return attributes_by_variable
