"""The codec: errors for values that cannot be encoded and for damaged bytes."""

from __future__ import annotations

import collections
import contextlib
import re
import threading
import uuid
from typing import Any

import msgspec
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from labrpc.machine.deterministic_builtins import OrderedFrozenSet, OrderedSet
from labrpc.wire.codec import (
    CodecError,
    EnumRecord,
    Record,
    Registry,
    decode,
    decode_record,
    encode,
)
from raft import AppendEntriesArgs, LogEntry
from tests.harness.labrpc.wire.codec_values import (
    BIG_INT,
    COLUMNS,
    DICT,
    ENUM,
    LEVELS,
    MESSAGE,
    TUPLE,
    MyDict,
    MyInt,
    MyList,
    MySet,
    MyStr,
    NamedPair,
    PlainChild,
    PlainData,
    PlainEnum,
    WireErr,
    WireKey,
    WirePair,
    WireStrict,
    exact,
    extension,
    mutable_parts,
    nested,
    values,
)

# ------------------------------------------------------------------ values that cannot be encoded

BAD = threading.Lock()


@pytest.mark.parametrize(
    "value",
    [BAD, threading.Event(), memoryview(b"x"), {}.keys(), (n for n in ())],
    ids=lambda value: type(value).__name__,
)
def test_what_cannot_travel_is_named_with_its_fix(value: object) -> None:
    with pytest.raises(CodecError, match=f"^cannot encode value: a {type(value).__name__} .*; send plain data$"):
        encode(value)


@pytest.mark.parametrize(
    "value",
    [
        {1},
        frozenset({1}),
        MySet([1]),
        bytearray(b"x"),
        PlainData(1),
        PlainChild(1),
        PlainEnum.ONE,
        NamedPair(1, 2),
        MyInt(1),
        MyStr("x"),
        MyList([1]),
        MyDict(a=1),
        collections.OrderedDict(a=1),
        frozendict(a=1),
        collections.deque([1], 2),
        collections.defaultdict(list, a=[1]),
        1j,
        exact,
        WirePair,
        range(3),
        uuid.UUID(int=7),
        re.I | re.M,
    ],
    ids=lambda value: type(value).__name__,
)
def test_what_can_be_copied_can_travel_and_the_judge_passes_it_on_unchanged(value: object) -> None:
    data = encode(value)
    assert (type(decode(data)), decode(data)) == (type(value), value)
    assert encode(decode_record(data)) == data


def test_a_virtual_hosts_sets_travel_as_sets() -> None:
    assert encode([OrderedSet([1]), OrderedFrozenSet([2])]) == encode([{1}, frozenset({2})])


@pytest.mark.parametrize(("of_a_host", "builtin"), [(OrderedSet, set), (OrderedFrozenSet, frozenset)])
def test_a_hosts_set_that_was_encoded_first_does_not_replace_the_builtin(of_a_host: type, builtin: type) -> None:
    registry = Registry()
    registry.named(of_a_host)
    assert type(registry.decoder.decode(encode(builtin([1])))) is builtin


def test_bytes_from_elsewhere_call_nothing_that_they_name(tmp_path) -> None:
    data = extension(7, msgspec.msgpack.encode(["os:mkdir", [str(tmp_path / "made")]]))
    with pytest.raises(CodecError, match="os:mkdir is not registered here"):
        decode(data)
    assert decode_record(data).type_name == "mkdir"
    assert not (tmp_path / "made").exists()


ENTRIES = [LogEntry(1, "a"), LogEntry(1, "b"), LogEntry(2, "c"), LogEntry(2, BAD)]


@pytest.mark.parametrize(
    ("value", "place"),
    [
        (AppendEntriesArgs(2, 0, 0, 0, ENTRIES, 0), "AppendEntriesArgs.entries[3].command"),
        ([1, [BAD]], "value[1][0]"),
        ((1, {"k": BAD}), "value[1]['k']"),
        ({(1, BAD): 2}, "value key[1]"),
        ({1: BAD, (2, BAD): 3}, "value[1]"),
        (WirePair({"a": [WireKey(BAD)]}), "WirePair.first['a'][0].name"),
        ([Record("Anything", {"a": 1}), EnumRecord("Any", "X"), BAD], "value[2]"),
        (Record("Anything", {"a": [BAD]}), "Anything.a[0]"),
        ([2**70, -(2**70), WireErr.OK, None, BAD], "value[4]"),
    ],
    ids=["raft", "list", "dict", "key", "second-key", "message", "after-a-record", "in-a-record", "after-plain-values"],
)
def test_the_error_names_the_place(value: object, place: str) -> None:
    with pytest.raises(CodecError) as caught:
        encode(value)
    assert str(caught.value).startswith(f"cannot encode {place}: ")


