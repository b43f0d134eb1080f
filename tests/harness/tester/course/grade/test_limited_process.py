"""The memory limit for reading a submission does not depend on the process that reads it."""

import mmap
import sys

import pytest

from tester.course.grade.limited_process import Overrun, apart

MB = 1 << 20


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits the address space")
def test_the_limit_counts_only_what_the_function_adds():
    with mmap.mmap(-1, 3000 * MB, flags=mmap.MAP_PRIVATE, prot=mmap.PROT_READ):
        assert apart(lambda: len(bytes(500 * MB))) == 500 * MB
        with pytest.raises(Overrun):
            apart(lambda: len(bytes(3000 * MB)))
