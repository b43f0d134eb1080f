"""Folders are listed only down to a fixed depth."""

from labrpc.base.folder_walk import MOST_FOLDERS, files_below


def test_the_walk_ends_just_beyond_the_limit(tmp_path):
    files = [tmp_path / ("a/" * depth) / "x.py" for depth in (0, MOST_FOLDERS + 1, MOST_FOLDERS + 2)]
    files[-1].parent.mkdir(parents=True)
    for file in (*files, tmp_path / "x.txt"):
        file.touch()

    assert list(files_below(tmp_path, "*.py")) == files[:2]
