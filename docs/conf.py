"""Configures Sphinx, which builds the site: `make docs`.

docs/**/*.md --on_source adds what only a browser can show--> Sphinx --> docs/_build/html
docs/timelines.py --> timelines/NAME.html, in iframes        docs/_build/handouts/*.pdf, if made --> print/

The build fails if a file has lines of the solutions. Only the pages in `QUOTING` may have a few.
"""

from __future__ import annotations

import functools
import gc
import os
import re
import shutil
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from sphinx.errors import ExtensionError

DOCS = Path(__file__).parent
sys.path.insert(0, str(DOCS))
sys.path.insert(0, str(DOCS.parent))

import navigation  # noqa: E402  (found by the lines above)
import timelines  # noqa: E402

from tester.instructor.release.handouts.story_runs import TIMELINES, TOLD_REPORT, frame  # noqa: E402
from tester.instructor.release.page_checks import leaks_in_pages  # noqa: E402
from tester.instructor.release.release_rules import load_manifest  # noqa: E402

# The trees of all pages live until the end. By default, searching them for garbage takes a sixth of the time.
gc.set_threshold(200_000)

project = "raftlab"
author = "the raftlab authors"
copyright = "the raftlab authors"
release = tomllib.loads((DOCS.parent / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]

extensions = ["myst_parser", "sphinx.ext.autodoc", "sphinx.ext.napoleon"]
exclude_patterns = ["_build", "examples"]
suppress_warnings = ["myst.header"]  # sections of the gallery's pages do not begin at the first level

myst_enable_extensions = ["colon_fence", "deflist"]
myst_heading_anchors = 3

autodoc_member_order = "bysource"
autodoc_typehints = "signature"
autodoc_preserve_defaults = True
autodoc_use_type_comments = False
python_use_unqualified_type_names = True
python_maximum_signature_line_length = 88
napoleon_numpy_docstring = False
napoleon_use_ivar = True
default_role = "code"
highlight_language = "text"  # docstrings have drawings, not Python, in their literal blocks

# These names have no page here. Python's own documentation would need a network. Type variables and internal modules
# are not documented on the site.
nitpick_ignore_regex = [
    (r"py:.*", r"(collections\.abc|contextlib|os|pathlib|queue|types|typing)\..*"),
    (r"py:.*", r"collections\.abc\.Callable\[\["),
    (r"py:class", r"labrpc\.[a-z_]+\..*|Coordinator|Recorder|StepMachines|True|False"),
    (
        r"py:class",
        r"tester\.(clusters\.(clerks|commit_cuts|examining|own)|report)\..*|MessageCut|Printed|Model|Operation",
    ),
    (r"py:class", r"[A-Z]"),  # type parameters
    (r"py:class", r"txnkv\.(rpc\..*|clerk\.Result)"),
]

html_theme = "furo"
html_title = "raftlab"
html_copy_source = False
html_show_sphinx = False
html_static_path = ["../tester/instructor/release/handouts/static"]
html_css_files = ["site.css"]
html_theme_options = {"navigation_with_keys": True}

HANDOUTS = DOCS / "_build" / "handouts"
"""Where `make docs` writes the handouts for printing."""

QUOTING = re.compile(r"gallery/(?!README).*|reference/(mapreduce|raft|kvraft|shardkv|txnkv)")
"""The pages that quote the solutions: in reports and diffs, or as docstrings."""

_GALLERY_PICTURE = re.compile(r"^!\[[^\]]*\]\((?P<name>[\w-]+)\.svg\)$", re.MULTILINE)


def on_config(app: Any, config: Any) -> None:
    """Arranges the sidebar."""
    released = load_manifest(DOCS.parent).released()
    pages = {file.relative_to(DOCS).with_suffix("").as_posix() for file in DOCS.rglob("*.md")}
    students_pages = {page for page in pages if f"docs/{page}.md" in released}
    config.branches = navigation.branches(pages, students_pages)


def on_source(app: Any, docname: str, source: list[str]) -> None:
    """Adds what a page of Markdown cannot have elsewhere: the navigation, interactive runs and links to the PDFs."""
    text = source[0]
    run = functools.partial(_frame, Path(app.outdir) / TIMELINES)
    if docname == "gallery/README":
        pages = "\n".join(re.findall(r"^\| \d+ \| \[[^\]]+\]\(([\w-]+)\.md\)", text, re.MULTILINE))
        text += f"\n```{{toctree}}\n:hidden:\n\n{pages}\n```\n"
    elif docname.startswith("gallery/"):
        text = _GALLERY_PICTURE.sub(lambda found: run(found["name"], "Look into this run") + found[0], text)
    elif docname.startswith("handouts/"):
        text = TOLD_REPORT.sub(lambda found: found[0] + "\n" + run(found["name"], "Look into the whole run"), text)
        name = docname.removeprefix("handouts/")
        if (HANDOUTS / f"{name}.pdf").exists():
            text = re.sub(r"\A(# .*\n)", rf"\1\n{_print_link(name)}", text)
    elif docname == "index" and (HANDOUTS / "all.pdf").exists():
        link = '<a href="print/all.pdf">all handouts as one PDF</a>'
        text = text.replace("<!-- print -->", f'<p class="print">To print: {link}.</p>')
    source[0] = navigation.with_toctree(docname, text, app.config.branches)


def _frame(folder: Path, name: str, title: str) -> str:
    """An iframe that shows the page of a run."""
    return frame(name, title, has_history=(folder / f"{name}-history.html").exists(), top="../")


def _print_link(name: str) -> str:
    return f'<p class="print">To print: <a href="../print/{name}.pdf">PDF</a></p>\n\n'


_sentences: dict[str, list[str]] = {}


def on_docstring(app: Any, what: str, name: str, obj: Any, options: Any, lines: list[str]) -> None:
    """Makes literal blocks of indented drawings and code in docstrings. It runs before napoleon."""
    lines[:] = list(_with_literal_blocks(lines))
    for number, line in enumerate(lines[:-1]):
        if line == "Returns:":  # an empty type, or napoleon takes the words before the first colon for one
            lines[number + 1] = re.sub(r"^( +)", r"\1: ", lines[number + 1])
    _sentences[name] = list(lines)


def on_parsed_docstring(app: Any, what: str, name: str, obj: Any, options: Any, lines: list[str]) -> None:
    """Restores the docstrings of attributes after napoleon, which takes a text before a colon for a type."""
    if what in ("attribute", "data", "property"):
        lines[:] = _sentences[name]


def _with_literal_blocks(lines: list[str]) -> Iterator[str]:
    in_text, in_block = False, False
    for before, line in zip(["", *lines], lines, strict=False):
        indented = line.startswith("    ")
        if line.strip() and not indented:
            in_text, in_block = True, False
        elif indented and not before.strip() and in_text and not in_block:
            yield from ("::", "")
            in_block = True
        if not line.strip() or not indented or in_block:
            yield line
            continue
        in_text = False  # a section such as `Args:`, which napoleon reads
        yield line


def on_start(app: Any) -> None:
    """Writes the pages of runs, unless RAFTLAB_NO_TIMELINES is set, which saves a third of the time."""
    if app.builder.name == "html" and not os.environ.get("RAFTLAB_NO_TIMELINES"):
        timelines.write(Path(app.outdir))


def on_finished(app: Any, error: Exception | None) -> None:
    """Copies the handouts for printing into the site, and checks the whole site."""
    if error is not None or app.builder.name != "html":
        return
    out = Path(app.outdir)
    for file in HANDOUTS.glob("*.pdf"):
        (out / "print").mkdir(exist_ok=True)
        shutil.copy(file, out / "print")
    built = (file for file in out.rglob("*") if file.is_file() and not file.is_relative_to(app.doctreedir))
    files = {file.relative_to(out).as_posix(): file.read_bytes() for file in built}
    quoting = [name for name in files if QUOTING.fullmatch(name.removesuffix(".html"))]
    wrong = leaks_in_pages(DOCS.parent, files, quoting)
    for name in wrong:
        (out / name).unlink()
    if wrong:
        found = "\n".join(wrong.values())
        raise ExtensionError(f"these files were removed from the site; remove the links or quotes in docs/:\n{found}")


def setup(app: Any) -> None:
    app.add_config_value("branches", {}, "env")  # if the sidebar changes, Sphinx reads all pages again
    app.connect("config-inited", on_config)
    app.connect("builder-inited", on_start)
    app.connect("source-read", on_source)
    app.connect("autodoc-process-docstring", on_docstring, priority=400)  # napoleon has 500
    app.connect("autodoc-process-docstring", on_parsed_docstring, priority=600)
    app.connect("build-finished", on_finished)
