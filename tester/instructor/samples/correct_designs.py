"""Loads correct solutions that are designed unlike the reference. They show that the judge has no false positives.

    tests/correct/batching/ --plant--> DIR/raft/ (the design's), DIR/kvraft/ (the reference's)   --solution DIR

Each design is described by a `variant.toml`. That file also lists the graded tests that the design may fail, because
those tests demand more than correctness. A design either has its own package, such as raft/, or is a set of changes to
another design. A design may share files with other solutions, so it must be planted before it runs.
"""

from __future__ import annotations

from pathlib import Path

from msgspec import field

from labrpc.errors import UsageError
from tester.base.stored_files import load
from tester.instructor.samples.planted_changes import CORRECT, ChangedSolution, Planted, Replacement
from tester.parts import ELECTIVE, PARTS, packages_of

REFERENCE = "reference"


class Variant(Planted, frozen=True):
    """One correct solution: the reference, or a design in tests/correct.

    Attributes:
        title: a short description of what is special about the design.
        lacks: the graded tests that the design may fail, since they demand more than correctness.
        of: the name of the design that this one is derived from, or "" if this one has its own packages.
        changes: the text replacements that turn the design `of` into this one.
        shared: the files that planting copies into the design, each with the path of its source in the checkout.
    """

    folder: Path
    title: str
    lacks: tuple[str, ...]
    of: str = ""
    changes: tuple[Replacement, ...] = ()
    shared: dict[str, str] = field(default_factory=dict)

    @property
    def parts(self) -> list[str]:
        """The parts to test this variant on. A part is left out if the variant uses the reference's code for it."""
        base = self.folder.parent / self.of if self.of else self.folder
        return [
            part
            for part in PARTS
            if any((base / name).is_dir() for name in ([ELECTIVE[part]] if part in ELECTIVE else packages_of(part)))
        ]

    def solution(self, root: Path) -> ChangedSolution:
        design = "" if self.name == REFERENCE else self.of or str(self.folder.absolute())
        return ChangedSolution(f"design {self.name}", root, design, self.changes)


def load_all(root: Path) -> list[Variant]:
    """Returns the reference, followed by all variants in the checkout `root`, sorted by name.

    Raises:
        UsageError: tests/correct has no variants, or a `variant.toml` is invalid.
    """
    variants = [Variant(REFERENCE, root, "The project's reference solution.", ())]
    for path in sorted((root / CORRECT).glob("*/variant.toml")):
        variants.append(load(path, Variant, name=path.parent.name, folder=path.parent))
    if len(variants) == 1:
        raise UsageError(
            f"there are no variants (other correct solutions) in {root / CORRECT}; this command needs a checkout of "
            "the project"
        )
    return variants
