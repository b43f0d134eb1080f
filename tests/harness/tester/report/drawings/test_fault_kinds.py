"""The table of faults: what ends each kind, and how kinds that it lacks are drawn."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from labrpc.base.decision_ledger import Ledger
from labrpc.base.random_streams import Events, Streams
from labrpc.simulation.network import Network
from labrpc.wire.journal import Booted, Faulted
from tester.report.drawings.decisions_in_words import describe
from tester.report.drawings.page_data import data_of
from tester.report.drawings.perfetto import trace_events
from tester.report.story.listing import listing_of
from tester.trace.faults import FAULTS, fault_of
from tester.trace.journal_reader import read
from tester.trace.run_elements import RunTrace
from tests.harness.tester.report.story.made_up_runs import told

ROOT = Path(__file__).parents[5]

Act = Callable[[Network], object]


def setting(name: str, value: bool) -> Act:
    return lambda network: setattr(network, name, value)


def lasting(text: str) -> list[str]:
    return [text, f"ended: {text}"]


ACTS: dict[str, tuple[Act, Act | None, list[str]]] = {  # kind -> begins it, ends it, its rows
    "disconnect": (lambda n: n.disconnect(0), lambda n: n.connect(0), ["0 disconnected", "0 connected"]),
    "cut": (lambda n: n.cut(0, 1), lambda n: n.mend(0, 1), lasting("no message gets from server 0 to server 1")),
    "partition": (lambda n: n.partition([0], [1]), Network.heal, lasting("partition 0 | 1")),
    "unreliable": (
        setting("reliable", False),
        setting("reliable", True),
        lasting("the network is unreliable: it loses and delays messages"),
    ),
    **{
        kind: (setting(name, True), setting(name, False), lasting(fault_of(kind).shown))
        for kind in ("long reordering", "late requests", "long delays")
        for name in [kind.replace(" ", "_")]
    },
    "duplication": (
        lambda n: n.duplicate(5),
        lambda n: n.duplicate(0),
        lasting("the network delivers 5 of 1000 messages twice"),
    ),
    "pause": (lambda n: n.pause(0), lambda n: n.resume(0), ["0 paused", "0 resumed"]),
    "clock": (lambda n: n.set_clock(0, offset=2), None, ["the clock of server 0 is set: offset 2 s, drift 0"]),
    "lag": (
        lambda n: n.lag(0, 2, to=1),
        lambda n: n.lag(0, 0, to=1),
        lasting("the test delays messages from server 0 to server 1 by 2 s"),
    ),
}


def after(*acts: Act | None) -> RunTrace:
    """The reading of a journal in which the n-th event comes at n ns."""
    network, events = Network(Streams(1)), []
    network.listeners.append(lambda kind, detail: events.append(Faulted(len(events) + 1, kind, detail)))
    for act in filter(None, acts):
        act(network)
    return read(events)


def spans(trace: RunTrace) -> list[tuple[str, str, int, int | None]]:
    return [(band.kind, band.detail.text, band.order, band.end_order) for band in trace.bands]


@pytest.mark.parametrize("kind", ACTS)
def test_a_fault_of_the_network_is_declared_and_drawn_from_its_beginning_to_its_end(kind):
    begin, end, rows = ACTS[kind]
    assert kind in [fault.kind for fault in FAULTS]
    assert told(listing_of(after(begin, end))) == rows


@pytest.mark.parametrize("kind", sorted(each.kind for each in FAULTS if not each.note and each.kind != "partition"))
def test_a_fault_across_all_lanes_has_the_same_sentence_in_every_timeline(kind):
    trace = read([Booted(0, "0", 1, 0, 0), Booted(0, "1", 1, 0, 0), Faulted(5_000, kind, "0->1 2 s")])
    sentence = listing_of(trace).events[-1].text
    assert sentence == trace.bands[0].shown
    assert sentence
    assert [band["text"] for band in data_of(trace)["bands"]] == [sentence]
    assert sentence in [each.get("name") for each in trace_events(trace)]


def test_an_end_that_names_hosts_ends_only_their_fault_and_healing_leaves_a_pause():
    trace = after(
        lambda n: (n.disconnect(0), n.disconnect(1), n.cut(0, 1), n.cut(1, 0), n.pause(0)),
        lambda n: (n.connect(1), n.mend(1, 0), n.heal()),
    )
    assert spans(trace) == [
        ("disconnected", "0", 1, 8),
        ("disconnected", "1", 2, 6),
        ("cut", "0->1", 3, 8),
        ("cut", "1->0", 4, 7),
        ("paused", "0", 5, None),
    ]


def test_a_repeated_fault_goes_on_and_a_changed_one_replaces_it():
    trace = after(lambda n: (n.partition([0], [1]), n.partition([0], [1]), n.partition([0, 1], [2])))
    assert spans(trace) == [("partition", "0 | 1", 1, 3), ("partition", "0 1 | 2", 3, None)]


def test_ends_without_a_fault_and_deleted_servers_are_not_drawn():
    assert after(lambda n: (n.connect(0), n.heal(), n.duplicate(0), n.delete_server(0), n.add_server(0))).bands == []


def test_an_unknown_kind_is_drawn_as_it_is():
    trace = read([Booted(0, "0", 1, 0, 0), Faulted(5_000, "flood", "rack 7"), Booted(9_000, "1", 1, 0, 0)])

    assert told(listing_of(trace)) == ["flood rack 7"]
    assert [(band["kind"], band["detail"], band["start"], band["end"]) for band in data_of(trace)["bands"]] == [
        ("flood", "rack 7", 5_000, 5_000)
    ]
    assert [each["ts"] for each in trace_events(trace) if each.get("name") == "flood rack 7"] == [5]


def test_the_story_of_a_shrunk_run_tells_an_unknown_kind_as_it_is():
    ledger = Ledger()
    Events(Streams(1, ledger=ledger)).happens("flood", "rack {7}")
    (sentence,) = describe(ledger, [])
    assert sentence.text.endswith("flood rack {7}")


_PATCHED = "labrpc/simulation/network.py", "tester/clusters/storm/faults.py", "tester/trace/faults.py"

_WITH_THE_EXAMPLE = """
import runpy, sys
from unittest.mock import Mock
sys.modules["tester.trace.faults"] = faults = type(sys)("faults")
vars(faults).update(runpy.run_path("tester/trace/faults.py"))
from labrpc.wire.journal import Faulted
from labrpc.base.random_streams import Streams
from tester.report.story.listing import listing_of
from tester.trace.journal_reader import read

