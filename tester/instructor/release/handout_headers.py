"""Writes a course's name, deadlines, points, runs and notices into the handouts.

    docs/handouts/2a.md + course.toml --> the same page, with a header below its title and the course's points

Nothing else in a page changes, so corrections to the page still reach the course. A page that already has a header,
because an instructor has copied it from a lab, gets a new header in place of the old one.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import PurePosixPath
from urllib.parse import quote

from tester.base.text import listed
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules, rules_of
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.settings.rounding import shown
from tester.engine.graded import graded_parts
from tester.instructor.course_folder.stored_runs import with_stored_runs
from tester.instructor.release.schedule import Assignment, long_time, schedule_of
from tester.parts import PARTS

HANDOUTS = "docs/handouts"
_GENERAL = "0"
"""The handout that belongs to no part."""

_HEADER = re.compile(r"^<!-- course -->\n.*?^<!-- end -->\n\n?", re.MULTILINE | re.DOTALL)
_TITLE = re.compile(r"\A\s*# (?P<title>.*)\n+")
_NAME = re.compile(rf"{HANDOUTS}/(0|[0-9][a-z])[_.-][^/]*")
_POINTS_OF_TEST = re.compile(r"^(?P<before>[-|] `(?P<name>test_\w+)` [(|] ?)[\d.]+(?P<unit> points?)?", re.MULTILINE)
_TABLE_OF_PARTS = re.compile(r"^(?P<head>\| Part \|.*\n\|-.*\n)(?P<rows>(?:\| \[[0-9][A-Z]\].*\n)+)", re.MULTILINE)
_POINTS_OF_PART = re.compile(r"^(?P<before>\| \[(?P<name>[0-9][A-Z])\].*\| )[\d.]+(?= \|$)", re.MULTILINE)


def with_headers(files: Mapping[str, bytes], course: Course, parts: Collection[str] = ()) -> dict[str, bytes]:
    """Returns the `files` of a lab, with the handouts as the students of `course` read them.

    `parts` are those that are open, by default all.

    Raises:
        UsageError: the course's rules are invalid.
    """
    if course.path is None:  # the handouts describe these rules already
        return dict(files)
    schedule = schedule_of(course)
    rules = announced_rules(course, graded_parts())
    names = [file for file in sorted(files) if PurePosixPath(file).match(f"{HANDOUTS}/*.md")]
    pages = {file: _HEADER.sub("", files[file].decode(errors="replace").replace("\r\n", "\n")) for file in names}
    written = dict(files)
    for file, text in pages.items():
        header = [*_header(file, pages, rules, schedule, parts or PARTS)]
        written[file] = _with_header(_with_points(_with_rows_of(schedule, text), rules), header).encode()
    return written


def announced_rules(course: Course, parts: Sequence[str] = ()) -> Rules:
    """Returns the rules that the handouts state, which are those by which `tester grade` would grade new work."""
    return with_stored_runs(rules_of(course, parts=parts), course, course.instructor.place("results"))


def list_of_parts(schedule: Sequence[Assignment], parts: Collection[str], folder: str) -> str:
    """Returns a Markdown list of the scheduled parts with their dates, for a lab that has these `parts`.

    `folder` leads from the page to the handouts.
    """
    lines = []
    for assignment in schedule:
        link = f"[{as_markdown(heading_of(assignment.part))}]({folder}{assignment.part.lower()}.md)"
        dates = assignment.dates(parts)
        lines.append(f"- {link}, {dates}" if dates else f"- {link}")
    return "\n".join(lines)


def heading_of(part: str) -> str:
    """Returns the part's title as its handout has it, such as "Part 2B: Log replication"."""
    title = PARTS[part]
    return f"Part {part}: {title[:1].upper()}{title[1:]}"


def handout_of(file: str) -> str:
    """Returns the part to which a file among the handouts belongs, "0" for handout 0, and "" for any other file."""
    match = _NAME.fullmatch(file)
    return match[1].upper() if match else ""


def title_of(file: str, text: str) -> str:
    """Returns the title of the page `file`, as Markdown. A page without a title is called by its file's name."""
    match = _TITLE.match(f"{text}\n")
    return match["title"].strip() if match else as_markdown(PurePosixPath(file).stem)


def as_markdown(text: str) -> str:
    """Escapes plain text, so that Markdown shows its characters, its lines and its paragraphs as they are."""
    paragraphs = re.split(r"\n\s*\n", text.strip())
    return "\n\n".join("\\\n".join(map(_escaped_line, paragraph.splitlines())) for paragraph in paragraphs)


def _escaped_line(line: str) -> str:
    inline = re.sub(r"[\\`*_\[\]<>|&~$]", r"\\\g<0>", line.strip())
    # These signs would start a heading or a list, but only at the start of a line.
    return re.sub(r"^(\d+(?=[.)])|(?=[-+#=]))", r"\1\\", inline)


def _with_header(text: str, paragraphs: Sequence[str]) -> str:
    if not paragraphs:
        return text
    quoted = "".join(f"> {line}".rstrip() + "\n" for line in "\n\n".join(paragraphs).splitlines())
    title = _TITLE.match(f"{text}\n")
    head, rest = (f"{title[0].strip()}\n\n", text[title.end() :]) if title else ("", text)
    return f"{head}<!-- course -->\n{quoted}<!-- end -->\n\n{rest}"


