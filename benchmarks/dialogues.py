"""What do dialogues find, and whom do they accuse? `python -m benchmarks.dialogues mutants|correct|NAME|FOLDER …`.

`mutants` are all of 2A to 2D, each in the dialogues of its own part. `correct` are the Rafts in tests/correct. The time
of a finding includes compiling the solution and learning its habits. Its messages are those that the server is sent.
A broken advisory rule counts as a finding if all dialogues have been played without a harmful one.

With `--suspects`, it also counts the findings whose marked lines include a line that the mutant changed, or a line of a
function from which the mutant removed one.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Annotated

import typer

from tester.clusters.run import Options
from tester.commands.dialogues.command import RAFT_PARTS, RUNS
from tester.commands.dialogues.search import Finding, Search
from tester.instructor.samples import correct_designs, mutants
from tester.instructor.samples.planted_changes import Planted
from tester.trace.source_lines import SourceLines
from tests.tools.matrix.report_figures import faulty_lines

ROOT = Path(__file__).parent.parent


def solutions(names: list[str], half: int | None) -> Iterator[tuple[Path, Planted | Path]]:
    """Yields each solution's folder, and the solution. A planted folder exists until the next is asked for."""
    groups: dict[str, list[Planted]] = {
        "mutants": [each for each in mutants.load_all(ROOT / mutants.FOLDER) if each.part in RAFT_PARTS],
        "correct": [each for each in correct_designs.load_all(ROOT) if "2A" in each.parts],
    }
    groups |= {each.name: [each] for group in groups.values() for each in group}
    chosen: list[Planted | Path] = [each for name in names for each in groups.get(name, ()) or (Path(name),)]
    for each in chosen if half is None else chosen[half::2]:
        with TemporaryDirectory() as folder:
            path = each if isinstance(each, Path) else each.plant(ROOT, Path(folder, each.name))
            yield path, each


def marks_the_bug(search: Search, finding: Finding, mutant: mutants.Mutant) -> bool:
    faulty, source = faulty_lines(mutant.solution(ROOT)), SourceLines(search.sources)
    return any(faulty.includes(line.site, source[line.site].function) for line in search.compare(finding).suspects)


def main(
    names: list[str],
    half: Annotated[int | None, typer.Option(min=0, max=1, help="Every second solution, from this one on.")] = None,
    part: Annotated[str | None, typer.Option(help="Play this part's dialogues with all.")] = None,
    runs: int = RUNS,
    seed: int = 1,
    shrink: bool = True,
    suspects: bool = False,
) -> None:
    found, marked, count = [], [], 0
    for folder, solution in solutions(names, half):
        count += 1
        search = Search(Options(solution=folder), part or getattr(solution, "part", RAFT_PARTS[-1]))
        finding = search.find(seed, runs) or next(iter(search.advice.values()), None)
        seconds = search.cpu_s
        if finding is None:
            left_out = "; ".join(each.partition(":")[0] for each in search.habits.left_out)
            result = f"nothing in {search.messages} messages{left_out and f', without {left_out}'}"
        else:
            finding = search.shrink(finding) if shrink else finding
            found.append((seconds, search.cpu_s, finding.transcript.messages))
            result = f"seed {finding.seed}, {finding.transcript.messages} messages: {finding.verdict}"
            if suspects and isinstance(solution, mutants.Mutant):
                marked.append(marks_the_bug(search, finding, solution))
        print(f"{folder.name}: {seconds:.2f} s, {result}", flush=True)
    print(f"{len(found)} of {count} fail")
    if found:
        seconds, with_shrinking, messages = map(median, zip(*found, strict=True))
        print(f"medians: {seconds:.2f} CPU s, {with_shrinking:.2f} with shrinking, {messages:g} messages")
    if marked:
        print(f"the marked lines contain the bug for {sum(marked)} of {len(marked)}")


if __name__ == "__main__":
    typer.run(main)
