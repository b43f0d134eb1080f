"""`load` reads a file as people save it, and its errors name the file, the field and the remedy."""

import re

import pytest
from msgspec import Struct

from labrpc.errors import UsageError
from tester.base.stored_files import load


class Step(Struct, forbid_unknown_fields=True):
    seed: int


class Sample(Struct, forbid_unknown_fields=True):
    name: str
    title: str
    steps: tuple[Step, ...] = ()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("a.toml", 'title = """grö\r\nße"""\r\n[[steps]]\r\nseed = 3\r\n'),
        ("a.json", '{"title": "grö\\nße",\r\n"steps": [{"seed": 3}]}'),
    ],
    ids=["toml", "json"],
)
def test_a_file_is_read_as_an_editor_saves_it(tmp_path, file, text, encoding):
    (tmp_path / file).write_bytes(text.encode(encoding))

    assert load(tmp_path / file, Sample, name="a") == Sample("a", "grö\nße", (Step(3),))


@pytest.mark.parametrize(
    ("file", "content", "expected"),
    [
        pytest.param("a.toml", None, ": No such file", id="no file"),
        pytest.param("a.toml", 'title = "größe"'.encode("latin-1"), "not UTF-8 .*; save it", id="encoding"),
        pytest.param("a.toml", b"title", "is not TOML: .*; mend it$", id="syntax"),
        pytest.param("a.json", b"[" * 100_000, "is not JSON: .*; mend it$", id="too deep"),
        pytest.param("a.json", b"[]", "`object`.*; mend it$", id="no object"),
        pytest.param("a.toml", b"", "missing .*`title`; mend it$", id="missing"),
        pytest.param("a.toml", b'title = ""\n[[steps]]\nsead = 1', r"`sead`.*steps\[0\]", id="unknown"),
        pytest.param("a.toml", b'title = ""\n[[steps]]\nseed = "1"', r"`int`.*steps\[0\]\.seed", id="type"),
        pytest.param("a.toml", b'title = ""\nname = "b"', "`name` .*; remove it", id="given"),
    ],
)
def test_an_error_names_the_file_and_what_is_wrong(tmp_path, file, content, expected):
    if content is not None:
        (tmp_path / file).write_bytes(content)

    with pytest.raises(UsageError, match=f"^{re.escape(str(tmp_path / file))}.*{expected}"):
        load(tmp_path / file, Sample, remedy="mend it", name="a")
