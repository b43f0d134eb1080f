"""The comparison with the golden journal hashes notices a changed, a new and a missing run."""

import pytest

from tests.harness.journal_hashes import main

CASE = """<testcase classname="tests.labs.test_2a" name="{}"><properties>
<property name="seed" value="1"/><property name="journal_hash" value="{}"/></properties></testcase>"""


@pytest.mark.parametrize(
    ("runs", "changed"),
    [({"a": "1", "b": "2"}, ""), ({"a": "1", "b": "3"}, "b"), ({"b": "2"}, "a"), ({"a": "1", "b": "2", "c": "3"}, "c")],
    ids=["equal", "changed", "missing", "new"],
)
def test_a_difference_fails_until_the_file_is_rewritten(tmp_path, capsys, runs, changed):
    golden, results = tmp_path / "golden.txt", tmp_path / "results.xml"
    golden.write_text("test_2a.a seed 1\t1\ntest_2a.b seed 1\t2\n")
    results.write_text(f"<testsuite>{''.join(CASE.format(*run) for run in runs.items())}</testsuite>")

    assert main([str(results)], golden) == bool(changed)
    printed = capsys.readouterr().out
    assert "".join(name for name in "abc" if f"test_2a.{name} " in printed) == changed
    assert main([str(results), "--partial"], golden) == (changed in runs)
    assert main([str(results), "--rewrite"], golden) == 0
    assert main([str(results)], golden) == 0
