"""Correct solutions with other designs than the reference, to show that the judge has no false positives.

    tests/correct/batching/ --plant--> DIR/raft/ (the design's), DIR/kvraft/ (the reference's)   --solution DIR

Each design has a `variant.toml`, which describes it and lists the graded tests that it may fail because they demand
more than correctness. A design either has its own package, such as raft/, or changes another design (the key `of`).
Its `raft/messages.py` may be a link to the reference's. Planting copies that file, so the solution is self-contained.
"""

from __future__ import annotations

from pathlib import Path

from labrpc.errors import UsageError
from tester.base.stored_files import load
from tester.instructor.planted_changes import CORRECT, ChangedSolution, Planted, Replacement
from tester.parts import ELECTIVE, PARTS, packages_of

__all__ = ["REFERENCE", "Variant", "load_all"]

REFERENCE = "reference"


class Variant(Planted, frozen=True):
    """One correct solution.

    Attributes:
        title: how its design differs from the reference.
        lacks: graded tests that it may fail, since they demand something that a correct solution need not have.
        of: the design that it changes; "" if it has packages of its own.
        changes: how it differs from that design.
    """

    folder: Path
    title: str
    lacks: tuple[str, ...]
    of: str = ""
    changes: tuple[Replacement, ...] = ()

    @property
    def parts(self) -> list[str]:
        """The parts whose tests run on this variant. A part is left out if all its packages are the reference's."""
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
        UsageError: there are none, or a `variant.toml` is invalid.
    """
    variants = [Variant(REFERENCE, root, "the solution that the project is built on", ())]
    for path in sorted((root / CORRECT).glob("*/variant.toml")):
        variants.append(load(path, Variant, name=path.parent.name, folder=path.parent))
    if len(variants) == 1:
        raise UsageError(f"there are no variants in {root / CORRECT}; this command needs a checkout of the project")
    return variants
