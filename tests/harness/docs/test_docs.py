"""What the README and the pages of docs say: commands and Python run, stories are today's, handouts are whole."""

from __future__ import annotations

import contextlib
import getpass
import importlib.util
import io
import re
import runpy
import shlex
import shutil
import sys
import textwrap
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from tester.engine.graded import graded_tests
from tester.parts import PACKAGES, PARTS
from tests.harness.docs.documents import (
    DOCS,
    GALLERY,
    OWN,
    PAGES,
    ROOT,
    Block,
    blocks_of,
    check,
    commands_of,
    differs,
    of_kind,
    run,
)
from tests.harness.students_labs import students_lab

MOST_NOT_RUN = 7

CLUSTERS = {
    "cluster",
    "nodes",
    "files",
    "dask",
    "in the background",
    "failed",
    "example",
    "gradescope",
    "course",
    "term",
}
"""What test_docs_clusters.py runs."""


# ------------------------------------------------------------------ commands


def finished_lab(tree: Path) -> Path:
    """Makes `tree` the lab of a student whose work is done: tests and pages, and the reference as the work."""
    tree.mkdir()
    for name in ("raft", "kvraft", "shardkv", "txnkv", "mapreduce", "docs", "tests/labs"):
        shutil.copytree(ROOT / name, tree / name, ignore=shutil.ignore_patterns("__pycache__", "_build"))
    for name in ("labrpc", "tester"):
        (tree / name).symlink_to(ROOT / name)
    for name in ("pyproject.toml", "tests/scenario.py"):
        shutil.copy(ROOT / name, tree / name)
    return tree


@pytest.fixture(scope="module")
def student_tree(tmp_path_factory) -> Path:
    return finished_lab(tmp_path_factory.mktemp("student") / "lab")


@pytest.fixture(scope="module")
def skeleton(tmp_path_factory) -> Path:
    """What students are given."""
    return students_lab(tmp_path_factory.mktemp("release") / "lab")


@pytest.mark.slow
@pytest.mark.parametrize("block", of_kind("console"), ids=Block.test_id)
def test_what_a_page_says_is_printed(block, student_tree):
    check(student_tree, block)


@pytest.mark.slow
@pytest.mark.parametrize("block", of_kind("console", "collected only"), ids=Block.test_id)
def test_what_takes_long_selects_tests(block, run_pytest):
    for command in commands_of(block):
        program, *arguments = shlex.split(command.text)
        assert program == "pytest"
        assert run_pytest(*arguments, "--collect-only", "-qq", tests=str(ROOT / "tests" / "labs")).ret == 0


@pytest.mark.slow
@pytest.mark.parametrize("block", of_kind("console", "tree"), ids=Block.test_id)
def test_what_a_page_says_is_printed_before_anything_is_written(block, skeleton):
    assert block.said == "skeleton"
    check(skeleton, block)


@pytest.mark.slow
@pytest.mark.parametrize("block", of_kind("console", "project"), ids=Block.test_id)
def test_what_a_page_says_is_printed_in_another_project(block, tmp_path):
    """Only the first block of the tutorial may start workers: that takes longer than the runs."""
    name, _, diff = block.said.partition(", ")
    folder = Path(shutil.copytree(DOCS / "examples" / name, tmp_path / "project"))
    if diff:
        assert run(ROOT, f"git apply {diff}", folder=folder) == ("", 0)
    is_first = block == next(each for each in of_kind("console", "project") if each.page == DOCS / "simulator/index.md")
    check(ROOT, block, folder=folder, added={} if is_first else {"PYTEST_ADDOPTS": "-n 0"})


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", sorted({file.relative_to(DOCS).parts[1] for file in DOCS.glob("examples/*/**/test_*.py")})
)
def test_an_example_loads_in_its_own_folder(name):
    """Other tests run a copy. Inside the checkout, pytest would also find the lab's own settings."""
    command = "pytest --collect-only -p no:cacheprovider"
    printed, exit_code = run(ROOT, command, folder=DOCS / "examples" / name, added={"PYTHONDONTWRITEBYTECODE": "1"})
    assert exit_code == 0, printed


