"""The beginning and the end of the hosts' output are kept, and nothing else."""

from labrpc.simulation.host_output import HostOutput
from labrpc.wire.frames import FileChange
from labrpc.wire.journal import Delivered, Journal, Printed


def test_each_hosts_last_lines_are_put_back_between_the_other_events():
    output = HostOutput(journal := Journal(), 200, keeps_the_end=True)
    for number in range(10):
        for host in "01" if number < 3 else "0":
            output.add(Printed(number, host, "", f"{number:99}"), 1)
        journal.append(Delivered(number, number))
    merged = list(output.with_last_output())
    lines = {host: [e.text.strip() for e in merged if type(e) is Printed and e.host == host] for host in "01"}
    assert lines == {"0": ["0", "1", "(6 earlier lines are left out)", "8", "9"], "1": ["0", "1", "2"]}
    assert [event.at for event in merged] == sorted(event.at for event in merged)
    assert [merged[output.renumbered(number + 1) - 1] for number in range(len(journal))] == list(journal)
    assert output.with_last_output().digest() == journal.digest()


def test_a_long_file_loses_its_middle():
    output, key, whole = HostOutput(Journal(), 100, keeps_the_end=True), ("0", 1, "log"), b""
    for number in range(1000):
        output.change_file(key, FileChange(0, "log", len(whole), line := b"%d\n" % number))
        whole += line
        assert len(output.files[key]) <= 300
    head, tail = output.files[key].split(b"\n(some output is left out here)\n")
    assert (head, len(tail) >= 100, whole.endswith(tail)) == (whole[:100], True, True)
