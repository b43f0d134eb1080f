"""Renders the gallery's pages as Markdown and SVG. The output depends only on the given `Exhibit`s."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Sequence

from tester.instructor.samples.mutants import Mutant
from tester.report.compose.report_sections import title_line
from tests.tools.gallery.exhibit import WIDTH, Exhibit
from tests.tools.markdown import escaped
from tests.tools.terminal_svg import svg

INDEX = "README.md"

_PLANTED = ".raftlab/planted"
_FOLDER = "docs/gallery"

_INDEX = """\
# A gallery of {count} common mistakes

This gallery shows how common mistakes in Raft and its services look in a failing test. The pages quote the reference
solution, so students do not receive them.

{table}

## Reading a page

Each page shows a *mutant*, which is the reference solution with one deliberate mistake, and follows one failing run of
a graded test. The run has been *shrunk*: the tester has removed the faults, commands and random decisions that are not
needed for the failure, and the page lists those that remain. The [glossary](../glossary.md) explains the other terms.

The [sequence diagram](../guides/debugging.md#the-sequence-diagram) is that of the shrunk run's report. Numbers such as
`[1]` refer to the code in the report, which the page leaves out. To practise debugging, look for the cause in the
diagram before you read the explanation.

The three commands at the end of a page create the mutant, repeat the original run, and repeat the shrunk run.
"""

_MISTAKE = "With the following change, the solution {title} (see {section})."

_PAGE = """\
# {name}

This mistake in part {part} comes from a wrong belief:

> “{misconception}”

{mistake}

```diff
{difference}
```

## What the tester reports

With seed {seed}, `{test}` reports:

> **{verdict}**
{more}
## How the failure happens

{decisions}

![The timeline of the shrunk run]({mutant}.svg)

**What to look for.** {look}

**How to fix it.** {mend}

## Try it yourself

```console
$ tester plant {mutant} {solution}
$ pytest {nodeid} --solution {solution} --seed {seed}
$ pytest {nodeid} --solution {solution} --shrunk {kept}
```

[All mistakes, and how to read this page](README.md)
"""


def pages(exhibit: Exhibit, difference: str) -> dict[str, str]:
    """Returns {file name: text} for the Markdown page and the SVG diagram of one mistake.

    Args:
        difference: the diff between the reference and the mutant.
    """
    entry, mutant, kept = exhibit.entry, exhibit.mutant, exhibit.kept
    page = _PAGE.format(
        name=entry.name,
        misconception=mutant.misconception,
        part=mutant.part,
        mistake=_wrapped(_MISTAKE.format(title=mutant.title, section=_source(mutant))),
        difference=difference,
        test=kept.test,
        seed=kept.seed,
        verdict=escaped(exhibit.verdict),
        more=_details(exhibit),
        decisions=_decisions(exhibit),
        mutant=mutant.name,
        look=_wrapped(entry.look, "**What to look for.** "),
        mend=_wrapped(entry.mend, "**How to fix it.** "),
        solution=f"{_PLANTED}/{mutant.name}",
        nodeid=f"{exhibit.test.file}::{kept.test}",
        kept=f"{_FOLDER}/{mutant.name}.json",
    )
    title = f"Timeline of {kept.test}, seed {kept.seed}, shrunk: {exhibit.verdict}"
    return {f"{mutant.name}.md": page, f"{mutant.name}.svg": svg(exhibit.diagram, width=WIDTH, title=title)}


def index(exhibits: Sequence[Exhibit]) -> str:
    rows = ["| | Mistake | Part |", "|--:|---|---|"]
    for number, exhibit in enumerate(exhibits, start=1):
        link = f"[{exhibit.entry.name}]({exhibit.mutant.name}.md)"
        rows.append(f"| {number} | {link} | {exhibit.mutant.part} |")
    count = len(exhibits)
    return _INDEX.format(count=count, table="\n".join(rows))


def _details(exhibit: Exhibit) -> str:
    """Returns the Markdown that follows the verdict: its picture, later symptoms, warnings and the server's threads."""
    parts = []
    if (picture := exhibit.picture) is not None:
        lines = (title_line(picture.title, picture.subtitle), *picture.fitted())
        parts.append("\n".join(["```text", *(line.plain.rstrip() for line in lines), "```"]))
    if exhibit.symptoms:
        parts.append("If the run continues after this failure, the mistake causes further problems:")
        parts.append("\n".join(f"- {escaped(symptom)}" for symptom in exhibit.symptoms))
    if exhibit.warnings:
        parts.append("The report also contains a warning:")
        parts.append("\n".join(f"- {escaped(warning)}" for warning in exhibit.warnings))
    if exhibit.detail:
        parts.append("At the moment of the failure, the server's threads were in the following states:")
        parts.append(f"```text\n{exhibit.detail.rstrip()}\n```")
    return "".join(f"\n{part}\n" for part in parts)


def _source(mutant: Mutant) -> str:
    """Says what to read about the mistake: the sections and figures of the paper, or else the part's handout."""
    if places := re.findall(r"§[\d.]*\d|Fig\. \d+", mutant.section):
        return f"{' and '.join(places)} of the extended Raft paper"
    return f"the [handout of part {mutant.part}](../handouts/{mutant.part.lower()}.md)"


def _decisions(exhibit: Exhibit) -> str:
    """Returns the Markdown that says what remains of the run after shrinking."""
    lines = [exhibit.left, *(f"{sentence.at / 1e9:9.4f} s  {sentence.text}" for sentence in exhibit.decisions)]
    return "\n".join(["After the run has been shrunk:", "", "```text", *lines, "```"])


def _wrapped(text: str, heading: str = "") -> str:
    """Wraps `text` to 120 columns, leaving room for `heading` on the first line."""
    words = " ".join(text.split())
    return textwrap.fill(words, 120, initial_indent=heading, break_on_hyphens=False).removeprefix(heading)
