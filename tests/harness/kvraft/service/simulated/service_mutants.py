"""The mutants in mutants.toml. As a program it prints the first seed that catches each, or each that is named."""

from __future__ import annotations

import sys
import tempfile
import tomllib
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from labrpc.base.verdict import Verdict
from tester.clusters.run import Run
from tests.harness.conftest import ROOT
from tests.harness.kvraft.service.simulated.life_storm import life_storm
from tests.harness.kvraft.service.simulated.service_storm import service_storm

SEEDS = range(1, 101)
STORMS = {"service": service_storm, "life": life_storm}


class Mutant(NamedTuple):
    file: str
    before: str
    after: str
    seed: int
    storm: str = "service"

    def source(self) -> str:
        """The text of the changed file."""
        text = (ROOT / self.file).read_text(encoding="utf-8")
        assert text.count(self.before) == 1, f"{self.before!r} is not in {self.file} exactly once"
        return text.replace(self.before, self.after)

    def first_failure(self, seeds: Iterable[int]) -> tuple[int, Verdict] | None:
        """The first of `seeds` whose storm fails with this mutant, and its verdict."""
        with tempfile.TemporaryDirectory() as folder:
            changed = Path(folder, self.file)
            changed.parent.mkdir(parents=True)
            changed.write_text(self.source(), encoding="utf-8")
            for seed in seeds:
                run = Run(seed)
                try:
                    STORMS[self.storm](run, {self.file: changed})
                except AssertionError as error:
                    return seed, Verdict.of(error)
                finally:
                    run.discard()
        return None


MUTANTS = {
    name: Mutant(**fields)
    for name, fields in tomllib.loads(Path(__file__).with_name("mutants.toml").read_text(encoding="utf-8")).items()
}

if __name__ == "__main__":
    for name in sys.argv[1:] or MUTANTS:
        found = MUTANTS[name].first_failure(SEEDS)
        print(f"{name}: seed {found[0]}, {found[1].rule}: {found[1].text}" if found else f"{name} survives", flush=True)
