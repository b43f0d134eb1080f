"""The comparison of signatures refuses exactly the changes that break a call."""

import pytest

from tests.harness.released.signatures import incompatibility, parameters_of, parse, text_of

REFUSED = {
    "renamed": ("(a, b)", "(a, c)", "b"),
    "renamed with a default": ("(a, b=...)", "(a, c=...)", "b"),
    "renamed keyword": ("(*, a=...)", "(*, b=...)", "a"),
    "renamed beside options": ("(*, a=..., **options)", "(*, b=..., **options)", "a"),
    "hidden by a wrapper": ("(a)", "(*args, **kwargs)", "a"),
    "removed": ("(a, b=...)", "(a)", "b"),
    "removed positional": ("(a, b, /)", "(a, /)", "b"),
    "swapped": ("(a, b)", "(b, a)", "a"),
    "inserted": ("(a, b=...)", "(a, c=..., b=...)", "b"),
    "made a keyword": ("(a, b)", "(a, *, b)", "b"),
    "made positional": ("(a)", "(a, /)", "a"),
    "default lost": ("(a=...)", "(a)", "a"),
    "default of a keyword lost": ("(*, a=...)", "(*, a)", "a"),
    "default of a positional lost": ("(a=..., /)", "(b, /)", "a"),
    "new and required": ("(a)", "(a, b)", "b"),
    "new required keyword": ("(a)", "(a, *, b)", "b"),
    "no more arguments": ("(a, *rest)", "(a)", "*rest"),
    "no more options": ("(a, **options)", "(a)", "**options"),
    "inserted before the rest": ("(a, *rest)", "(a, b=..., *rest)", "b"),
    "keyword in the place of a positional": ("(a, /, *, b)", "(b)", "b"),
}

ACCEPTED = {
    "unchanged": ("(a, /, b, c=..., *rest, d, e=..., **options)",) * 2,
    "appended with a default": ("(a)", "(a, b=...)"),
    "new keyword with a default": ("(a, *rest)", "(a, *rest, b=...)"),
    "default gained": ("(a, *, b)", "(a=..., *, b=...)"),
    "keywords reordered": ("(*, a, b)", "(*, b, a)"),
    "keyword made positional too": ("(a, *, b)", "(a, b)"),
    "positional renamed": ("(a, /)", "(b, /)"),
    "positional gained a name": ("(a, /)", "(b)"),
    "positional became any number": ("(a, /)", "(*rest)"),
    "stars renamed": ("(*args, **kwargs)", "(*rest, **options)"),
    "stars gained": ("(a)", "(a, *rest, **options)"),
}


@pytest.mark.parametrize(("old", "new", "culprit"), REFUSED.values(), ids=REFUSED)
def test_a_change_that_breaks_a_call_is_refused_with_the_parameter(old, new, culprit):
    assert incompatibility(parse(old), parse(new)).split()[0] == culprit


@pytest.mark.parametrize(("old", "new"), ACCEPTED.values(), ids=ACCEPTED)
def test_a_change_that_keeps_every_call_is_accepted(old, new):
    assert incompatibility(parse(old), parse(new)) is None


@pytest.mark.parametrize("text", ["()", "(a, /)", "(a, /, *, b=...)", "(a, /, b, c=..., *rest, d, e=..., **options)"])
def test_the_text_of_a_signature_is_read_as_python_reads_it(text):
    parameters = parameters_of(eval(f"lambda {text[1:-1]}: None"))
    assert (parse(text), text_of(parameters)) == (parameters, text)
