"""The fragments of code in the guides to threads and asyncio pass the tests of part 2A inside a whole Raft."""

from __future__ import annotations

import textwrap
from pathlib import Path
from typing import NamedTuple

import pytest

from tester.course.settings.grading_options import graded_here
from tester.instructor.samples import correct_designs
from tests.harness.docs.documents import DOCS, ROOT, blocks_of
from tests.harness.solutions import attempt, plant

WITH_THREADS = """
class Role:
    CANDIDATE = CANDIDATE


class Raft(Raft):
    reset_timer_locked = Raft.reset_timer

    def on_timeout_locked(self):
        if self.role is not LEADER:
            self.voters = set([self.me])
            self.start_election()

    def adopt_newer_term_locked(self, term):
        if term > self.current_term:
            self.become_follower(term)

    def become_follower(self, term):
        if self.role is LEADER:
            self.reset_timer()
        super().become_follower(term)

    def ask_vote(self, peer, _):
{}
            if reply.vote_granted:
                self.voters.add(peer)
                if len(self.voters) > len(self.peers) // 2:
                    self.become_leader()

    def ticker(self):
{}
"""

WITH_ASYNCIO = """
class Raft(Raft):
    term = property(lambda self: self.current_term)
    is_leader = property(lambda self: self.role is Role.LEADER)

    async def watch_leader(self):
        pass  # only the guide's constructor starts the timer

    async def tick(self):
        try:
            await super().watch_leader()
        finally:
            for task in self.tasks:
                task.cancel()

{}
"""


class Frame(NamedTuple):
    """A subclass of a correct design's Raft, with a gap for each fragment of a page. `omitted` replaces "..."."""

    design: str
    subclass: str
    indent: int
    omitted: str


FRAMES = {
    "threads.md": Frame("a-thread-a-call", WITH_THREADS, 8, "self.current_term, self.me, 0, 0"),
    "asyncio.md": Frame("async", WITH_ASYNCIO, 4, "super().__init__(peers, me, persister, apply_ch)"),
}


def solution_from(page: str, folder: Path) -> Path:
    frame = FRAMES[page]
    blocks = [block for block in blocks_of(DOCS / "handouts" / page) if block.mark == "fragment"]
    assert len(blocks) == frame.subclass.count("{}"), "each fragment needs a gap"
    fragments = [textwrap.indent(block.text.replace("...", frame.omitted), " " * frame.indent) for block in blocks]
    [design] = [design for design in correct_designs.load_all(ROOT) if design.name == frame.design]
    with (plant(design, folder) / "raft" / "raft.py").open("a", encoding="utf-8") as source:
        source.write(frame.subclass.format(*fragments))
    return folder


@pytest.mark.slow
@pytest.mark.parametrize("page", FRAMES)
@pytest.mark.parametrize("test", [test.name for test in graded_here("2A")])
def test_a_raft_that_copies_the_recipes_passes(page, test, tmp_path):
    assert attempt(test, 1, solution=solution_from(page, tmp_path)) is None
