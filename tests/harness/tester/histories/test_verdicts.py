"""Other programs' histories get the right verdict in every form, and a verdict says what it rests on."""

import io
import json
import random
from pathlib import Path

import pytest

from tester.histories.any_history import read_any
from tester.histories.jepsen import JepsenOptions
from tester.histories.jepsen_notation import NOTATIONS
from tester.histories.verdict import judge
from tester.porcupine import CheckResult, cas_register_model, check_operations
from tester.porcupine.time_limit import TimeLimit
from tests.harness.tester.histories.written_forms import FORMS, events_of, written
from tests.harness.tester.porcupine.generated_histories import corrupt, simulate

DATA = Path(__file__).parent / "data"


def in_turn(*operations):
    """A log of operations that succeed one after the other."""
    return "".join(f"0 :invoke {each}\n0 :ok {each}\n" for each in operations)


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
def test_the_form_does_not_change_the_verdict(form):
    seen = set()
    for seed in range(12):
        keys = seed % 3 == 0
        history = simulate("cas", seed=seed, operations=60, values=5, lost=0.05, keys=2 if keys else 1)
        for number in range(3 * (seed % 2)):
            history = corrupt(history, random.Random(seed + number))
        right = check_operations(cas_register_model(0), [it for it in history if it.output is None or it.output.ok])

        events = read_any(io.BytesIO(written(form, events_of(history, keys=keys))))

        assert judge(events, "cas-register", JepsenOptions(), "0", TimeLimit(None)).result is right, seed
        seen.add(right)
    assert seen == {CheckResult.OK, CheckResult.ILLEGAL}


@pytest.mark.parametrize(
    ("name", "verdict", "operations", "keys"),
    [
        ("cas-fail-says-nothing.edn", "ok", 2, 0),
        ("discard-and-namespaced-map.edn", "ok", 1, 0),
        ("error-text-is-no-edn.log", "ok", 2, 0),
        ("independent-keys.edn", "ok", 2, 1),
        ("jepsen-fields-in-json.json", "ok", 1, 0),
        ("jepsen-independent.edn", "ok", 4, 2),
        ("keyword-values.edn", "ok", 1, 0),
        ("kv-array.json", "ok", 6, 2),
        ("log-0.1-and-0.2.log", "illegal", 2, 0),
        ("register-begins-at-0.edn", "unknown", 2, 0),
        ("string-over-lines.edn", "unknown", 1, 0),
    ],
)
def test_files_as_people_have_them(tester, name, verdict, operations, keys):
    said = json.loads(tester(DATA / name, "--json", "--model", "kv" if "kv" in name else "cas-register")[1])
    assert (said["verdict"], said["operations"], said["keys"]) == (verdict, operations, keys)


def at(*events):
    return "".join(
        f"{{:process {p} :type :{k} :f :{f} :value {v} :time {t}}}\n" for p, k, f, v, t in map(str.split, events)
    )


OPEN = {
    "the value of a failed write": (
        "1 :invoke :write 3\n1 :fail :write 3\n" + in_turn(":read 3"),
        1,
        "begin at 3",
        "--initial=3",
    ),
    "a failed cas": (
        in_turn(":write 7") + "0 :invoke :cas [7 8]\n0 :fail :cas [7 8]",
        0,
        "1 failed cas",
        "--failed-cas-compared",
    ),
    "a read of nil": (in_turn(":write 1", ":read nil"), 1, "as in Knossos", "--skip-nil-reads"),
    "pairs": (in_turn(":write [1 1]", ":write [2 2]", ":read [1 1]"), 0, "[key value]", "--no-keys"),
    "a read without its key": (
        in_turn(":write [1 1]", ":write [2 2]") + "0 :invoke :read nil\n0 :ok :read [1 1]",
        1,
        "[key value]",
        "--keys",
    ),
    "equal times": (
        at("0 invoke write 1 1", "0 ok write 1 2", "1 invoke read nil 2", "1 ok read nil 3"),
        1,
        "only :time",
        "--by-time",
    ),
    "times that fall": (
        at("0 invoke write 1 5", "0 ok write 1 6", "1 invoke read nil 2", "1 ok read nil 3"),
        0,
        "The times were used",
        "--by-line",
    ),
}


@pytest.mark.parametrize(("text", "code", "note", "option"), OPEN.values(), ids=OPEN)
def test_what_the_file_leaves_open_is_said_with_the_option_that_decides(tester, text, code, note, option):
    first, out, _ = tester("-", "--model=cas-register", stdin=text.encode())

    assert first == code
    assert note in out
    assert option.partition("=")[0] in out
    assert tester("-", "--model=cas-register", option, stdin=text.encode())[0] == 1 - code


