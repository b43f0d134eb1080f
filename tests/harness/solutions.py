"""Creates solutions that have a mistake in them, and runs a graded test on a solution."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

from tester.clusters.run import Options, Run
from tester.engine.graded import graded_test
from tester.instructor.samples import mutants
from tester.instructor.samples.planted_changes import Planted
from tests.harness.conftest import ROOT

NOT_OF_THE_LAB = ("bench", "load", "scenarios", "service")
"""These folders hold most files of kvraft/. No graded test needs them, and copying them takes as long as many a run."""


def plant(planted: Planted, folder: Path) -> Path:
    """Makes `folder` a mutant or a correct design, without `NOT_OF_THE_LAB`; returns it."""
    return planted.solution(ROOT).write(folder, without=NOT_OF_THE_LAB)


def plant_mutant(name: str, folder: Path) -> Path:
    """Writes the mutant `name` of tests/mutants into `folder`, and returns the folder."""
    return plant(mutants.load(ROOT / mutants.FOLDER / f"{name}.toml"), folder)


def changed_reference(folder: Path, before: str, after: str, file: str = "raft/raft.py") -> Path:
    """Makes `folder` the reference with `after` wherever `file` has `before`; returns it."""
    for package in ("raft", "kvraft"):
        ignored = shutil.ignore_patterns("__pycache__", *NOT_OF_THE_LAB)
        shutil.copytree(ROOT / package, folder / package, ignore=ignored, dirs_exist_ok=True)
    text = (folder / file).read_text()
    assert before in text
    (folder / file).write_text(text.replace(before, after))
    return folder


def attempt(test: str, seed: int, **options: Any) -> Exception | None:
    """What the graded test fails with in one run, None if it passes; `options` are those of `Options`."""
    run = Run(seed, Options(**options))
    try:
        return graded_test(test).attempt(run)
    finally:
        run.close()