def test_few_blocks_are_not_run_and_each_says_why():
    left_out = of_kind("console", "not run") + of_kind("python", "not run")
    assert len(left_out) <= MOST_NOT_RUN, [str(block) for block in left_out]
    for block in left_out:
        assert len(block.said.split()) >= 3, f"{block} is not run, and does not say why"


def test_every_mark_is_known():
    marks = {
        "console": {"", "tree", "collected only", "not run", "story", "project", *CLUSTERS},
        "python": {"", "fragment", "file", "not run", "cluster"},
        "diff": {"", "file"},
        "text": {"", "printed", "file", "demo"},
    }
    for block in OWN:
        assert block.mark in marks.get(block.kind, {block.mark}), f"{block} has the comment {block.mark!r}"


@pytest.mark.weekly
def test_a_page_of_the_gallery_can_be_followed(tmp_path_factory):
    """The others have the same commands, but for names and seeds."""
    shapes = set()
    for page in sorted(GALLERY.glob("*.md")):
        for block in blocks_of(page):
            if block.kind == "console":
                planted = re.escape(page.stem)
                shape = re.sub(r"tests/labs/\S+|--seed \d+", "", re.sub(planted, "NAME", block.text))
                shapes.add(shape)
    assert len(shapes) == 1, shapes
    tree = tmp_path_factory.mktemp("checkout")
    for name in ("raft", "kvraft", "docs", "labrpc", "tester", "tests", "pyproject.toml"):
        (tree / name).symlink_to(ROOT / name)
    [block] = [block for block in blocks_of(GALLERY / "double-vote.md") if block.kind == "console"]
    codes = [run(tree, command.text)[1] for command in commands_of(block)]
    assert codes == [0, 1, 1], "it is planted, and caught twice"


# ------------------------------------------------------------------ Python


@pytest.mark.parametrize("block", of_kind("python"), ids=Block.test_id)
def test_python_on_a_page_runs(block, monkeypatch):
    page = ModuleType("page")
    monkeypatch.setitem(sys.modules, "page", page)
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        exec(compile(block.text, str(block), "exec"), page.__dict__)
    following = OWN[OWN.index(block) + 1 :][:1]
    if following and following[0].mark == "printed":
        assert printed.getvalue() == following[0].text


def python_outside_of_blocks(text: str) -> list[str]:
    """Returns the lines of Python that no test reads, because they are only indented or are fenced as text."""
    rest = re.sub(r"^```(?:python|console|diff)\n.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    statement = r"from [\w.]+ import .+|import [\w.]+|(?:def|class) \w+.*:|(?:\w+ = )?[\w.]+\([^>\n]*\)(?: +#.*)?"
    return re.findall(rf"^ *({statement})$", rest, re.MULTILINE)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_all_python_on_a_page_is_in_blocks_that_are_tested(page):
    assert python_outside_of_blocks(page.read_text(encoding="utf-8")) == [], "put it into a ```python block"


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("Run:\n\n    from a import b\n    c = b(Path())\n", ["from a import b", "c = b(Path())"]),
        ("```text\nb(1)  # a remark\n```\n", ["b(1)  # a remark"]),
        ("```python\nimport a\n```\n\n    make test\n", []),
    ],
    ids=["indented", "fenced as text", "fenced as Python"],
)
def test_python_that_no_test_would_run_is_found(text, found):
    assert python_outside_of_blocks(text) == found


def test_what_is_printed_follows_what_prints_it():
    for number, block in enumerate(OWN):
        if block.mark == "printed":
            before = OWN[number - 1]
            assert (before.kind, before.page) == ("python", block.page), f"{block} follows {before}"


@pytest.mark.parametrize("block", of_kind("python", "fragment"), ids=Block.test_id)
def test_python_that_is_a_fragment_compiles(block):
    compile("def fragment():\n" + textwrap.indent(block.text, "    "), str(block), "exec")


