"""`make audit`: checks what the reports of all mutants say against their runs."""

from __future__ import annotations

import argparse
import os
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor

from tests.harness.audit.failures import CATCHES, sample
from tests.harness.audit.whole_report import audit_mutant

_MOST_SHOWN = 5


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="only these mutants")
    parser.add_argument("--sample", type=int, default=len(CATCHES), help="only so many, by a seeded draw")
    parser.add_argument("-n", "--workers", type=int, default=os.cpu_count())
    options = parser.parse_args()
    names, looks, problems = options.names or sample(options.sample), Counter[str](), 0
    with ProcessPoolExecutor(options.workers) as pool:
        for name, found in zip(names, pool.map(audit_mutant, names), strict=True):
            looks.update(found.looks)
            if not found.looks["failures"]:
                print(f"{name}: not examined, since it passes under its listed seed; run `make mutants`", flush=True)
            problems += len(found.problems)
            for problem in found.problems[:_MOST_SHOWN]:
                print(f"{name}: {problem}", flush=True)
    print(*(f"{count:9}  {what}" for what, count in sorted(looks.items())), sep="\n")
    print(f"{problems} problems in the {looks['failures']} failures of {len(names)} mutants")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
