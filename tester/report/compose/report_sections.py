"""The sections that the short and the full report have in common, and how their lines are printed."""

from __future__ import annotations

import io
import shutil
import textwrap
from collections.abc import Callable, Iterable, Sequence

from rich.console import Console
from rich.panel import Panel
from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.virtual.untrusted_child import harmless
from tester.base.shell_words import folded
from tester.base.terminal_excerpt import clipped
from tester.base.text import clauses, wrapped_lines
from tester.engine.risks import earlier_sentence
from tester.report.compose.code_section import code_lines
from tester.report.compose.remarks import Remark
from tester.report.compose.report import Report
from tester.report.drawings.sequence_diagram import FAILURE, diagram_lines
from tester.report.drawings.short_names import ShortNames
from tester.report.omissions import CODE, STORY
from tester.report.story.events import Story

_MOST_OUTPUT = 300
"""Lines that servers printed are cut off after this many characters."""
_NARROWEST = 30
"""A statement is never wrapped to fewer columns than this."""


def height(text: str, width: int) -> int:
    """Returns how many lines `text` takes in a terminal of that width, when wrapped between words."""
    lines = (clipped(line.rstrip(), most=10_000) for line in text.split("\n"))
    return sum(1 if len(line) <= width else len(textwrap.wrap(line, width, break_on_hyphens=False)) for line in lines)


def title_line(title: str, subtitle: str = "") -> Text:
    """Returns the heading of a section. `subtitle` says how to read the section."""
    return Text.assemble((title, "bold"), (f"  {subtitle}" if subtitle else "", "dim"))


def remark(title: str, text: str) -> Text:
    """Returns a line such as "clue: …"."""
    return Text.assemble((f"{title}: ", "bold"), text)


def story_lines(story: Story, width: int) -> list[Text]:
    """Returns the sequence diagram with its heading, or nothing if the story is empty."""
    if not story.events:
        return []
    return [title_line("What happened", harmless(story.scenario, _MOST_OUTPUT)), *diagram_lines(story, width)]


