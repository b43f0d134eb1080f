"""A page loses its comments, and nothing that a reader sees."""

from __future__ import annotations

import re

import pytest
from markdown_it import MarkdownIt

from labrpc.errors import UsageError
from tester.instructor.release.page_comments import myst_comments, without_comments
from tests.harness.conftest import ROOT


def cleaned(text: str, path: str = "page.md") -> str:
    return without_comments(path, text.encode()).decode()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a <!-- x --> b<!--x--><!-- x -->", "a  b"),
        ("\ufeff<!-- x\r\n\r\nx -->\r\n# a\r\n", "# a\n"),
        ("a <!-- x\n\n```\nx --> b <!-- x -->", "a  b "),
        ("a ` b\n\nc <!-- x --> `d`", "a ` b\n\nc  `d`"),
        ("`<!--` a <!-- x -->", "`<!--` a "),
        ("- a\n\n    <!-- x -->\n- b\n", "- a\n\n- b\n"),
        ("|a|\n|-|\n<!-- |x| -->\n|b <!-- x | x -->|\n", "|a|\n|-|\n|b |\n"),
        ("<div>\n    <!-- x -->\n</div>", "<div>\n</div>"),
        ("```{note}\na\n<!-- x -->\n```\n", "```{note}\na\n```\n"),
        ("a\n[//]: # (x (x)\nx)\n[comment]: <> 'x'\n[//]: # x\nb", "a\nb"),
        ('[x x]: #\n[//]: x.md\n  "x"\n[//]: x\n\na', "\na"),
        ("<!-- [x] -->\n\n[x]: x.pdf\n", "\n"),
        ("---\n# x\nx: x\n---\n# a", "# a"),
    ],
)
def test_a_comment_is_removed(text, expected):
    assert cleaned(text) == expected


@pytest.mark.parametrize(
    "text",
    [
        "```html\n<!-- a -->\n% ls\n[//]: # (a)\n# a\n```\n",
        "- a\n\n  ~~~\n  <!-- a\n  ~~~\n",
        "a\n\n    <!-- a -->\n    % ls\n",
        "```{code-block} tex\n% a\n```\n",
        "`<!-- a -->`, ``a ` <!-- a -->`` and \\<!-- a -->",
        "10% of\n\\% a",
        "loses 10\n% a day\n\n> % a\n\n- %d\n\n+++ b/raft.py\n",
        "```{.console}\n% tester check\n```\n",
        "```{.html}\n<!-- a -->\n```\n",
        "```{python}\n[//]: # (a)\n```\n",
        '[a][b], ![c] and [top]\n\n[B]: #b "a"\n[c]: c.png\n[top]: #\n',
        "---\na\n\n---\n",
        "<!-- course -->\n> a\n<!-- end -->\n",
    ],
)
def test_what_is_no_comment_stays(text):
    assert cleaned(text) == text


def test_a_line_that_only_myst_would_hide_is_found_outside_of_code():
    page = b"a\n% x\n\\% b\n\n> +++ y\n\n```\n% ls\n```\n"
    assert myst_comments("page.md", page) == ["% x", "+++ y"]


def test_a_picture_loses_its_comments_but_not_its_style():
    style = "<style><!-- a {} --></style>"
    assert cleaned(f"<svg><style/><!-- x -->{style}</svg>", "a.svg") == f"<svg><style/>{style}</svg>"


def test_a_comment_without_an_end_is_an_error():
    with pytest.raises(UsageError, match="never closes"):
        cleaned("a <!-- x\n\nb")


@pytest.mark.weekly
def test_copies_of_our_handouts_look_the_same_without_comments():
    def rendered(text: str) -> str:
        return re.sub(r"<!--.*?-->|\s", "", MarkdownIt().enable("table").render(text), flags=re.DOTALL)

    for page in ROOT.glob("docs/handouts/*.md"):
        text = page.read_text(encoding="utf-8")
        assert rendered(cleaned(text)) == rendered(text), page
