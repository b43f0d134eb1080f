"""Nothing private in a course's folder reaches students, unless the instructor says so."""

from __future__ import annotations

import base64
import gzip
import html
import json
import re
import shutil
import subprocess
import tomllib
import zipfile
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_file import load_course
from tester.instructor.release.file_texts import FileTexts
from tester.instructor.release.handouts import command
from tester.instructor.release.handouts.pdf_files import Printout
from tester.instructor.release.own_files import check_own_files
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.spreadsheets.archives import packed, zipped
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import SOLUTION, TESTS

ANSWERS = (ROOT / "docs/teaching/answers/2a.md").read_bytes()
RAFT = (ROOT / "raft/raft.py").read_bytes()

# The word HUSH marks each private text.
RULES = '''\
# HUSH
name = "PUBLIC #1"  # HUSH
notice = """
# no comment
"""
parts = [  # HUSH
    "7A",
]
runs = 1
late.percent_per_day = 10
part.7A = {title = "an echo", packages = ["echo"], due = 2030-10-01T23:59:00Z}
'''
COMMENTS = "\n\n<!-- HUSH [a](7a-exam.pdf) -->\n\n[//]: # (HUSH)\n\n[HUSH]: 2a_rubric.csv\n"
SECRET_TEST = """

# HUSH
@pytest.mark.secret
@part("7A", points=1)
def test_more(solution_cluster):
    expected = len(Path(__file__).with_name("more.json").read_text())  # HUSH
    assert solution_cluster("echo:Server", 1).client("echo:Client").ask() == expected - 6, "wrong"
"""
HANDED_OUT = {
    "course.toml": RULES,
    "docs/grading.md": f"# Ask us{COMMENTS}",
    "docs/handouts/0-rules.md": f"---\nnote: HUSH\n---\n# Rules\n\n`[a](2a_rubric.md)`{COMMENTS}",
    "docs/handouts/7a.md": f"# Echo\n\n[more][] <img width=9 src='7a.svg'>\n\n[more]: ../more.md{COMMENTS}",
    "docs/handouts/7a.svg": '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><!-- HUSH --></svg>',
    "docs/more.md": f"# More\n\n[back](handouts/7a.md), [data](<examples/week 1.csv>), [no](../secret){COMMENTS}",
    "docs/examples/week 1.csv": "1,2",
    "echo/__init__.py": SOLUTION.format(answer="1  # HUSH"),
    "tests/labs/test_7a_echo.py": "from pathlib import Path\nimport pytest\n" + TESTS.format(part="7A") + SECRET_TEST,
}
NAMED = (
    "README.md", "docs/plan.md", "docs/handouts/2a_rubric.csv", "docs/handouts/2a_rubric.md", "docs/handouts/2a.png",
    "docs/handouts/7a-exam.pdf", "docs/handouts/7a-old.zip", "docs/handouts/0-grades.xlsx", "docs/examples/week 2.csv",
    "echo/notes.txt", "raft/raft.py", "tests/labs/more.json", "tests/labs/notes.txt",
)  # fmt: skip
OTHERS = (
    ".env", ".gitignore", "notes.txt", "monday.toml", "pytest.ini", "pyproject.toml", "conftest.py",
    "tests/conftest.py", "docs/handouts/7a.md~", "docs/handouts/7a.md.bak", "docs/handouts/.7a.md.swp", "7A/notes.md",
)  # fmt: skip
FOR_GRADING = {
    "secret": "HUSH-0123456789abcdef",
    "exceptions.csv": "name,part,extension,reason\nann,7A,1,HUSH\n",
    "7A/late.csv": "name,days_late,note\nann,2,HUSH\n",
    "7A/gradebook.csv": "name,7A,note\nann,,HUSH\nbo,,\n",
    "7A/submissions/ann/echo/__init__.py": SOLUTION.format(answer=2),
    "7A/submissions/bo/echo/__init__.py": SOLUTION.format(answer="2  # HUSH"),
}


@pytest.fixture
def course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    files = HANDED_OUT | dict.fromkeys((*NAMED, *OTHERS), "# HUSH\n") | FOR_GRADING
    make_folder(tmp_path, {path: text.encode() for path, text in files.items()})


def succeed(line: str) -> str:
    code, printed = run_tester(*line.split())
    assert code == 0, printed
    return printed