NEEDS_INITIAL = {
    "a read of 0": ("register", in_turn(":read 0"), "0"),
    "0 was also offered": ("register", "1 :invoke :write 0\n1 :fail :write 0\n" + in_turn(":read 0"), "0"),
    "a later write": ("register", in_turn(":read 1", ":write 2", ":write 1"), "1"),
    "a later cas": ("cas-register", in_turn(":cas [1 2]", ":cas [2 1]"), "1"),
    "a failed write of another key": (
        "multi-register",
        "1 :invoke :txn [[:w :y 5]]\n1 :fail :txn [[:w :y 5]]\n" + in_turn(":txn [[:r :x 5]]"),
        "5",
    ),
    "many other values come first": (
        "multi-register",
        in_turn(*(f":txn [[:{op} :x {value}]]" for value in range(5) for op in "wr"), ":txn [[:r :y 7]]"),
        "7",
    ),
    "a set": ("register", in_turn(":read {:a #{1}}"), "{:a #{1}}"),
    "a text": ("register", in_turn(':read "a"', ":write 1"), '"a"'),
    "a cas": ("cas-register", in_turn(":cas [7 8]", ":read 8"), "7"),
    "a transaction": ("multi-register", in_turn(":txn [[:w :x 1] [:r :y 5]]"), "5"),
}


@pytest.mark.parametrize(("model", "text", "value"), NEEDS_INITIAL.values(), ids=NEEDS_INITIAL)
def test_a_verdict_that_depends_on_the_initial_value_is_undecided(tester, model, text, value):
    def check(*options):
        return tester("-", "--model", model, *options, stdin=text.encode())

    code, out, _ = check()

    assert code == 2
    assert out.startswith("UNKNOWN: the verdict depends on the registers' initial value\n")
    assert f"begin at {value}, but not if they begin at nil. Name the value with --initial." in out
    assert (check("--initial", value)[0], check("--initial", "nil")[0]) == (0, 1)


def test_a_beginning_at_0_is_not_blamed_for_a_later_mistake(tester):
    text = in_turn(":read 0", ":write 1", ":write 2", ":read 1")
    said = json.loads(tester("-", "--model=register", "--json", stdin=text.encode())[1])
    assert [each["description"] for each in said["contradiction"]] == ["write(1)", "write(2)", "read() -> 1"]


@pytest.mark.parametrize(
    ("wrote", "read", "code"),
    [("1", "true", 1), (":a", '":a"', 1), ("\\a", '"a"', 1), ("#{1 2}", "#{2 1}", 0), ("{:a [1]}", "{:a (1)}", 0)],
)
def test_values_are_equal_as_in_clojure(tester, wrote, read, code):
    assert tester("-", "--model=register", stdin=in_turn(f":write {wrote}", f":read {read}").encode())[0] == code


def test_an_unknown_write_may_take_effect_after_its_process_has_come_back(tester):
    text = "0 :invoke :write 1\n0 :info :write 1\n" + in_turn(":write 2", ":read 1")
    assert tester("-", "--model=register", stdin=text.encode())[0] == 0


@pytest.mark.parametrize(("drained", "code"), [("[1 2]", 0), ("[2]", 1)])
def test_a_drain_dequeues_its_values(tester, drained, code):
    text = in_turn(":enqueue 1", ":enqueue 2", f":drain {drained}")
    assert tester("-", "--model=queue", stdin=text.encode())[0] == code


WRONG = {
    "kv": ':get [2 "a"]',
    "register": ":read 4",
    "cas-register": ":read 3",
    "string-kv": ':get "a"',
    "multi-register": ":txn [[:r :x 2]]",
    "set": ":read [2]",
    "queue": ":dequeue 1",
    "counter": ":read 2",
    "mutex": ":release nil",
    "etcd": ":write [4 1]",
    "consul": ":read [15 8]",
}


@pytest.mark.slow
@pytest.mark.parametrize("keys", [False, True], ids=["plain", "with keys"])
@pytest.mark.parametrize("name", NOTATIONS)
def test_each_models_example_is_legal_until_a_wrong_answer_follows(tester, tmp_path, name, keys):
    operations = [*NOTATIONS[name].example.split("  "), WRONG[name]]
    if keys:
        operations = [each.replace(" ", " [9 ", 1) + "]" for each in operations]
    arguments = "-", "--model", name, "--html", tmp_path / "page.html"

    assert NOTATIONS[name].example in tester("--model", "list")[1]
    assert tester(*arguments, stdin=in_turn(*operations[:-1]).encode())[0] == 0
    assert tester(*arguments, stdin=in_turn(*operations).encode())[0] == 1