@pytest.mark.slow
@given(values, st.randoms(use_true_random=False))
def test_one_bad_part_anywhere_is_found_and_named(value: Any, random: Any) -> None:
    bad = BAD
    spots = [part for part in mutable_parts(value) if isinstance(part, (list, dict))]
    whole = [value, bad]
    if spots:
        spot = random.choice(spots)
        if isinstance(spot, list):
            spot.insert(random.randint(0, len(spot)), bad)
        else:
            spot["bad"] = bad
    with pytest.raises(CodecError, match=r"^cannot encode value\[[01]\].*: a lock .*; send plain data$"):
        encode(whole)


def test_a_lone_surrogate_cannot_travel() -> None:
    with pytest.raises(CodecError, match="surrogates not allowed"):
        encode(["\ud800"])


def test_a_message_that_lost_a_field_cannot_travel() -> None:
    value = WirePair(1)
    del value.first
    with pytest.raises(CodecError, match=r"cannot encode a message without all of its fields: .*'first'"):
        encode(value)


def loop_of_lists() -> object:
    value: list[Any] = []
    value.append(value)
    return value


def loop_of_dicts() -> object:
    value: dict[Any, Any] = {}
    value[1] = value
    return value


def loop_of_messages() -> object:
    value = WirePair(None)
    value.second = [value]
    return value


@pytest.mark.parametrize("make", [loop_of_lists, loop_of_dicts, loop_of_messages])
def test_a_value_that_contains_itself_is_an_error(make: Any) -> None:
    with pytest.raises(CodecError, match="nested more than 100 deep or contains itself"):
        encode(make())


@pytest.mark.parametrize("kind", ["list", "tuple", "dict", "keys", "message"])
def test_what_can_be_encoded_can_be_decoded_however_deep(kind: str) -> None:
    deepest = nested(kind, LEVELS)
    data = encode(deepest)
    assert exact(decode(data)) == exact(deepest)
    assert encode(decode_record(data)) == data
    for levels in (LEVELS + 1, 10 * LEVELS, 100 * LEVELS):
        with pytest.raises(CodecError, match="nested more than 100 deep or contains itself"):
            encode(nested(kind, levels))


def test_deep_nesting_behind_a_bad_part_does_not_hide_it() -> None:
    with pytest.raises(CodecError, match=r"cannot encode value\[0\]: a lock"):
        encode([BAD, nested("list", 10 * LEVELS)])


# ------------------------------------------------------------------ damage

odd_parts = st.one_of(
    st.text(max_size=3),
    st.integers(-(2**63), 2**64 - 1),
    st.sampled_from(["WirePair", "WireColor", "WireStrict", "WireBox", "RED"]),
    st.dictionaries(
        st.sampled_from(["first", "items", "content", "value", "names"]), st.integers(0, 9) | st.text(max_size=2)
    ),
)
odd_contents = st.one_of(
    st.binary(max_size=20), values.map(encode), st.lists(odd_parts, max_size=4).map(msgspec.msgpack.encode)
)


def read_both_ways(data: bytes) -> None:
    for read in (decode, decode_record):
        with contextlib.suppress(CodecError):
            read(data)


@pytest.mark.slow
@given(st.binary(max_size=80))
@settings(max_examples=250)
@example(b"")
@example(b"\xdd\xff\xff\xff\xff")
@example(b"\xdf\xff\xff\xff\xff")
@example(b"\xc9\xff\xff\xff\xff\x01")
@example(b"\x91" * 100_000)
@example(b"\x81\xa1a" * 100_000)
@example(b"\xa2\xff\xff")
def test_random_bytes_give_a_value_or_a_codec_error(data: bytes) -> None:
    read_both_ways(data)


@pytest.mark.slow
@given(st.integers(-128, 127), odd_contents)
@settings(max_examples=250)
def test_extensions_with_odd_contents_give_a_value_or_a_codec_error(code: int, content: bytes) -> None:
    read_both_ways(extension(code, content))


