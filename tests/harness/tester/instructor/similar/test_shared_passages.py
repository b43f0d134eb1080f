"""The shared passages of two works are the lines that were copied, and no ring of copies hides another pair."""

from __future__ import annotations

import ast

import pytest

from tester.instructor.similar.pairs import Comparison, Pair, Work
from tester.instructor.similar.shared_passages import Excerpt, shared_passages
from tester.instructor.similar.shown_pairs import MOST_PAIRS, shown_pairs
from tests.harness.tester.instructor.similar.test_similar import OWN, disguised, with_insertions

ORIGINAL = b"""\
class Raft:
    def vote(self, request):
        # not twice
        if self.voted_for is not None and self.voted_for != request.candidate:
            return Reply(self.current_term, False)
        self.voted_for: int = min(
            request.candidate, len(self.peers)
        )
        match request.term:
            case 0:
                self.timers[self.me].reset(self.clock.now() + self.timeout)
"""
COPY = b"""\
import time

def unrelated(): return 1
def grant(me, args):
    print("voting")
    if me.vote is not None and me.vote != args.who:
        return Answer(me.term, False)
    me.count += 1
    me.vote = max(args.who, len(me.others))
    match args.term:
        case 1:
            me.alarms[me.id].set(me.time.get() + me.delay)
"""


def marked(excerpt: Excerpt) -> list[str]:
    return [line for number, line in zip(excerpt.numbers, excerpt.lines, strict=True) if number in excerpt.shared]


@pytest.mark.parametrize("is_copy_first", [False, True])
def test_only_the_copied_lines_are_marked(is_copy_first):
    works = [{"raft/a.py": ORIGINAL}, {"raft/b.py": COPY}]
    if is_copy_first:
        [(copy, original)] = shared_passages(*reversed(works), {})
    else:
        [(original, copy)] = shared_passages(*works, {})
    assert (original.path, original.numbers, original.shared) == ("raft/a.py", range(2, 12), {*range(4, 12)})
    assert (copy.path, copy.numbers, copy.shared) == ("raft/b.py", range(4, 13), {6, 7, 9, 10, 11, 12})


def test_starter_code_is_no_shared_passage():
    assert shared_passages({"a.py": ORIGINAL}, {"b.py": COPY}, {"a.py": ORIGINAL}) == []


@pytest.mark.parametrize(
    "source",
    [
        ORIGINAL.replace(b"\n", b"\r\n"),
        ORIGINAL.replace(b"\n", b"\r"),
        b"\xef\xbb\xbf" + ORIGINAL,
        "# \f \N{LINE SEPARATOR}\n".encode() + ORIGINAL,
        b"# coding: latin-1\n# \xe9\n" + ORIGINAL,
    ],
    ids=["CRLF", "CR", "BOM", "other separators", "latin-1"],
)
def test_the_lines_are_counted_as_python_counts_them(source):
    [(plain, other)] = shared_passages({"a.py": ORIGINAL}, {"a.py": source, "broken.py": b"\xff def ("}, {})
    assert marked(other) == marked(plain)


@pytest.mark.slow
def test_each_function_of_a_disguised_and_padded_copy_stands_beside_its_original():
    copy = with_insertions({path: disguised(source) for path, source in OWN.items()}, "global padding")
    passages = shared_passages(OWN, copy, {})

    def name_of(excerpt: Excerpt) -> str:
        return excerpt.lines[0].partition("(")[0].split()[-1]

    functions = [node for node in ast.walk(ast.parse(OWN["raft/raft.py"])) if isinstance(node, ast.FunctionDef)]
    assert len(passages) > len(functions) / 2
    assert [f"my_{name_of(first)}" for first, _ in passages] == [name_of(second) for _, second in passages]
    assert [line for _, second in passages for line in marked(second) if "padding" in line] == []


def test_a_ring_of_slightly_different_copies_does_not_crowd_out_another_pair():
    works = [(Work(str(number), str(number), ("name", str(number)), {}),) for number in range(MOST_PAIRS + 12)]
    ring = [Pair(first, second, 99, False) for first in works[2:] for second in works[2:] if first != second]
    other = Pair(works[0], works[1], 61, False)

    shown = shown_pairs(Comparison(("2A",), "raft", (), {}, {}), [*ring, other])

    assert (len(shown), shown[-1].pair) == (MOST_PAIRS, other)
