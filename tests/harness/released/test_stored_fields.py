"""No field of a stored file is renamed or dropped. stored_fields.txt lists them, each after its kind of file."""

import enum
from pathlib import Path

import msgspec

from tests.harness.released.stored_fields import field_lines, names_in

LISTED = set(Path(__file__).with_name("stored_fields.txt").read_text(encoding="utf-8").splitlines())


def test_every_field_that_users_have_stored_is_still_read():
    assert LISTED - set(field_lines()) == set()


def test_every_field_is_listed():
    assert set(field_lines()) - LISTED == set(), "add these to stored_fields.txt, and store a sample at the release"


class Colour(enum.Enum):
    RED = "red"


class Leaf(msgspec.Struct):
    colour: Colour | None = msgspec.field(name="color", default=None)


class Branch(msgspec.Struct, array_like=True, tag=True):
    length: int
    leaves: dict[str, list[Leaf]]


def test_the_names_of_a_stored_type_are_those_in_the_file():
    assert names_in(Branch) == {"Branch", "Branch.1.color", "Branch.1.color.red"}