def readable(file: Path) -> bytes:
    if zipfile.is_zipfile(file):
        with zipfile.ZipFile(file) as archive:
            return b"\n".join(map(archive.read, archive.namelist()))
    content = file.read_bytes()
    if content.startswith(b"%PDF"):
        return subprocess.run(["pdftotext", file, "-"], capture_output=True, check=True).stdout
    return b"\n".join([content, *map(base64.b64decode, re.findall(rb'base64,([\w+/=]+)"', content))])


def check_only_public(*patterns: str) -> None:
    """Checks that the files of each pattern have the public mark, which shows that they were read, but no other."""
    for pattern in patterns:
        text_by_file = {file: readable(file) for file in Path().glob(pattern) if file.is_file()}
        assert any(b"PUBLIC #1" in text for text in text_by_file.values()), pattern
        assert [file for file, text in text_by_file.items() if b"HUSH" in text] == []


def advice_in(printed: str) -> str:
    [advice] = re.findall(r"`(publish = .*?)`", printed)
    return advice


def listed_in(printed: str) -> set[str]:
    return set(re.findall(r"^  (.*?) \(no", printed, re.MULTILINE))


@pytest.mark.slow
def test_no_private_text_reaches_students_or_git(course, monkeypatch):
    monkeypatch.setattr(command, "weasy_printer", lambda: lambda page: Printout(page.encode, end=1.0))

    succeed("grade --workers 1 --allow-unsandboxed")
    succeed("gradebook --parts 7A")
    succeed("gradescope")
    release = succeed("release")
    handouts = succeed("handouts")

    check_only_public("lab/**/*", "handouts/**/*", "handouts/*.pdf", "grades/submissions/ann/**/*")
    assert tomllib.loads(Path("lab/course.toml").read_text()) == tomllib.loads(RULES)
    assert listed_in(release) == HANDED_OUT.keys()
    assert listed_in(handouts) == {path for path in HANDED_OUT if path.startswith("docs/")}
    for printed in (release, handouts):
        assert [path for path in NAMED if path not in printed] == []
        assert "each test runs once (set by `runs` in course.toml)" in printed

    subprocess.run(["git", "init", "-q"], check=True)
    taken = subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], text=True).splitlines()
    assert {"course.toml", "seeds.fingerprint"} < {*taken}
    assert [path for path in taken if path.startswith(("secret", "grades/", "autograder", "7A/upload"))] == []


@pytest.mark.weekly
def test_a_lab_has_nothing_of_a_later_part(course):
    later_part = {
        "docs/handouts/7b.md": b"# HUSH\n\n[slides](../slides.txt)",
        "docs/handouts/2b-notes.md": b"# HUSH",
        "docs/slides.txt": b"HUSH",
        "later/__init__.py": SOLUTION.format(answer=1).replace("Client", "HUSH").encode(),
        "tests/labs/test_7b_later.py": TESTS.format(part="7B").encode() + b"\nHUSH = lambda: open('later.json')\n",
        "tests/labs/later.json": b"HUSH",
    }
    rules = """
        part.7B = {title = "later", packages = ["later"]}
    """
    make_folder(Path(), later_part | {"course.toml": (RULES + rules).encode()})
    Path("docs/grading.md").write_text("# Ask us\n\n![a figure of another part](figures/raft_log.svg)")

    release = succeed("release")
    succeed("handouts --no-pdf")

    check_only_public("lab/**/*", "handouts/**/*")
    assert listed_in(release) == HANDED_OUT.keys()
    assert [path for path in later_part if re.search(f"students do not get.*{path}", release)] == []
    assert "is up to date" in succeed("update lab"), "what stays back is no difference from the course"


@pytest.mark.weekly
@pytest.mark.skipif(not shutil.which("pdftotext"), reason="there is no pdftotext here: apt-get install poppler-utils")
def test_no_private_text_is_in_the_real_pdf_files(course):
    succeed("handouts")
    check_only_public("handouts/*.pdf")


