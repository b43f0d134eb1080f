"""Probes tell which branches of the code under test have run, and change no run."""

from __future__ import annotations

import pytest

from labrpc.base.project import Project
from labrpc.errors import UsageError
from labrpc.wire import frames
from labrpc.wire.codec import encode
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test

SOURCE = '''\
class Server:
    def sign(self, x):
        """Its docstring."""
        if x < 0:
            x = -1
            return x
        return self.sign.__doc__

    def clip(self, x):
        if x > 9:
            x = 9
        return x

    def find(self, values):
        for value in values:
            try:
                1 / value
            except ZeroDivisionError:
                break
        else:
            return False
        return True

    def kind(self, x):
        def inner():
            return [
                "zero",
            ]

        match x:
            case 0:
                return inner()
        return "other"

    def stub(self): ...
'''


@pytest.fixture
def probed(tmp_path):
    """The coverage of `SOURCE`, and a function that calls a method of it and returns the probes that were hit."""
    (tmp_path / "probed.py").write_text(SOURCE)
    run = Run(1, Options(project=Project((("probed", str(tmp_path / "probed.py")),)), covers=True))
    server, coverage = ClassCluster(run, "probed:Server", 1).server(0), run.options.coverage()

    def hit_by(method, argument):
        assert server.call(method, argument) is not None
        return coverage.take()

    yield coverage, hit_by
    run.close()


@pytest.mark.parametrize(
    ("method", "argument", "never_ran"),
    [
        ("sign", 1, [(5, 6, "Server.sign")]),
        ("sign", -1, [(7, 7, "Server.sign")]),
        ("find", [], [(16, 19, "Server.find"), (22, 22, "Server.find")]),
        ("find", [1], [(19, 19, "Server.find"), (22, 22, "Server.find")]),
        ("find", [0], [(21, 21, "Server.find")]),
        ("kind", 0, [(33, 33, "Server.kind")]),
        ("kind", 1, [(26, 28, "Server.kind.inner"), (32, 32, "Server.kind")]),
    ],
)
def test_lines_that_never_ran(probed, method, argument, never_ran):
    coverage, hit_by = probed
    lines = coverage.never_ran(hit_by(method, argument))
    assert [each[1:] for each in lines if method in each.function] == never_ran
    assert ("probed.py", 10, 12, "Server.clip") in lines
    assert not any("stub" in each.function for each in lines)


def test_a_missing_else_is_a_branch(probed):
    coverage, hit_by = probed
    taken, skipped = hit_by("clip", 10), hit_by("clip", 1)
    assert len(taken - skipped) == len(skipped - taken) == 1
    assert coverage.take() == frozenset()
    assert coverage.probes_in(*coverage.files) == range(len(coverage))


@pytest.mark.slow
def test_probes_change_no_run_and_leave_out_the_judges_servers():
    options, hashes = Options(covers=True), []
    for each in (Options(), options):
        with attempt(graded_test("test_persist_basic"), Run(1, each)) as made:
            hashes.append(made.run.journal_hash)
    assert hashes[0] == hashes[1]
    assert options.coverage().take()

    run = Run(1, options)
    coordinator, machines = run.world()
    for incarnation, counts in ((0, False), (1, True)):
        host = machines.create(coordinator.settings("0", incarnation))
        host.step(
            0, 10**6, [frames.Boot("tester.programs.raft_server", ["0"], encode({"me": 0, "servers": 1}), b"", b"")]
        )
        host.end()
        assert bool(options.coverage().take()) == counts
    coordinator.close()


@pytest.mark.slow
def test_misuse():
    with pytest.raises(UsageError, match="--servers threads only"):
        Options(covers=True, servers="processes")
    with pytest.raises(UsageError, match="covers=True"):
        Options().coverage()
