"""Renders the gallery's pages as Markdown and SVG. The output depends only on the given `Exhibit`s."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

from tester.instructor.gallery.exhibit import WIDTH, Exhibit
from tester.instructor.markdown import escaped
from tester.report.timeline import terminal
from tester.report.timeline.terminal_svg import svg

__all__ = ["INDEX", "index", "pages"]

INDEX = "README.md"

_PLANTED = ".raftlab/planted"
_FOLDER = "docs/gallery"

_LEGEND = (
    f"Time runs downwards; the columns show {terminal.LEGEND}. An arrow is a message, drawn when it is sent, "
    "and * marks what the verdict is about."
)

_INDEX = """\
# {count} mistakes

These mistakes are easy to make in a Raft or in a store on it. Each page has a mutant: the reference with one such
mistake. It shows a failing run of a graded test, shrunk to the few faults and decisions that the failure needs. First
read the verdict and look for the cause in the timeline; then read on.

{table}

The pages are made from the runs in the `.json` files. `tester gallery` updates the pages, `tester gallery --search`
searches for new runs, and `tester gallery --check` reports pages that are out of date. Our explanations are in
[entries.toml](entries.toml), and the mistakes in the folder `tests/mutants`.
"""

_PAGE = """\
# {name}

> “{misconception}”

This code {title}. Part {part}; see {section}.

```diff
{difference}
```

## What the tester says

`{test}` catches it under seed {seed}:

> **{verdict}**
{more}
## What the failure needs

{story}

![The timeline of the shrunk run]({mutant}.svg)

{legend}

**What to look for.** {look}

**How to fix it.** {mend}

## See it yourself

```console
$ tester plant {mutant} {solution}
$ pytest {nodeid} --solution {solution} --seed {seed}
$ pytest {nodeid} --solution {solution} --shrunk {kept}
```

The first pytest command repeats the whole failing run. The second repeats the shrunk run that this page shows.

[All mistakes](README.md)
"""


def pages(exhibit: Exhibit, difference: str) -> dict[str, str]:
    """Returns {file name: text} for the Markdown page and the SVG timeline of one mistake.

    Args:
        difference: the diff between the reference and the mutant.
    """
    entry, mutant, kept = exhibit.entry, exhibit.mutant, exhibit.kept
    page = _PAGE.format(
        name=entry.name,
        misconception=mutant.misconception,
        title=mutant.title,
        part=mutant.part,
        section=mutant.section.removeprefix(f"part {mutant.part}, "),
        difference=difference,
        test=kept.test,
        seed=kept.seed,
        verdict=escaped(exhibit.verdict),
        more=_details(exhibit),
        story=_story(exhibit),
        mutant=mutant.name,
        legend=_wrapped(_LEGEND),
        look=_wrapped(entry.look, "**What to look for.** "),
        mend=_wrapped(entry.mend, "**How to fix it.** "),
        solution=f"{_PLANTED}/{mutant.name}",
        nodeid=f"{exhibit.test.file}::{kept.test}",
        kept=f"{_FOLDER}/{mutant.name}.json",
    )
    title = f"Timeline of {kept.test}, seed {kept.seed}, shrunk: {exhibit.verdict}"
    return {f"{mutant.name}.md": page, f"{mutant.name}.svg": svg(exhibit.picture, width=WIDTH, title=title)}


def index(exhibits: Sequence[Exhibit]) -> str:
    rows = ["| | mistake | part | what the tester says |", "|--:|---|---|---|"]
    for number, exhibit in enumerate(exhibits, start=1):
        link = f"[{exhibit.entry.name}]({exhibit.mutant.name}.md)"
        rows.append(f"| {number} | {link} | {exhibit.mutant.part} | {escaped(exhibit.verdict)} |")
    count = len(exhibits)
    return _INDEX.format(count=count, table="\n".join(rows))


def _details(exhibit: Exhibit) -> str:
    """Returns the Markdown that follows the verdict: later symptoms, warnings and the server's threads, if any."""
    parts = []
    if exhibit.symptoms:
        parts.append("Consequences in the same run:")
        parts.append("\n".join(f"- {escaped(symptom)}" for symptom in exhibit.symptoms))
    if exhibit.warnings:
        parts.append("The lab also warns:")
        parts.append("\n".join(f"- {escaped(warning)}" for warning in exhibit.warnings))
    if exhibit.detail:
        parts.append("The server's threads at that instant:")
        parts.append(f"```text\n{exhibit.detail.rstrip()}\n```")
    return "".join(f"\n{part}\n" for part in parts)


def _story(exhibit: Exhibit) -> str:
    if not exhibit.story:
        return f"{exhibit.left[0].upper()}{exhibit.left[1:]}."
    sentences = "\n".join(f"{sentence.at / 1e9:9.4f} s  {sentence.text}" for sentence in exhibit.story)
    return f"{exhibit.left}:\n\n```text\n{sentences}\n```"


def _wrapped(text: str, heading: str = "") -> str:
    """Wraps `text` to 120 columns, leaving room for `heading` on the first line."""
    return textwrap.fill(" ".join(text.split()), 120, initial_indent=heading).removeprefix(heading)
