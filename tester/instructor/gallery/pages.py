"""Renders the gallery's pages as Markdown and SVG. The output depends only on the given `Exhibit`s."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Sequence

from tester.instructor.gallery.exhibit import WIDTH, Exhibit
from tester.instructor.markdown import escaped
from tester.instructor.mutants import Mutant
from tester.report.timeline.terminal_svg import svg

__all__ = ["INDEX", "index", "pages"]

INDEX = "README.md"

_PLANTED = ".raftlab/planted"
_FOLDER = "docs/gallery"

_LEGEND = (
    "The picture above is the *timeline* of the run. Time runs downwards, and each server has a column. A Raft server "
    "has a label with its role and its term, such as F2 for a follower in term 2. C stands for candidate, and L for "
    "leader. The tester infers these labels from the server's messages. The label `-` means that the server is down. "
    "An arrow shows a message at the time when it is sent. A `*` marks the events that the verdict refers to."
)

_INDEX = """\
# A gallery of {count} common mistakes

This gallery shows mistakes that are easy to make in Raft and in the services that are built on it. Use the gallery to
learn how each mistake looks in a failing test, or to find examples for a lecture. The pages quote the *reference
solution* (the model answer), so they are not among the files that students receive.

Each page shows a *mutant*, which here is the reference solution with one deliberate mistake. The page follows one run
of a graded test in which the mutant fails. The run has been *shrunk*, which means that the tester has removed the
faults and delays that are not needed for the failure. To practise debugging, first read the *verdict*, which is the
tester's description of the failure. Then look for the cause in the *timeline*, the page's picture of the run, before
you read the explanation.

{table}

## Updating the gallery

The pages are generated from the runs that are saved in this folder's `.json` files. The explanations are in
[entries.toml](entries.toml), and the mutants are in `tests/mutants`. To regenerate the pages, run `tester gallery`. Add
`--search` to search for new failing runs, or `--check` to only list the pages that are out of date.
"""

_INTRODUCTION = (
    "This page describes a common mistake in part {part}. It shows how a test reports the mistake, and how to fix it. "
    "Students make this mistake when they wrongly believe the following:"
)

_MISTAKE = (
    "The diff below adds this mistake to the *reference solution*, which is the correct model answer. The resulting "
    "faulty version {title}. For background, see {section}."
)

_CAUGHT = (
    "The test `{test}` fails with seed {seed}. (The *seed* is the number that decides all the random choices in a "
    "run.) The *verdict*, which is the first line of the report, says what went wrong:"
)

_SHRUNK = (
    "To make the failure easier to understand, the tester has *shrunk* the run. The original run was shaped by "
    "faults, commands and random decisions (such as delays). The tester removed those that are not needed for the "
    "failure. The following summary shows which of them remain:"
)

_PAGE = """\
# {name}

{introduction}

> “{misconception}”

{mistake}

```diff
{difference}
```

## What the tester reports

{caught}

> **{verdict}**
{more}
## How the failure happens

{story}

![The timeline of the shrunk run]({mutant}.svg)

{legend}

**What to look for.** {look}

**How to fix it.** {mend}

## Try it yourself

```console
$ tester plant {mutant} {solution}
$ pytest {nodeid} --solution {solution} --seed {seed}
$ pytest {nodeid} --solution {solution} --shrunk {kept}
```

The first command writes a copy of the reference solution that contains the mistake. The second command repeats the
original failing run, with nothing removed. The third command repeats the shrunk run that this page shows.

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
        introduction=_wrapped(_INTRODUCTION.format(part=mutant.part)),
        mistake=_wrapped(_MISTAKE.format(title=mutant.title, section=_source(mutant))),
        difference=difference,
        caught=_wrapped(_CAUGHT.format(test=kept.test, seed=kept.seed)),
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
    rows = ["| | Mistake | Part | Verdict |", "|--:|---|---|---|"]
    for number, exhibit in enumerate(exhibits, start=1):
        link = f"[{exhibit.entry.name}]({exhibit.mutant.name}.md)"
        rows.append(f"| {number} | {link} | {exhibit.mutant.part} | {escaped(exhibit.verdict)} |")
    count = len(exhibits)
    return _INDEX.format(count=count, table="\n".join(rows))


def _details(exhibit: Exhibit) -> str:
    """Returns the Markdown that follows the verdict: its picture, later symptoms, warnings and the server's threads."""
    parts = []
    if (overview := exhibit.overview) is not None and not overview.is_of_messages:
        parts.append("\n".join(["```text", overview.title, *(line.plain.rstrip() for line in overview.lines), "```"]))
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


def _story(exhibit: Exhibit) -> str:
    """Returns the Markdown that says what remains of the run after shrinking."""
    lines = [exhibit.left, *(f"{sentence.at / 1e9:9.4f} s  {sentence.text}" for sentence in exhibit.story)]
    return "\n".join([_wrapped(_SHRUNK), "", "```text", *lines, "```"])


def _wrapped(text: str, heading: str = "") -> str:
    """Wraps `text` to 120 columns, leaving room for `heading` on the first line."""
    words = " ".join(text.split())
    return textwrap.fill(words, 120, initial_indent=heading, break_on_hyphens=False).removeprefix(heading)