class Sections:
    """The sections of one failure's report. Each is a list of lines, which is empty if there is nothing to show.

    Make the sections from top to bottom, so that long ids get their `names` in the order of reading.

    Args:
        colour: whether escape sequences for colour are wanted.
        columns: the width of the terminal, at which long sentences are wrapped. With None, as for files and pipes,
            they are not wrapped.
        names: those that another part of the same output has given already, so that a name means one value in all.
    """

    def __init__(self, report: Report, *, colour: bool, columns: int | None, names: ShortNames | None = None) -> None:
        assert report.verdict is not None
        self.report, self.verdict = report, report.verdict
        self.width = max(40, min(columns or shutil.get_terminal_size((110, 40)).columns, 160))
        self.colour, self._columns = colour, columns
        self.names = names or ShortNames(report.trace)

    def of(self, version: Report) -> Sections:
        """Returns the sections of another version of this report, with the same looks and names."""
        return Sections(version, colour=self.colour, columns=self._columns, names=self.names)

    def text(self, sections: Iterable[Sequence[Text]]) -> str:
        """Renders the sections, with a blank line between two of them. It also says which parts are missing."""
        shown = [section for section in sections if section]
        missing = [Text(line, style="yellow") for line in self.report.omissions.lines()]
        shown[1:1] = [missing] if missing else []
        return self.rendered([line for section in shown for line in (*section, Text())])

    def rendered(self, lines: Iterable[Text]) -> str:
        """In a terminal, a long line is wrapped between words. A command is not, so that it can be copied."""
        out, colour = io.StringIO(), self.colour
        console = Console(
            file=out,
            width=self.width,
            force_terminal=colour,
            no_color=not colour,
            highlight=False,
            legacy_windows=False,
        )
        for line in lines:
            console.print(line, soft_wrap=self._columns is None or bool(line.no_wrap) or line.cell_len <= self.width)
        return out.getvalue().rstrip() + "\n"

    def guarded[T](self, part: str, make: Callable[[], list[T]]) -> list[T]:
        """Returns `make()`. If that fails, returns nothing, and `text` will say that `part` is missing."""
        with self.report.omissions.guard(part):
            return make()
        return []

    def box(self, more: Iterable[Text], remarks: Iterable[Remark] = ()) -> list[Text]:
        """Returns the verdict in a box: what went wrong, the evidence, `more` lines, the obstacles and `remarks`."""
        first, *evidence = (clause.strip().removesuffix(";") for clause in clauses(clipped(self.verdict.text), 0))
        remark_lines = (remark(each.title, each.text) for each in (*self.report.obstacles, *remarks))
        content = map(self.names.in_line, (Text(first, FAILURE), *map(Text, evidence), *more, *remark_lines))
        heading = Text(f"{self.report.test}, seed {self.report.seed}")
        panel = Panel(Text("\n").join(content), title=heading, title_align="left", border_style="red")
        # The box must not depend on the encoding of stdout, because report.txt and other processes get it too.
        console = Console(file=io.StringIO(), width=self.width, legacy_windows=False)
        rendered = console.render_lines(panel, pad=False)
        return [Text.assemble(*((segment.text, segment.style or "") for segment in line)) for line in rendered]

    def more(self) -> list[Text]:
        """Returns the lines of the error after the verdict. The box would wrap a huge one, so they are clipped."""
        return [Text(clipped(line)) for line in self.report.more]

    def unclipped(self) -> list[Text]:
        """Returns the lines that the box has clipped, so that `report.txt` has all of them."""
        lines = (line for line in (self.verdict.text, *self.report.more) if clipped(line) != line)
        return _titled("In full", "", (Text(line, no_wrap=True) for line in lines))

    def facts(self, facts: Iterable[tuple[str, str]], places: Iterable[tuple[str, str]] = ()) -> list[Text]:
        """Returns a line for each (title, text) of `facts`, then the replay command, and then `places`.

        The texts of `places` are paths or commands, which are never wrapped, so that they can be copied.
        """
        if risk := earlier_sentence(self.verdict):
            facts = [*facts, ("earlier", self.names.in_text(clipped(risk)))]
        if self.names.legend:
            facts = [("names", self.names.legend), *facts]
        facts, places = list(facts), list(places)
        indent = 2 + max(len(title) for title, _ in (*facts, *places, ("explore", "")))
        lines = []
        for title, text in facts:
            for number, part in enumerate(wrapped_lines(text, self._columns and self.width - indent)):
                lines.append(Text.assemble((f"{'' if number else title:<{indent}}", "dim"), part))
        replay = folded(self.report.replay, self._columns, indent=indent) if self._columns else self.report.replay
        lines.append(Text.assemble(("replay".ljust(indent), "dim"), (replay, "bold"), no_wrap=True))
        return [*lines, *(Text.assemble((title.ljust(indent), "dim"), place, no_wrap=True) for title, place in places)]

    def detail(self) -> list[Text]:
        """Returns the traceback, or the list of threads."""
        # Wrapping would move the markers of a traceback away from what they point at.
        lines = [Text(line, no_wrap=True) for line in self.report.detail.splitlines()]
        raised = self.report.causes.raised
        if lines and raised and raised.lines and raised.lines[-1].outcome:
            values = self.names.in_text(harmless(raised.lines[-1].outcome, 1000))
            lines.append(Text(f"values at {raised.lines[-1].site}: {values}"))
        return _titled("Where it happened", "".join(map(host_title, self.verdict.hosts[:1])), lines)

    def shrunk(self, most: int) -> list[Text]:
        """Lists the last `most` decisions that remain after shrinking."""
        if self.report.shrunk is None:
            return []
        counts, sentences = self.report.shrunk
        lines = [Text(f"{line.at / 1e9:9.4f} s  {line.text}") for line in sentences[: -most - 1 : -1]]
        if len(sentences) > most:
            lines.append(Text(f"             … and {len(sentences) - most} more"))
        return [title_line("After shrinking", f"{counts}, the latest first" if len(sentences) > 1 else counts), *lines]

    def story(self) -> list[Text]:
        return self.guarded(STORY, lambda: story_lines(self.names.in_story(self.report.story), self.width))

    def picture(self) -> list[Text]:
        if self.report.picture is None:
            return []
        picture = self.names.in_picture(self.report.picture)
        return [title_line(picture.title, picture.subtitle), *picture.fitted(self.width)]

    def output(self, most: int) -> list[Text]:
        """Lists the last `most` lines that servers printed."""
        printed = self.report.printed
        shown = printed[-most:]
        more = f"the last {len(shown)} of {len(printed)} lines" if len(printed) > len(shown) else ""
        widest = max([3, *(len(note.host) for note in shown)])
        lines = (f"{n.at / 1e9:10.4f}  {n.host:>{widest}}  {clipped(n.text, most=_MOST_OUTPUT)}" for n in shown)
        return _titled("What the servers printed", more, map(Text, lines))

    def code(self, *, is_whole: bool) -> list[Text]:
        chain = self.report.causes.chain if is_whole else self.report.causes.brief_chain
        chain = [self.names.in_call(call) for call in chain]
        marked_sites = self.report.story.marked_sites
        return self.guarded(
            CODE, lambda: list(code_lines(chain, self.width, marked_sites, colour=self.colour, folds=not is_whole))
        )

    def last_writes(self, *, is_whole: bool) -> list[Text]:
        """Returns one row for each write. Unless the section `is_whole`, its values end at the report's width."""
        writes = self.report.causes.last_writes
        host_width = max((len(host_title(write.host)) for write in writes), default=0)
        places = [f"{host_title(host):{host_width}}  {harmless(line.site, _MOST_OUTPUT)}" for _, line, host in writes]
        place_width = max(map(len, places), default=0)
        lengths = (len(write.line.text) for write in writes)
        text_width = max((length for length in lengths if length < self.width // 2), default=0)
        rows = []
        for write, place in zip(writes, places, strict=True):
            row = Text.assemble((f"{write.at / 1e9:7.3f}  {place:{place_width}}  ", "dim"))
            statement = harmless(write.line.text, _MOST_OUTPUT)
            # The mistake may be at the end of the statement, so a long one is wrapped instead of being cut off.
            *first_parts, last_part = textwrap.wrap(statement, max(self.width - row.cell_len, _NARROWEST))
            for part in first_parts:
                rows.append(row + part)
                row = Text(" " * row.cell_len)
            row.append(f"{last_part:{0 if first_parts else text_width}}  ")
            values = Text(self.names.in_text(harmless(write.line.outcome, _MOST_OUTPUT)), "dim")
            room = self.width - row.cell_len
            if not is_whole:
                values.truncate(room, overflow="ellipsis")
            if is_whole or room > 1:
                row.append(values)
            row.rstrip()
            rows.append(row)
        return _titled("Last writes", "of other values that these calls have used", rows)


def _titled(title: str, subtitle: str, lines: Iterable[Text]) -> list[Text]:
    shown = list(lines)
    return shown and [title_line(title, subtitle), *shown]
