"""Does `--race` name a missing lock, and what does it cost? `python -m benchmarks.races locks|silence|cost`."""

from __future__ import annotations

import ast
import itertools
import time
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import typer

from labrpc.wire.races import Race
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import execute
from tester.engine.graded import graded_tests
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec
from tester.instructor.samples.correct_designs import load_all
from tester.judge.data_races import describe
from tester.parts import PARTS

ROOT = Path(__file__).parent.parent
DESIGNS = ["a-thread-a-call", "thread-a-peer", "store", "many-locks"]

app = typer.Typer()


def tests_of(parts: list[str]) -> list[str]:
    in_turns = itertools.chain.from_iterable(itertools.zip_longest(*map(graded_tests, parts)))
    return [test.name for test in in_turns if test and test.runs_in(Options())]


def result_of(test: str, solution: Path | None, races: str = "note") -> Result:
    with execute(RunSpec(test, 1, Options(solution=solution, races=races), cpu_s=30)) as made:
        return Result.of(made)


class LockedWaits(ast.NodeTransformer):
    """Each use of a condition takes its lock, so that a missing lock raises no `RuntimeError`."""

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        node.attr = "RLock" if ast.unparse(node) == "threading.Lock" else node.attr
        return self.generic_visit(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        if getattr(node.func, "attr", "") in ("wait", "wait_for", "notify", "notify_all"):
            return ast.Call(ast.Name("_holding"), [node.func, *node.args], node.keywords)
        return node


HOLDING = """
def _holding(method, *args, **named):
    if not hasattr(method.__self__, "notify"):
        return method(*args, **named)
    with method.__self__:
        return method(*args, **named)
"""


def without_each_lock(source: str) -> Iterator[tuple[str, int, str]]:
    """The function and the line of each `with` of a lock, and the source without it."""
    tree = LockedWaits().visit(ast.parse(source))
    functions = [each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef)]
    blocks = {node: each.name for each in functions for node in ast.walk(each) if isinstance(node, ast.With)}
    for block, function in blocks.items():
        for item in (each for each in block.items if not isinstance(each.context_expr, ast.Call)):
            lock, item.context_expr = item.context_expr, ast.parse("memoryview(b'')", mode="eval").body
            yield function, block.lineno, ast.unparse(tree) + HOLDING
            item.context_expr = lock


def names(race: Race, function: str) -> bool:
    accesses = [race.first] if race.guard and not race.first.locks else [race.first, race.second]
    return any(it.function.endswith(f".{function}") for each in accesses for it in (each, *each.callers))


@app.command()
def locks(designs: list[str] = DESIGNS, files: str = "*") -> None:
    """Takes away each lock, and runs the tests of up to four parts under seed 1 until one names its function."""
    counts = []
    for design in (each for each in load_all(ROOT) if each.name in designs):
        tests = tests_of(list(design.parts[:4]))
        for path in sorted(design.folder.glob(f"*/{files}.py")):
            for function, line, source in without_each_lock(path.read_text("utf-8")):
                with TemporaryDirectory() as folder:
                    solution = design.plant(ROOT, Path(folder, "solution"))
                    (solution / path.relative_to(design.folder)).write_text(source, "utf-8")
                    found = (result_of(test, solution).races for test in tests)
                    counts.append(next((len(it) for it in found if any(names(race, function) for race in it)), 0))
                print(f"{design.name} {path.name}:{line} {function}: {counts[-1]} reports", flush=True)
    print(f"{sum(map(bool, counts))} of {len(counts)} are named, {counts.count(1)} of them in a single report")


@app.command()
def silence(every: int = 1) -> None:
    """Prints the races of the correct designs in every so many tests."""
    for number, design in enumerate(load_all(ROOT)[1:]):
        with TemporaryDirectory() as folder:
            solution = design.plant(ROOT, Path(folder, "solution"))
            tests = [each for each in tests_of(list(design.parts[:4])) if each not in design.lacks]
            races = {
                it.first.site: it for test in tests[number % every :: every] for it in result_of(test, solution).races
            }
        print(f"{design.name}: {len(races)} races", *map(describe, races.values()), sep="\n", flush=True)


@app.command()
def cost(solution: Path | None = None, parts: str = ",".join(PARTS)) -> None:
    """Compares CPU times and journals with and without the detector, and a run with one of ten times its length."""
    pairs = [(result_of(it, solution, "off"), result_of(it, solution)) for it in tests_of(parts.split(","))]
    without, with_it = (sum(each.cpu_s for each in side) for side in zip(*pairs, strict=True))
    changed = sum(one.journal_hash != other.journal_hash for one, other in pairs)
    print(*{describe(race) for _, each in pairs for race in each.races} or ["no races"], sep="\n")
    print(f"{len(pairs)} tests: {with_it / without:.2f} times the CPU time; {changed} journals differ")
    seconds = dict.fromkeys((60, 600), 0.0)
    for commands in [*seconds] * 3:
        run, began = Run(1, Options(solution=solution, races="note")), time.process_time()
        cluster = RaftCluster(run, 3, time_limit=1000)
        for command in range(commands):
            cluster.one(command, 3)
            cluster.sleep(0.1)
        run.discard()
        seconds[commands] += time.process_time() - began
    print(f"ten times the run: {seconds[600] / seconds[60]:.1f} times the CPU time")


if __name__ == "__main__":
    app()