network, events = runpy.run_path("labrpc/simulation/network.py")["Network"](Streams(1)), []
network.listeners.append(lambda kind, detail: events.append(Faulted(1, kind, detail)))
storm = runpy.run_path("tester/clusters/storm/faults.py")
cluster = Mock(network=network)
lasting = storm["Lasting"](cluster)
blow = storm["Blow"](cluster, lasting, Mock(choice=max), hosts=["2"], others=["0", "1"], seconds=1)
_, begin = storm["FAULTS"]["size limit"](blow)

def print_fates():
    print([network.send("2", "0", size).reason for size in (1000, 1001)])

begin()
print_fates()
lasting.end_all()
print_fates()
start = faults.fault_of("size limit").describe_start(events[0].detail)
print(*(event.text for event in listing_of(read(events)).events), start, sep="\\n")
"""


@pytest.mark.slow
def test_the_fault_of_the_worked_example_reaches_the_timeline_and_the_story(tmp_path):
    for name in _PATCHED:
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_bytes((ROOT / name).read_bytes())
    subprocess.run(["git", "apply", ROOT / "docs/examples/size_limit.diff"], cwd=tmp_path, check=True)

    command, env = [sys.executable, "-P", "-c", _WITH_THE_EXAMPLE], os.environ | {"PYTHONPATH": str(ROOT)}
    printed = subprocess.check_output(command, cwd=tmp_path, env=env, text=True)

    assert printed.splitlines() == [
        "['', 'too large']",
        "['', '']",
        "the network drops messages from server 2 that exceed 1000 bytes",
        "ended: the network drops messages from server 2 that exceed 1000 bytes",
        "the test starts to drop messages from server 2 that exceed 1000 bytes",
    ]