@pytest.mark.parametrize(
    "block", [each for kind in ("python", "diff", "text", "toml") for each in of_kind(kind, "file")], ids=Block.test_id
)
def test_what_is_from_a_file_is_in_it(block):
    assert block.text in (ROOT / block.said).read_text(encoding="utf-8")


# ------------------------------------------------------------------ stories


@pytest.fixture(scope="module")
def stories() -> ModuleType:
    """docs/stories.py."""
    spec = importlib.util.spec_from_file_location("stories", DOCS / "stories.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules["stories"] = module
    spec.loader.exec_module(module)
    return module


@pytest.mark.slow
def test_stories_are_what_their_runs_show_today(stories):
    old = [
        str(file.relative_to(ROOT))
        for file, text in stories.made_files().items()
        if not file.exists() or file.read_text(encoding="utf-8") != text
    ]
    assert not old, f"make stories writes {', '.join(old)} anew; read the prose around it again"


@pytest.mark.parametrize("page", sorted((DOCS / "handouts").glob("*.md")), ids=lambda page: page.stem)
def test_each_time_and_clerk_that_a_story_names_is_in_what_is_shown(page):
    text = page.read_text(encoding="utf-8")
    shown = "".join(block.text for block in blocks_of(page))
    for picture in re.findall(r"\]\((\S+\.svg)\)", text):
        shown += (page.parent / picture).read_text(encoding="utf-8")
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    for time in re.findall(r"`(\d+\.\d{3,4})`", prose):
        assert time in shown, f"{page.name} tells of {time}, which its blocks do not show"


@pytest.mark.weekly
@pytest.mark.parametrize(
    "name", ["no-consistency-check", "race", "output-written-in-place", "install-again-overwrites"]
)
def test_a_story_can_be_followed(name, stories, tmp_path):
    """Its commands print what its blocks show, where the mistake is the student's own."""
    [story] = [each for each in stories.load_stories() if each.name == name]
    tree = finished_lab(tmp_path / "lab")
    if not story.is_program:
        story.plant(tree)
    told = [block for block in OWN if block.mark == "story" and block.said.startswith(f"{name}/")]
    assert told
    for block in told:
        check(tree, block)


def test_a_story_that_is_no_longer_so_is_named(stories, monkeypatch):
    monkeypatch.setattr(stories, "load_stories", lambda: [stories.Story("race", "test_total", 7, "deadlock", ())])
    with pytest.raises(stories.UsageError, match=r"story race: test_total with seed 7 says: \d+ times 1 is"):
        stories.made_files()


def test_a_story_is_of_a_mistake_that_the_gallery_does_not_show(stories):
    shown = {page.stem for page in GALLERY.glob("*.json")}
    assert shown
    assert not shown & {story.name for story in stories.load_stories()}


# ------------------------------------------------------------------ handouts


@pytest.mark.parametrize("part", PARTS)
def test_a_handout_tells_of_every_graded_test_and_its_points(part):
    text = (DOCS / "handouts" / f"{part.lower()}.md").read_text(encoding="utf-8")
    told = {
        name: int(points) for name, points in re.findall(r"^[-|] `(test_\w+)` (?:\(|\| )(\d+) ", text, re.MULTILINE)
    }
    assert told == {test.name: test.points for test in graded_tests(part)}


def test_the_table_of_parts_has_the_points_that_a_grading_gives():
    text = (DOCS / "handouts" / "0.md").read_text(encoding="utf-8")
    listed = {part: int(points) for part, points in re.findall(r"^\| \[(\w\w)\].* (\d+) \|$", text, re.MULTILINE)}
    real_clock_only = "test_memory_many_clients"
    graded = {part: sum(test.points for test in graded_tests(part) if test.name != real_clock_only) for part in PARTS}
    assert listed == graded


@pytest.mark.parametrize("part", PARTS)
def test_a_handout_quotes_nothing_of_the_reference(part):
    """No line of 25 characters or more of the reference's code is on it, but for interfaces."""
    text = (DOCS / "handouts" / f"{part.lower()}.md").read_text(encoding="utf-8")
    for file in (file for package in PACKAGES for file in (ROOT / package).glob("*.py")):
        for line in file.read_text(encoding="utf-8").splitlines():
            code = line.strip()
            if len(code) >= 25 and not code.startswith(("def ", "class ", "import ", "from ", '"""', "@")):
                assert code not in text, f"{file.name}: {code}"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_links_within_the_project_lead_somewhere(page):
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    for link in re.findall(r"\]\(([^)\s]+)\)", text):
        if link.startswith(("http://", "https://")):
            assert re.fullmatch(r"https://[a-z0-9.-]+\.[a-z]+(/[^\s<>\"]*)?", link), f"{link} is no address"
            continue
        file, _, anchor = link.partition("#")
        target = page.parent / file if file else page
        assert target.exists(), link
        if anchor and target.suffix == ".md":
            assert anchor in anchors_of(target), f"{link}: there are {', '.join(anchors_of(target))}"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_files_that_a_page_names_exist(page):
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    examples = {f"tests/labs/{path.name}" for path in (DOCS / "examples").iterdir()}  # a copy of the project has them
    named = set(
        re.findall(
            r"`((?:benchmarks|deploy|docs|kvraft|labrpc|mapreduce|raft|shardkv|tester|tests|txnkv)/[\w./-]+)`", text
        )
    )
    made = {path for path in named if "_build" in path or path == "tester/material/"}  # by `make docs` and a build
    assert [path for path in sorted(named - examples - made) if not (ROOT / path).exists()] == []


@pytest.mark.parametrize(
    "page", [page for page in PAGES if "<!-- table: " in page.read_text(encoding="utf-8")], ids=lambda page: page.name
)
def test_generated_tables_are_up_to_date(page):
    text = page.read_text(encoding="utf-8")
    assert runpy.run_path(str(DOCS / "tables" / "fill.py"))["filled"](text) == text, "run: make tables"


def anchors_of(page: Path) -> list[str]:
    """The names of a page's headings, as MyST and GitHub make them."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)
    titles = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles]


def test_the_crosswalk_names_graded_tests_of_every_part_that_mit_has():
    named = re.findall(r"`(test_\w+)`", (DOCS / "crosswalk.md").read_text(encoding="utf-8"))
    parts = {test.name: part for part in PARTS for test in graded_tests(part)}
    assert {parts[name] for name in named} == PARTS.keys() - {"6A", "6B"}


# ------------------------------------------------------------------ the comparison itself


@pytest.mark.parametrize(
    ("shown", "printed", "wrong"),
    [
        (("a", "b"), "a\nb\n", ""),
        (("a", "b"), "a\nx\nb\n", "b"),
        (("a", "…", "b"), "a\nx\ny\nb\n", ""),
        (("a",), "a\nb\n", "the end; but there is more: b"),
        (("a", "…"), "a\nb\n", ""),
        (("… 1 passed …",), "tests/a.py 1 passed in 0.31s\n", ""),
        (("took 0.31s",), "took 0.99s", ""),
        (("…", "b"), "a\nc\n", "b"),
    ],
)
def test_output_is_compared_line_by_line(shown: tuple[str, ...], printed: str, wrong: Any):
    assert differs(shown, printed) == wrong


@pytest.mark.slow
def test_a_command_of_a_page_leaves_the_folders_of_other_pytests_alone(tmp_path):
    old = tmp_path / f"pytest-of-{getpass.getuser()}"
    for number in range(5):
        (old / f"pytest-{number}").mkdir(parents=True)
    (tmp_path / "test_folder.py").write_text("def test_folder(tmp_path):\n    assert tmp_path.is_dir()\n")
    printed, code = run(ROOT, "pytest test_folder.py", folder=tmp_path, added={"TMPDIR": str(tmp_path)})
    assert code == 0, printed
    assert (old / "pytest-0").exists()
