"""A server that misses a file of the user's project is told how to get it."""

from __future__ import annotations

import pytest

CASES = {
    "open('settings.ini')": True,
    "open(os.path.abspath('settings.ini'))": True,
    "open('./conf/node.ini')": True,
    "open('conf/new.ini', 'w')": True,
    "os.listdir('conf')": True,
    "open(os.path.dirname(__file__) + '/conf/node.ini')": True,
    "sqlite3.connect('data/x.db')": True,
    "sqlite3.connect('file:settings.ini?mode=ro', uri=True)": True,
    "open('nowhere.ini')": False,
    "open('')": False,
    "os.mkdir('conf'); open('conf/new.ini')": False,
    "sqlite3.connect('/tmp')": False,
}


@pytest.mark.parametrize(("statement", "has_hint"), CASES.items())
def test_the_error_names_the_option_files_if_that_would_help(project, shells, statement, has_hint):
    (project.root / "conf").mkdir(exist_ok=True)
    (project.root / "conf" / "node.ini").touch()
    (project.root / "settings.ini").touch()
    lines = f"""
        import sqlite3
        try:
            {statement}
        except (FileNotFoundError, sqlite3.OperationalError) as error:
            result = "files=" in str(error)
    """

    assert shells().server(0).run(lines) is has_hint