def _with_rows_of(schedule: Sequence[Assignment], text: str) -> str:
    """Leaves only the rows of the scheduled parts in the table of parts, and puts them in the schedule's order."""

    def chosen_rows(table: re.Match[str]) -> str:
        row_by_part = {row[3:5]: row for row in table["rows"].splitlines(keepends=True)}
        rows = "".join(row_by_part.get(assignment.part, "") for assignment in schedule)
        return table["head"] + rows if rows else ""

    return _TABLE_OF_PARTS.sub(chosen_rows, text)


def _with_points(text: str, rules: Rules) -> str:
    """Replaces the points in a handout's list or table of tests, and in the table of parts."""
    points = {rule.test: shown(rule.worth) for rule in rules.tests}
    points |= {part: _total(rules, part) for part in rules.parts}

    def replaced(match: re.Match[str]) -> str:
        if match["name"] not in points:  # it is not graded
            return match[0]
        number = points[match["name"]]
        return match["before"] + (_many(number, "point") if match.groupdict().get("unit") else number)

    return _POINTS_OF_PART.sub(replaced, _POINTS_OF_TEST.sub(replaced, text))


def _header(
    file: str, pages: Mapping[str, str], rules: Rules, schedule: Sequence[Assignment], parts: Collection[str]
) -> Iterator[str]:
    """Yields the paragraphs of the header of `file`. Only the main page of a handout gets more than the name."""
    if rules.name.strip():
        yield f"**{as_markdown(rules.name)}**"
    part = handout_of(file)
    if file != f"{HANDOUTS}/{part.lower()}.md":
        return
    if part == _GENERAL:
        yield "Your course has these parts:"
        yield list_of_parts(schedule, parts, "")
        yield from filter(None, [_lateness(rules.late, rules.slip_days)])
    elif part in rules.parts:
        assignment = next((assignment for assignment in schedule if assignment.part == part), None)
        yield from _deadline(rules, assignment) if assignment else ["This part is not in your course's list of parts."]
        yield _scoring(rules, part, pages[file])
    if others := [_link(other, pages[other]) for other in pages if handout_of(other) == part and other != file]:
        yield f"Also read {listed(others)}."
    yield from (as_markdown(rules.notices[name]) for name in ("", part) if rules.notices.get(name))


def _link(file: str, text: str) -> str:
    return f"[{title_of(file, text)}]({quote(PurePosixPath(file).name)})"


def _deadline(rules: Rules, assignment: Assignment) -> Iterator[str]:
    due = f"**Due on {long_time(assignment.due)}.**" if assignment.due else ""
    if text := f"{due} {_lateness(rules.late, rules.slip_days)}".strip():
        yield text


def _lateness(late: LateRule, slip_days: int | None) -> str:
    if not late.percent_per_day:
        return ""
    most = f", up to {late.most_percent:g}%" if late.most_percent < 100 else ""
    sentences = [f"Each [late day](../grading.md#late-work) costs {late.percent_per_day:g}% of your points{most}."]
    if late.grace_hours:
        sentences.append(f"There is a grace period of {_many(f'{late.grace_hours:g}', 'hour')}.")
    if slip_days:
        sentences.append(f"You have {_many(str(slip_days), 'slip day')} for the whole course.")
    return " ".join(sentences)


def _scoring(rules: Rules, part: str, text: str) -> str:
    """Describes how the part's tests earn points, and names those tests that the handout's `text` does not."""
    test_rules = _rules_of(rules, part)
    sentences = [f"This part is worth {_many(_total(rules, part), 'point')}."]
    sentences += _each_test({rule.test: f"runs {_times(rule.runs)}" for rule in test_rules})
    sentences += _each_test({rule.test: rule.condition for rule in test_rules})
    if added := [rule for rule in test_rules if f"`{rule.test}`" not in text]:
        sentences.append(f"The points include {listed(_with_worth(added))}.")
    return " ".join(sentences)


def _each_test(predicates: Mapping[str, str]) -> Iterator[str]:
    """Yields sentences that state each test's predicate. They name only the tests that differ from most others."""
    (usual, _), *others = Counter(predicates.values()).most_common()
    for predicate, _ in others:
        tests = [f"`{test}`" for test in predicates if predicates[test] == predicate]
        yield f"{tests[0]} {predicate}." if len(tests) == 1 else f"Each of {listed(tests)} {predicate}."
    yield f"Every other test {usual}." if others else f"Each test {usual}."


def _with_worth(rules: Iterable[TestRule]) -> Iterator[str]:
    for rule in rules:
        kind = "the secret test " if rule.is_secret else ""
        yield f"{kind}`{rule.test}` ({_many(shown(rule.worth), 'point')})"


def _rules_of(rules: Rules, part: str) -> list[TestRule]:
    """Returns the rules of the part's tests. If the course was loaded from a lab, its secret tests are `withheld`."""
    return [rule for rule in (*rules.tests, *rules.withheld) if rule.part == part]


def _total(rules: Rules, part: str) -> str:
    return shown(rules.points_of(part) + rules.secret_points([part]))


def _times(runs: int) -> str:
    return "once" if runs == 1 else f"{runs} times"


def _many(number: str, noun: str) -> str:
    return f"{number} {noun}" if number == "1" else f"{number} {noun}s"
