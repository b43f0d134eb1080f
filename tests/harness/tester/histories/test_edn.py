"""EDN as its specification has it, and what else Clojure prints."""

from decimal import Decimal
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from labrpc.errors import UsageError
from tester.histories.edn import Keyword, Map, Symbol, Tagged, read_forms

FORMS = {
    "integers": ("1 -2 +3 4N", [1, -2, 3, 4]),
    "numbers": ("1.5 2e3 7M", [1.5, 2000.0, 7.0]),
    "names": (
        "nil true false :ok :a/b sym",
        [None, Symbol("true"), Symbol("false"), Keyword("ok"), Keyword("a/b"), Symbol("sym")],
    ),
    "strings": (r'"a \"b\" \\ \n é"', ['a "b" \\ \n é']),
    "vectors, lists and sets": ("[1 [2]] (3) #{4}", [(1, (2,)), (3,), {4}]),
    "maps, commas are blanks": ('{:a 1,, "b" [nil]}', [{Keyword("a"): 1, "b": (None,)}]),
    "tags are skipped": ("#jepsen.history.Op{:f :read}", [{Keyword("f"): Keyword("read")}]),
    "comments": ("1 ; two", [1]),
    "characters": (
        r"\a \u0061 \newline \u000a \] \"",
        list(map(Symbol, [r"\a", r"\a", r"\newline", r"\newline", r"\]", r"\""])),
    ),
    "exact numbers": ("1/3 0.10000000000000000001M", [Fraction(1, 3), Decimal("0.10000000000000000001")]),
    "discards": ("[1 #_2 #_ #_ 3 [4] 5 #_ #t 6] #_{:a 1}", [(1, 5)]),
    "tags of other forms": ('#inst "2020" #a #b 1', [Tagged("#inst", "2020"), Tagged("#a", Tagged("#b", 1))]),
    "namespaced maps": ("#:a{:b 1 :_/c 2 :d/e 3}", [{Keyword("a/b"): 1, Keyword("c"): 2, Keyword("d/e"): 3}]),
    "maps as keys": ("{{1 2} 3}", [{Map({1: 2}): 3}]),
    "strings over lines": ('1 "a\n;b \\"\n]c" "d\n" 2', [1, 'a\n;b "\n]c', "d\n", 2]),
    "two escapes for a character": (r'"\ud83d\ude00"', ["\U0001f600"]),
    "no EDN, but printed": (r"""#"\d[" ##NaN #<Foo a@1>""", [Symbol(r'#"\d["'), Symbol("##NaN"), Symbol("#<Foo a@1>")]),
}


@pytest.mark.parametrize(("text", "forms"), FORMS.values(), ids=FORMS.keys())
def test_forms_are_read(text, forms):
    assert [form for _, form in read_forms(text.splitlines(keepends=True), unwrap=False)] == forms


def test_a_form_may_span_lines_and_a_vector_around_all_is_looked_through():
    lines = ["[{:a\n", " 1}\n", "\n", "{:b 2}]\n"]
    assert list(read_forms(lines)) == [(2, {Keyword("a"): 1}), (4, {Keyword("b"): 2})]


BROKEN = {
    "never closed": (["{:a 1}", "{:b", "1"], "line 2: the { that opens here is never closed"),
    "vector never closed": (["[1", "2"], "line 1: the [ that opens here is never closed"),
    "closed twice": (["1", "{}}"], "line 2: a } has no opening bracket"),
    "closed wrongly": (["{:a [1}"], "line 1: a } closes the [ of line 1"),
    "key without value": (["{:a 1 :b}"], "line 1: a map with a key and no value: :b"),
    "string not closed": (['{:a "b}', "c"], "line 1: the string that opens here is never closed"),
    "bad escape": ([r'"\q"'], r"line 1: \q is not a valid escape in a string"),
    "too deep": (["[" * 100_000], "line 1: nested more than 100 deep"),
    "a key twice": (["{:a 1 :a 2}"], "line 1: a map has a key twice"),
    "a discard of nothing": (["{:a 1 #_}"], "line 1: a } closes the #_"),
    "huge integer": (["9" * 5000], "line 1: an integer of 5000 digits"),
}


@pytest.mark.parametrize(("lines", "message"), BROKEN.values(), ids=BROKEN.keys())
def test_what_is_no_edn_is_named_by_its_line(lines, message):
    with pytest.raises(UsageError) as caught:
        list(read_forms(lines))
    assert str(caught.value).startswith(message)


@pytest.mark.slow
@given(st.text('{}[]()#_:"\\;^<>\n 1/Mau.e²', max_size=25))
def test_any_text_is_read_or_refused_with_its_line(text):
    try:
        lines = {line for line, _ in set(read_forms(text.splitlines(keepends=True)))}
    except UsageError as error:
        lines = {int(str(error).removeprefix("line ").partition(":")[0])}
    assert lines <= set(range(1, text.count("\n") + 2))