@pytest.mark.slow
def test_answers_and_solutions_are_recognised_in_any_wrapping(tmp_path):
    files = {
        "docs/hints.txt": b" ".join(ANSWERS.upper().split()[20:45]),
        "docs/utf-16.txt": ANSWERS.decode().encode("utf-16"),
        "docs/word.docx": zipped({"word/document.xml": ANSWERS.replace(b" ", b" </w:t><w:t>")}),
        "docs/notes.ipynb": json.dumps({"source": ANSWERS.decode().splitlines(keepends=True)}).encode(),
        "docs/nested.png": zipped({"a": packed({"b": zipped({"c": RAFT})}, ".tar.xz")}),
        "docs/code.html": html.escape(RAFT.decode()).replace(" ", "<b> </b>").encode(),
        "tests/labs/cases.gz": gzip.compress(ANSWERS),
        "echo/consensus.py": RAFT,
    }
    questions = {"docs/questions.md": (ROOT / "docs/handouts/2a.md").read_bytes()}
    rules = tmp_path / "course.toml"

    with pytest.raises(UsageError) as refusal:
        check_own_files(load_manifest(ROOT), load_course(None), (), files | questions)

    advice = advice_in(str(refusal.value))
    assert [*tomllib.loads(advice)["publish"]] == sorted(files)
    rules.write_text(f"[instructor]\n{advice}")
    check_own_files(load_manifest(ROOT), load_course(rules), (), files | questions)


@pytest.mark.weekly
def test_an_instructor_can_publish_answers_and_solutions(course):
    files = {"docs/handouts/7a-answers.md": ANSWERS + b"\n````\n" + RAFT + b"````\n", "echo/consensus.py": RAFT}
    make_folder(Path(), files)
    Path("course.toml").write_text(RULES.replace("2030", "2020") + f"instructor.publish = {[*files]}")

    for line in ("release", "handouts --no-pdf", "update lab --course course.toml"):
        assert "7a-answers.md (listed under `publish`)" in succeed(line)
    assert Path("lab/echo/consensus.py").read_bytes() == RAFT
    assert "Answers for part 2A" in Path("handouts/7a-answers.html").read_text(encoding="utf-8")


def remarks_in(printed: str) -> dict[str, str]:
    return dict(re.findall(r"^  (\S+) \((.*)\)$", printed, re.MULTILINE))


def leave_in_the_lab(what: str) -> str:
    """Puts something private into the released lab, and returns its path there."""
    own_solution, secret_test = Path("echo/__init__.py").read_bytes(), Path("tests/labs/test_7a_echo.py").read_bytes()
    path, content = {
        "an unknown solution": ("raft/raft.py", b"class Raft:\n    'raftlab does not know this'\n"),
        "an editor's backup": ("raft/raft.py.orig", b"class Raft: ..."),
        "a mutant": ("try/raft/log.py", (ROOT / "raft/log.py").read_bytes().replace(b"<=", b"<")),
        "the course's solution": ("echo/__init__.py", own_solution),
        "answers in a handout": ("docs/handouts/7a.md", ANSWERS),
        "a hidden archive": (".backup/.old.zip", zipped({"a": RAFT})),
        "a secret test": ("tests/labs/old.txt", secret_test),
        "the full package": (".venv/lib/python3.12/site-packages/tester/instructor/cli.py", b""),
    }[what]
    make_folder(Path("lab"), {path: content, ".venv/pyvenv.cfg": b""})
    return ".venv" if what == "the full package" else path


@pytest.mark.slow
@pytest.mark.parametrize(
    "what",
    [
        "an unknown solution", "an editor's backup", "a mutant", "the course's solution", "answers in a handout",
        "a hidden archive", "a secret test", "the full package",
    ],
)  # fmt: skip
def test_a_lab_with_something_private_is_updated_only_on_purpose(course, what):
    succeed("release")
    path = leave_in_the_lab(what)
    Path("course.toml").write_text(RULES.replace("PUBLIC", "NEW"))
    before = files_in("lab")

    code, printed = run_tester("update", "lab", "--course", "course.toml")

    assert (code, f'publish = {{"{path}" = ' in printed, files_in("lab")) == (2, True, before), printed
    Path("course.toml").write_text(f"{RULES}instructor.{advice_in(printed)}")
    succeed("update lab --course course.toml")


@pytest.mark.slow
def test_a_solution_in_the_history_of_the_lab_is_found(course):
    succeed("release --git")
    git = "git -c user.name=a -c user.email=a@localhost"
    steps = f"cp {ROOT}/raft/raft.py raft/ && {git} commit -qam oops && {git} revert --no-edit HEAD"
    subprocess.run(steps, shell=True, cwd="lab", check=True, capture_output=True)
    code, printed = run_tester("update", "lab")
    assert (code, "has solution code in its history" in printed) == (2, True)


