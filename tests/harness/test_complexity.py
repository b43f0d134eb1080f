"""The limits on complexity that `make lint` enforces."""

from __future__ import annotations

import textwrap

import pytest

from tests.harness.complexity import MARK, functions_in, problems


def packed(complexity, comment=""):
    """Returns a function whose decisions are all conditional expressions in one statement."""
    return f"def f(x):\n    {comment}\n    return [{'1 if x else 0, ' * (complexity - 1)}]\n"


def problems_of(source, file="labrpc/a.py"):
    return list(problems(list(functions_in(file, source))))


@pytest.mark.parametrize("around", ["if True:", "class A:", "def outer():"])
def test_a_function_above_20_is_named_wherever_it_stands(around):
    def nested(complexity):
        return f"{around}\n{textwrap.indent(packed(complexity), '    ')}"

    assert problems_of(nested(20)) == []
    [problem] = problems_of(nested(21))
    assert problem.startswith("labrpc/a.py:2: f has a complexity of 21")


def test_five_functions_may_be_complex_on_purpose():
    marked = packed(30, f"{MARK}it is one flat dispatch.")
    assert problems_of(marked * 5) == []
    assert len(problems_of(marked * 6)) == 1
    assert len(problems_of(marked + packed(30))) == 1, "a mark excuses only its own function"


def test_few_functions_of_the_reports_may_be_above_10():
    assert problems_of(packed(11) * 2 + packed(10) * 23, "tester/report/a.py") == []
    assert len(problems_of(packed(11) * 3 + packed(10) * 22, "tester/report/a.py")) == 1
    assert problems_of(packed(11) * 25) == []
