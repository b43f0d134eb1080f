"""Reading a submission does not depend on the process that reads it."""

import contextlib
import gc
import mmap
import os
import sys

import pytest

from tester.course.submission.limited_process import Overrun, apart
from tests.harness.skips import NotApplicable

MB = 1 << 20


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits the address space")
def test_the_limit_counts_only_what_the_function_adds():
    with mmap.mmap(-1, 3000 * MB, flags=mmap.MAP_PRIVATE, prot=mmap.PROT_READ):
        assert apart(lambda: len(bytes(500 * MB))) == 500 * MB
        with pytest.raises(Overrun):
            apart(lambda: len(bytes(3000 * MB)))


@pytest.mark.parametrize("collects", [True, False])
def test_the_child_collects_its_own_garbage_but_not_its_parents(collects):
    finalized = []

    class Garbage:
        def __init__(self, owner):
            self.owner, self.cycle = owner, self

        def __del__(self):
            finalized.append(self.owner)

    def read():
        kept.clear()
        Garbage("child")
        gc.collect()
        return [gc.isenabled(), *finalized]

    kept = [Garbage("parent")]
    (gc.enable if collects else gc.disable)()
    try:
        assert apart(read) == [True, "child"]
        assert gc.isenabled() == collects
    finally:
        gc.enable()


@pytest.mark.slow
def test_a_parent_may_have_many_open_files():
    with contextlib.ExitStack() as stack:
        try:
            for _ in range(1100):
                stack.callback(os.close, os.open(os.devnull, os.O_RDONLY))
        except OSError:
            pytest.skip(NotApplicable("this process may not open so many files"))
        assert apart(lambda: 7) == 7
