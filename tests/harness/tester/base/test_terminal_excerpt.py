"""Of long output a terminal gets the beginning and the end, and is told how much is between."""

from __future__ import annotations

import pytest

from tester.base.terminal_excerpt import FIRST, LAST, Excerpt, clipped, excerpt


@pytest.mark.parametrize("is_bounded", [True, False])
def test_the_middle_of_many_lines_is_left_out(is_bounded):
    shown: list[int | str] = []
    lines = Excerpt[int](shown.append, lambda count: shown.append(f"{count} more"), is_bounded=is_bounded)
    for number in range(10_000):
        lines.add(number)
        if number < FIRST:
            assert shown[-1] == number, "the first lines are shown as they come"
    lines.close()
    if is_bounded:
        assert shown == [*range(FIRST), f"{10_000 - FIRST - LAST} more", *range(10_000 - LAST, 10_000)]
    else:
        assert shown == [*range(10_000)]


def test_what_fits_is_shown_as_it_is():
    text = "a report\n" * (FIRST + LAST - 1)
    assert excerpt(text) == text


def test_a_long_line_says_how_much_more_there_is():
    assert clipped("x" * 5, most=5) == "xxxxx"
    assert clipped("x" * 1_500_005, most=5) == "xxxxx … and 1,500,000 more characters"
    assert clipped("\x1b[31m" + "x" * 50, most=10) == "\x1b[31mxxxxx\x1b[0m … and 45 more characters"
    assert excerpt(f"short\n{'x' * 3_000_000}\nshort").count("x") < 10_000
