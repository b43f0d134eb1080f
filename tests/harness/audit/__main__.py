"""`make audit`: compares the failure reports of the mutants with their runs.

The audit examines each mutant for which benchmarks/mutant_list.md lists a failing run. It fails if a check fails, or if
a listed run gives no report. In the second case, update the list with `make mutants`.

It checks only what checks.py lists, and compares with recorded variables only if it knows their names in that solution.
If a run is so long that its report leaves out events, the inferred values and the verdict are not checked.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections import Counter
from collections.abc import Callable, Mapping
from concurrent.futures import ProcessPoolExecutor

from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import CATCHES, sample
from tests.harness.audit.whole_report import audit_mutant

_MOST_SHOWN = 5


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="Examine only these mutants.")
    parser.add_argument("--sample", type=int, default=len(CATCHES), help="Examine only this many mutants.")
    parser.add_argument("-n", "--workers", type=int, default=os.cpu_count(), help="Use this many processes.")
    options = parser.parse_args()
    with ProcessPoolExecutor(options.workers) as pool:
        names = options.names or sample(options.sample)
        try:
            return show({name: pool.submit(audit_mutant, name).result for name in names})
        finally:
            pool.shutdown(cancel_futures=True)


def show(audits: Mapping[str, Callable[[], Audit]]) -> int:
    """Prints the audit of each mutant. Returns 0 only if every mutant was examined and no check has failed."""
    looks, problems, examined = Counter[Check](), 0, 0
    for name, result in audits.items():
        try:
            audit = result()
        except Exception as error:  # the other mutants can still be examined
            print(f"{name} was not examined: {type(error).__name__}: {error}", flush=True)
            continue
        looks, problems, examined = looks + audit.looks, problems + len(audit.problems), examined + 1
        for check, subject in audit.problems[:_MOST_SHOWN]:
            print(f"{name} fails the check {check.name}: {subject}", flush=True)
    print("how often each check has run:", *(f"{looks[check]:9}  {check.value}" for check in Check), sep="\n")
    print(f"examined {examined} of {len(audits)} mutants, and found {problems} false statements")
    return int(bool(problems) or examined < len(audits))


if __name__ == "__main__":
    sys.exit(main())
