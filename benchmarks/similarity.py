"""How much code do unrelated solutions share? `python -m benchmarks.similarity` prints the closest pairs.

It compares the reference and the designs in tests/correct with each other, as `tester similar` compares submissions.
"""

from __future__ import annotations

from pathlib import Path

from tester.instructor.samples.planted_changes import CORRECT, ChangedSolution
from tester.instructor.similar.pairs import Comparison, Work, pairs_in
from tester.instructor.similar.similar_code import skeleton_and_reference

ROOT = Path(__file__).parent.parent

DERIVED = (
    "lease",
    "poll-and-broadcast",
    "read-index",
    "shards-under-one-key",
    "snapshots-in-pieces",
    "store-on-asyncio",
)
"""The designs that share most of their code with the reference or with another design."""

HANDED_IN = {
    "1A": ("mapreduce/",),
    "2D": ("raft/",),
    "3A": ("kvraft/server.py", "kvraft/clerk.py", "kvraft/lock.py"),
    "4B": ("kvraft/",),
    "5C": ("shardkv/",),
    "6B": ("txnkv/",),
}
"""The folder or the files that a student has written by the end of a part."""


def work_of(design: str, paths: tuple[str, ...]) -> Work:
    sources = ChangedSolution(design, ROOT, design).sources()
    files = {file: text.encode() for file, text in sources.items() if file.startswith(paths)}
    return Work(design, design, ("name", design), files)


def comparison_of(part: str) -> Comparison:
    paths = HANDED_IN[part]
    package = paths[0].partition("/")[0]
    designs = sorted(folder.parent.name for folder in (ROOT / CORRECT).glob(f"*/{package}"))
    works = tuple(work_of(design, paths) for design in designs if design not in DERIVED)
    return Comparison((part,), package, works, *skeleton_and_reference(package))


def main() -> None:
    for part in HANDED_IN:
        comparison = comparison_of(part)
        print(f"{part}: {len(comparison.works) + 1} solutions, including the reference")
        pairs, _ = pairs_in(comparison, least=1)
        if not pairs:
            print("  no pair shares enough code to be compared")
        for pair in pairs[:3]:
            print(f"  {pair.percent:3}%  {pair.title}")


if __name__ == "__main__":
    main()
