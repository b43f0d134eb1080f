"""The lines that servers printed, logged and annotated in a run, as `tester logs` shows them.

    journal --Survey.of--> hosts, topics, how long each annotation lasted     (first pass)
            --log_lines--> LogLine, LogLine, ...                              (second pass, one line at a time)

Memory use is small however long the run is, because only the durations of annotations are kept between the passes.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from rich.cells import cell_len

from labrpc.base.host_names import host_order
from labrpc.errors import UsageError
from labrpc.wire.journal import Annotated, Booted, Printed, Reported
from tester.trace.annotations import End, OpenAnnotations, duration_of

PRINTED = "print"
"""The topic of printed and logged lines."""

ESCAPES = re.compile(r"\x1b\[[0-9;?]*[ -/]*[@-~]")
"""Escape sequences of a terminal, such as those for colours."""

_CONTROL_CHARACTERS = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")


@dataclass(frozen=True, slots=True)
class LogLine:
    """A line that `host` logged at `at` ns. The host "" stands for the run as a whole.

    For an annotation with a duration, `end` is the time at which it ends, in ns.
    """

    at: int
    end: int
    host: str
    kind: str
    """print, annotate or report."""
    topic: str
    """The thread that printed the line, the annotation's tag, or the kind of diagnosis."""
    text: str

    @property
    def label(self) -> str:
        """The topic, marked by the line's kind: `[topic]` for an annotation, `! topic` for a report."""
        return {"annotate": f"[{self.topic}]", "report": f"! {self.topic}"}.get(self.kind, self.topic)

    @property
    def prefix(self) -> str:
        """The label as it is printed directly before the text: `topic:`, or `[topic]` for an annotation."""
        return f"{self.label}:" if self.kind != "annotate" else self.label

    @property
    def topic_name(self) -> str:
        """The name that `--topic` selects this line by. It is `PRINTED` for all printed lines."""
        return PRINTED if self.kind == "print" else self.topic


@dataclass
class Survey:
    """A summary of all lines. The layout needs it before it can show the first line."""

    hosts: list[str] = field(default_factory=list)
    """All hosts that were started or have lines, in the order in which they are shown."""
    speakers: set[str] = field(default_factory=set)
    """The hosts that have lines."""
    topics: Counter[str] = field(default_factory=Counter)
    """The number of lines of each topic."""
    ends: dict[int, End[int]] = field(default_factory=dict)
    """The end of each lasting annotation, by the number of the event that began it."""
    widest: int = 0
    """The width of the longest label, in columns."""
    last: int = 0
    """The time of the last event, in ns."""

    @classmethod
    def of(cls, events: Iterable[Any]) -> Survey:
        survey = cls()
        annotations: OpenAnnotations[int] = OpenAnnotations()
        for number, event in enumerate(events):
            for end in annotations.take(event, number):
                survey.ends[end.annotation] = end
            survey.last = event.at
            if type(event) is Booted:
                survey.hosts.append(event.host)
            elif type(event) in _LINE_OF:
                line = _LINE_OF[type(event)](event)
                survey.topics[line.topic_name] += 1
                survey.speakers.add(line.host)
                survey.widest = max(survey.widest, cell_len(line.label))
        for end in annotations.finish(survey.last):
            survey.ends[end.annotation] = end
        survey.hosts = sorted({*survey.hosts, *survey.speakers} - {""}, key=host_order)
        return survey

    @property
    def count(self) -> int:
        return self.topics.total()

    def check(self, topics: Sequence[str]) -> None:
        """Raises `UsageError` if one of `topics` does not occur in the run, unless the run has no lines at all."""
        for topic in topics:
            if self.count and topic not in self.topics:
                raise UsageError(f"no line has topic {topic!r}; the run's topics are {', '.join(sorted(self.topics))}")


def log_lines(events: Iterable[Any], survey: Survey) -> Iterator[LogLine]:
    """Yields the lines of a journal's events, in order. `survey` must have been made from the same events."""
    for number, event in enumerate(events):
        line_of = _LINE_OF.get(type(event))
        if line_of is not None:
            line = line_of(event)
            end = survey.ends.get(number)
            if end is not None:
                text = f"{line.text} ({duration_of(end.at - line.at, end.by)})"
                line = LogLine(line.at, end.at, line.host, line.kind, line.topic, text)
            yield line


_LINE_OF: dict[type, Any] = {
    Printed: lambda e: LogLine(e.at, e.at, e.host, "print", _clean(e.thread), _clean(e.text)),
    Annotated: lambda e: LogLine(e.at, e.at, e.host, "annotate", _clean(e.tag), _clean(e.text)),
    Reported: lambda e: LogLine(
        e.at, e.at, e.host, "report", _clean(e.kind), _clean(f"{e.text} at {e.site}" if e.site else e.text)
    ),
}


def _clean(text: str) -> str:
    """Returns `text` on one line, without the colours and control characters that a terminal would obey."""
    if text.isascii() and text.isprintable():
        return text
    text = ESCAPES.sub("", text).expandtabs(4).rstrip("\r\n").replace("\n", " ⏎ ")
    return _CONTROL_CHARACTERS.sub("\N{REPLACEMENT CHARACTER}", text)