@pytest.mark.slow
@given(values, st.data())
@settings(max_examples=250)
def test_a_flipped_bit_gives_a_value_or_a_codec_error(value: Any, data: Any) -> None:
    damaged = bytearray(encode([value, WireStrict([1])]))
    for _ in range(data.draw(st.integers(1, 3))):
        bit = data.draw(st.integers(0, 8 * len(damaged) - 1))
        damaged[bit // 8] ^= 1 << bit % 8
    read_both_ways(bytes(damaged))


@pytest.mark.slow
@given(values)
@settings(max_examples=50)
def test_bytes_that_are_cut_short_or_too_long_are_an_error(value: Any) -> None:
    data = encode(value)
    for damaged in (data[:-1], data[: len(data) // 2], data + b"\xc0"):
        with pytest.raises(CodecError, match=r"damaged message of \d+ bytes"):
            decode(damaged)


def test_bytes_that_are_nested_too_deeply_are_an_error() -> None:
    data = b"\xc0"
    for _ in range(3000):
        data = extension(TUPLE, b"\x91" + data)
    for read in (decode, decode_record):
        with pytest.raises(CodecError, match=r"message of \d+ bytes is nested too deeply"):
            read(data)


@pytest.mark.parametrize(
    ("code", "content", "error"),
    [
        (MESSAGE, ["WirePair", {"nope": 1}], "message WirePair does not fit its class"),
        (MESSAGE, ["WirePair", {}], "message WirePair does not fit its class"),
        (MESSAGE, ["WirePair", {1: 2}], "message WirePair does not fit its class"),
        (MESSAGE, ["WirePair", 3], "message WirePair does not fit its class"),
        (
            MESSAGE,
            ["WireStrict", {"items": 3}],
            "message WireStrict does not fit its class: 'int' object has no attribute",
        ),
        (MESSAGE, ["Nobody", {}], "message type Nobody is not registered here"),
        (MESSAGE, ["WirePair"], "malformed message"),
        (MESSAGE, [[], {}], "malformed message"),
        (MESSAGE, [7, {}], "the name of a type must be a string, not int"),
        (ENUM, [None, "RED"], "the name of a type must be a string, not NoneType"),
        (COLUMNS, [1.5, {"first": [1]}], "the name of a type must be a string, not float"),
        (ENUM, ["WireColor", "BLUE"], "enum WireColor has no member BLUE"),
        (ENUM, ["WireColor", []], "malformed message"),
        (ENUM, ["WirePair", "first"], "message type WirePair is no enum here"),
        (ENUM, ["WireBox", "content"], "message type WireBox is no enum here"),
        (DICT, [[[1], 2]], "malformed message"),
        (DICT, 7, "malformed message"),
        (TUPLE, 7, "malformed message"),
        (COLUMNS, ["WirePair", {"first": [1, 2], "second": [3]}], "malformed message"),
        (COLUMNS, ["WirePair", {"first": 1}], "malformed message"),
        (COLUMNS, ["WirePair", {}], "malformed message"),
        (COLUMNS, ["WirePair", {"first": [1], "third": [3]}], "message WirePair does not fit its class"),
        (COLUMNS, ["WireGone", {"first": [1]}], "message type WireGone is not registered here"),
        (99, [], "unknown extension type 99"),
    ],
    ids=lambda value: None if isinstance(value, str) else "",
)
def test_damage_is_described(code: int, content: Any, error: str) -> None:
    with pytest.raises(CodecError) as caught:
        decode(extension(code, msgspec.msgpack.encode(content)))
    assert error in str(caught.value)


def test_a_big_int_of_odd_digits_is_an_error() -> None:
    for digits in (b"", b"zz", b"\xff", b"--1"):
        with pytest.raises(CodecError, match="malformed message"):
            decode(extension(BIG_INT, digits))


@pytest.mark.parametrize("data", [None, "text", 5, [b"x"]], ids=repr)
def test_only_bytes_are_decoded(data: Any) -> None:
    with pytest.raises(CodecError, match=f"decode takes bytes, not {type(data).__name__}"):
        decode(data)


def test_any_bytes_like_object_is_decoded() -> None:
    data = encode([1])
    assert decode(bytearray(data)) == decode(memoryview(data)) == [1]


def test_a_frozendict_can_be_decoded_by_a_process_that_has_never_encoded_one() -> None:
    assert Registry().decoder.decode(encode(frozendict(a=1))) == frozendict(a=1)