@pytest.mark.slow
@pytest.mark.parametrize("fate", ["deleted", "made secret"])
def test_a_withdrawn_test_leaves_no_copy(course, fate):
    test = Path("tests/labs/test_7a_more.py")
    imports = "import pytest\nfrom tester.testing import part\n"
    test.write_text(imports + '@part("7A", points=1)\ndef test_it(lab_run): "HUSH"')
    succeed("release")
    make_folder(Path("lab"), {"tests/labs/__pycache__/test_7a_more.pyc": test.read_bytes()})
    if fate == "deleted":
        test.unlink()
    else:
        test.write_text(test.read_text().replace("@part", "@pytest.mark.secret\n@part"))

    assert run(ROOT, "tester update lab", folder=Path())[1] == 0  # this process has imported the old test

    check_only_public("lab/**/*")


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("first", "again", "file"),
    [
        ("release", "release --force", "lab/more.txt"),
        ("release", "update lab --course course.toml --dry-run", "lab/more.txt"),
        ("handouts --no-pdf", "handouts --no-pdf", "handouts/more.txt"),
    ],
)
def test_each_command_looks_at_the_folder_that_students_get(course, first, again, file):
    assert "more.txt" not in succeed(first)
    Path(file).write_text("ask Bo")
    assert "added to" in remarks_in(succeed(again))["more.txt"]
    Path(file).write_bytes(ANSWERS)
    code, printed = run_tester(*again.split())
    assert (code, "more.txt contains an answer" in printed) == (2, True)


@pytest.mark.slow
def test_an_archive_with_a_secret_test_is_handed_out_only_on_purpose(course):
    archive = zipped({"echo.py": Path("tests/labs/test_7a_echo.py").read_bytes()})
    make_folder(Path("docs"), {"tests.zip": archive, "handouts/7a-more.md": b"[tests](../tests.zip)"})

    code, printed = run_tester("release")
    assert (code, "contains the secret test test_more" in printed) == (2, True)

    Path("course.toml").write_text(f"{RULES}instructor.publish = ['docs/tests.zip']")
    code, printed = run_tester("release")
    assert (code, "part 7A can earn points" in printed) == (2, True)

    Path("course.toml").write_text(f"{RULES}instructor.{advice_in(printed)}")
    assert remarks_in(succeed("release"))["docs/tests.zip"] == "listed under `publish`"


@pytest.mark.slow
def test_a_copy_of_a_file_that_stays_back_is_refused(course):
    originals = ("tests/labs/more.json", "docs/handouts/2a_rubric.md", "grades/class.csv", "course.toml")
    make_folder(Path(), {path: f"what only {path}\nis meant to have".encode() for path in originals[:-1]})
    copies = {f"{number}.zip": zipped({"a": Path(path).read_bytes()}) for number, path in enumerate(originals)}
    links = "".join(f"[a](../{name})\n" for name in copies)
    quotation = SECRET_TEST.splitlines()[-1]
    make_folder(Path("docs"), copies | {"handouts/7a-more.md": f"{links}\n{quotation}\n".encode()})

    code, printed = run_tester("release")

    assert code == 2
    for number, path in enumerate(originals):
        assert f"docs/{number}.zip contains a copy of your private file {path}" in printed
    assert "7a-more.md contains a line of a secret test" in printed


@pytest.mark.slow
def test_a_page_that_stays_back_for_its_spelling_is_named_with_the_right_one(course):
    make_folder(Path("docs/handouts"), {"2B-notes.md": b"# Notes", "2b_tips.md": b"# Tips"})
    printed = succeed("release")
    assert re.findall(r"call it docs/handouts/(\S+)", printed) == ["2b-notes.md", "2a-rubric.md", "2b-tips.md"]
    assert not Path("lab/docs/handouts/2B-notes.md").exists()


@pytest.mark.slow
def test_the_secret_is_recognised_in_an_archive(course):
    files = {"docs/all.zip": zipped({"a": Path("secret").read_bytes()})}
    with pytest.raises(UsageError, match="contain your secret"):
        check_own_files(load_manifest(ROOT), load_course(Path("course.toml")), (), files)


@pytest.mark.parametrize(
    ("content", "is_complete"),
    [
        (zipped({"a": b"text"}), True),
        (zipped({"a": b"text", "b": b"\x89PNG"}), False),
        (zipped({"a": b"text"})[:-9], False),
        (gzip.compress(b"text")[:-9], False),
        (b"%PDF-1.7", False),
    ],
    ids=["texts", "a picture", "a truncated zip", "a truncated gzip", "pdf"],
)
def test_only_a_file_that_was_read_whole_counts_as_checked(content, is_complete):
    assert FileTexts("file", content).is_complete == is_complete
