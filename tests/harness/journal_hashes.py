"""Compares the journal hash of each graded test under seed 1 with a golden file, so that no run changes unseen.

A changed run can change a student's points under a course's seeds, and can keep a stored shrunk run from replaying.
`make test` compares the runs that it has made, and `make test-slow` compares all runs.
`make journal-hashes` rewrites the file, and names the changed tests.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from tests.harness.pythons import differences, hashes_in

GOLDEN = Path(__file__).parent / "golden" / "journal_hashes.txt"


def main(arguments: list[str], golden: Path = GOLDEN) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, help="the JUnit file of a run of all graded tests with seed 1")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--rewrite", action="store_true")
    mode.add_argument("--partial", action="store_true", help="accept that some graded tests have not run")
    options = parser.parse_args(arguments)
    found = {run.removeprefix("tests.labs."): digest for run, digest in hashes_in(options.results).items()}
    expected = dict(line.split("\t") for line in golden.read_text(encoding="utf-8").splitlines())
    if options.partial:
        expected = {run: digest for run, digest in expected.items() if run in found}
    changed = differences(expected, found)
    print(f"{len(changed)} of {len(expected | found)} graded runs differ from {golden.name}", *changed, sep="\n  ")
    if options.rewrite:
        golden.write_text("".join(f"{run}\t{found[run]}\n" for run in sorted(found)), encoding="utf-8")
    elif changed:
        print("if that is meant, run `make journal-hashes`, and name these tests in the commit's message")
    return int(bool(changed) and not options.rewrite)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
