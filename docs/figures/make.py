"""Writes the figures: `make stories`.

python docs/figures/make.py            NAME.py --> NAME.svg, for each
python docs/figures/make.py --check    exit with 1 if a committed figure is out of date
"""

from __future__ import annotations

import sys
from pathlib import Path

import abandoned_lock
import abandoned_move
import follower_behind_snapshot
import forgetful_snapshot
import forgotten_vote
import grading_run
import half_a_transfer
import job_data_flow
import layers
import moving_shard
import one_request
import one_rpc
import overwritten_entry
import preemption
import raft_log
import retried_put
import rival_controllers
import split_vote
import two_attempts
import two_histories

__all__ = ["FIGURES", "made_files"]

FOLDER = Path(__file__).parent
FIGURES = (
    abandoned_lock,
    abandoned_move,
    follower_behind_snapshot,
    forgetful_snapshot,
    forgotten_vote,
    grading_run,
    half_a_transfer,
    job_data_flow,
    layers,
    moving_shard,
    one_request,
    one_rpc,
    overwritten_entry,
    preemption,
    raft_log,
    retried_put,
    rival_controllers,
    split_vote,
    two_attempts,
    two_histories,
)


def made_files() -> dict[Path, str]:
    """The text of each figure by its file, as the scripts draw it."""
    return {FOLDER / f"{figure.__name__}.svg": figure.draw().svg() for figure in FIGURES}


def main() -> int:
    """Returns the exit code: 0 if all figures are written or, with --check, up to date."""
    made = made_files()
    changed = [file for file, text in made.items() if not file.exists() or file.read_text("utf-8") != text]
    is_check = sys.argv[1:] == ["--check"]
    for file in changed:
        print(f"{file.name} {'is not what its script makes' if is_check else 'is written'}")
        if not is_check:
            file.write_text(made[file], encoding="utf-8")
    return 1 if is_check and changed else 0


if __name__ == "__main__":
    sys.exit(main())
