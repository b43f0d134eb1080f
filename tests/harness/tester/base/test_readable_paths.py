"""A printed command names a nearby file by its relative path, and a distant one by its absolute path."""

from __future__ import annotations

from pathlib import Path

import pytest

from tester.base.shell_words import readable


@pytest.mark.parametrize(
    ("start", "expected"),
    [
        ("/home/ann", "lab"),
        ("/home/ann/a/b", "../../lab"),
        ("/home/ann/a/b/c", "/home/ann/lab"),
        ("/srv", "/home/ann/lab"),
    ],
)
def test_only_a_distant_path_is_absolute(start, expected):
    assert readable(Path("/home/ann/lab"), Path(start)) == expected
