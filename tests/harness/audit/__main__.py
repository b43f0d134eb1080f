"""`make audit`: compares the failure reports of the mutants with their runs.

The audit examines each mutant for which benchmarks/mutant_list.md lists a failing run. It fails if a check fails, or if
a listed run gives no report. In the second case, update the list with `make mutants`.

It checks what checks.py lists, in the report with a recording and in the report without one. If a run is so long that
its report leaves out events, the verdict, the listings and the picture of the sent entries are not checked. A verdict
or clue counts as skipped if no check understands any of its words; statements.py has the words that are known.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Mapping
from concurrent.futures import ProcessPoolExecutor

from tester.base.text import shortened
from tester.report.omissions import STRICT
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import CATCHES, sample
from tests.harness.audit.whole_report import audit_mutant

_LONGEST_SUBJECT = 600


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="Examine only these mutants.")
    parser.add_argument("--sample", type=int, default=len(CATCHES), help="Examine only this many mutants.")
    parser.add_argument("--piece", type=_piece, default="1/1", help="Examine only one piece of them, such as 2/8.")
    parser.add_argument("-n", "--workers", type=int, default=os.cpu_count(), help="Use this many processes.")
    options = parser.parse_args()
    os.environ[STRICT] = "1"  # otherwise an error would only remove a part of the report
    with ProcessPoolExecutor(options.workers) as pool:
        names = (options.names or sample(options.sample))[options.piece]
        try:
            return show({name: pool.submit(audit_mutant, name).result for name in names})
        finally:
            pool.shutdown(cancel_futures=True)


def _piece(text: str) -> slice:
    number, _, count = text.partition("/")
    if not (number.isdecimal() and count.isdecimal() and 1 <= int(number) <= int(count)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a piece; write 2/8 for the second of eight pieces")
    return slice(int(number) - 1, None, int(count))


def show(audits: Mapping[str, Callable[[], Audit]]) -> int:
    """Prints the audit of each mutant. Returns 0 only if every mutant was examined and no check has failed."""
    total = Audit()
    examined = 0
    is_checked: list[bool] = []
    for name, result in audits.items():
        try:
            audit = result()
        except Exception as error:  # the other mutants can still be examined
            print(f"{name} was not examined: {type(error).__name__}: {error}", flush=True)
            continue
        examined += 1
        total.looks += audit.looks
        total.shown += audit.shown
        total.problems += audit.problems
        is_checked += audit.is_checked_by_sentence.values()
        for check, subject in dict(reversed(audit.problems)).items():  # the first problem of each check
            print(f"{name} fails the check {check.name}: {shortened(subject, _LONGEST_SUBJECT)}", flush=True)
    print("how often each check has run:", *(f"{total.looks[check]:9}  {check.value}" for check in Check), sep="\n")
    shown = total.shown
    print(f"{shown['real logs']} reports have a picture of the real logs, and {shown['sent entries']} of sent entries")
    if shown["lanes"]:
        print(f"{shown['lanes with roles'] / shown['lanes']:.1%} of {shown['lanes']} lanes of Raft servers show roles")
    checked, skipped = is_checked.count(True), is_checked.count(False)
    print(f"checked {checked} verdicts and clues at least in part, and skipped {skipped} whose words are unknown")
    print(f"examined {examined} of {len(audits)} mutants, and found {len(total.problems)} false statements")
    return int(bool(total.problems) or examined < len(audits))


if __name__ == "__main__":
    sys.exit(main())
