"""A load's figures count only the time during which the load ran."""

from types import SimpleNamespace

import pytest

from tester.load.load_statistics import LoadStatistics
from tester.load.report import _lines_by_title


def test_the_time_before_the_first_call_is_no_gap():
    statistics = LoadStatistics()
    statistics.count("OK", due=1.5, called=1.5, returned=2.5)
    assert (statistics.gap(0, 1), statistics.gap(2, 2.4)) == (0, 1)


@pytest.mark.parametrize(("group", "points"), [(1, 5), (2, 3)])
def test_a_second_that_a_failure_cuts_short_shows_no_drop_in_throughput(group, points):
    series = [(done, 0, 0.01, 0.01, 0.01, 0.1) for done in (30, 30, 30, 30, 3)]
    [(_, rates)] = _lines_by_title(SimpleNamespace(series=series, backlog=None), group, 4.1)["answers a second"]
    assert rates == pytest.approx([30] * points)
