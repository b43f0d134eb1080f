"""A plain model of a semester's points, by the rules in the manual. It uses no code of the tester.

The model knows who is who: a student is a number. Times and delays are whole minutes.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Literal

DAY = 24 * 60
Row = int | str
"""A student's number, or a team's name."""


@dataclass(frozen=True)
class Work:
    """A submission; refused if it has no points. A list gives its time (`at`), or its delay from `due_then`."""

    number: int
    points: Decimal | None
    at: int | None = None
    delay: int = 0
    due_then: int = field(default=0, compare=False)
    file: int | None = None
    """The number in the name of Canvas's file. A repair keeps it."""


@dataclass(frozen=True)
class Line:
    """A line of exceptions.csv."""

    who: Row
    part: str
    kind: Literal["days", "until", "points", "adjustment"]
    value: int


@dataclass
class PlainTerm:
    due: dict[str, int]
    percent: int = 10
    most: int = 100
    grace: int = 0
    slip_days: int = 0
    work: dict[tuple[Row, str], Work] = field(default_factory=dict)
    lines: list[Line] = field(default_factory=list)
    teams: dict[tuple[Row, str], str] = field(default_factory=dict)
    """(student, part) -> the team."""
    shared: set[tuple[Row, str]] = field(default_factory=set)
    """Each (team, part) that was graded with --teams. Other teams have rows of their own."""
    replaced: dict[tuple[Row, str], set[int]] = field(default_factory=dict)
    """The numbers of the uploads that do not come back: they were refused, or the instructor has repaired them."""

    def repair(self, row: Row, part: str, number: int, points: Decimal) -> None:
        """The repair is as late as the upload."""
        old = self.work[row, part]
        self.replaced.setdefault((row, part), set()).add(old.number)
        self.work[row, part] = replace(old, number=number, points=points)

    def grade(self, part: str, download: dict[Row, Work], *, only: bool) -> None:
        """The download that is graded last counts, but for what was replaced. The same work again changes nothing."""
        for row, its in list(self.work):
            if its == part and row not in download and (only or self.teams.get((row, part)) in download):
                del self.work[row, part]
                self.replaced.pop((row, part), None)
        for row, work in download.items():
            old, gone = self.work.get((row, part)), self.replaced.pop((row, part), set())
            if work.number in gone:
                work = replace(work, number=old.number, points=old.points)
            if old and work.points is not None and (old.number == work.number or old.points is None):
                self.replaced[row, part] = (gone | {old.number}) - {work.number}
            if work != old or work.points is None:
                self.work[row, part] = work

    def refused(self) -> set[tuple[Row, str]]:
        """Returns each (row, part) whose work is refused, unless it has points by hand."""
        rows = {row for row, _ in (*self.work, *self.teams)}
        work = {(row, part): self.work_of(row, part) for row in rows for part in self.graded}
        return {it for it, its in work.items() if its and its.points is None and not self.values(*it, "points")}

    def work_of(self, row: Row, part: str) -> Work | None:
        return next((self.work[it, part] for it in self.names(row, part) if (it, part) in self.work), None)

    @property
    def graded(self) -> list[str]:
        return sorted({part for _, part in self.work}, key=lambda part: (self.due[part], part))

    def names(self, row: Row, part: str) -> list[Row]:
        """Returns those whose work and exceptions count in this row."""
        team = self.teams.get((row, part), "")
        return [] if (row, part) in self.shared else [row, team] if (team, part) in self.shared else [row]

    def values(self, row: Row, part: str, kind: str) -> list[int]:
        names = self.names(row, part)
        return [line.value for line in self.lines if line.who in names and (line.part, line.kind) == (part, kind)]

    def late_days(self, row: Row, part: str, work: Work) -> int:
        due, at = (work.due_then, work.due_then + work.delay) if work.at is None else (self.due[part], work.at)
        extended = [due + days * DAY for days in self.values(row, part, "days")]
        delay = at - max([due, *extended, *self.values(row, part, "until")])
        return 0 if delay <= self.grace else -(-delay // DAY)

    def points(self) -> dict[tuple[Row, str], Decimal]:
        """Returns the points of each row in each graded part. Without work or points by hand there are none."""
        result = {}
        for row in {row for row, _ in (*self.work, *self.teams)} | {line.who for line in self.lines}:
            free = self.slip_days_used(row)
            for part in self.graded:
                work = self.work_of(row, part)
                adjustment = sum(self.values(row, part, "adjustment"))
                if by_hand := self.values(row, part, "points"):
                    points = Decimal(by_hand[0])
                elif work and work.points is None:
                    continue
                elif work:
                    days = self.late_days(row, part, work)
                    deduction = work.points * min(self.most, self.percent * (days - free[part])) / 100
                    points = work.points - deduction.quantize(Decimal("0.01"), ROUND_HALF_UP)
                elif adjustment and (self.teams.get((row, part)), part) not in self.work:
                    points = Decimal(0)
                else:
                    continue
                result[row, part] = max(Decimal(0), points + adjustment)
        return result

    def slip_days_used(self, row: Row) -> dict[str, int]:
        """Returns the slip days that each part costs this row. Refused work and points by hand cost none."""
        used: dict[str, int] = {}
        for part in self.graded:
            work = self.work_of(row, part)
            if work and work.points is not None and not self.values(row, part, "points"):
                used[part] = min(self.late_days(row, part, work), self.slip_days - sum(used.values()))
        return used

    def overspent(self, students: Iterable[int]) -> set[tuple[Row, str]]:
        """Returns each (row, part) whose slip days give a student too many, counting those of the student's teams."""
        points, found = self.points() | dict.fromkeys(self.refused()), set()
        for student in students:
            spent = 0
            for part in self.graded:
                row = student if (student, part) in points else self.teams.get((student, part), student)
                days = self.slip_days_used(row).get(part, 0)
                spent += days
                if days and spent > self.slip_days:
                    found.add((row, part))
        return found

    def upload(
        self, part: str, students: Iterable[int], withheld: Iterable[tuple[Row, str]] = ()
    ) -> dict[int, Decimal | None]:
        """Returns each student's own points, or else those of the team's row; None for refused or `withheld` work."""
        points = self.points() | dict.fromkeys((*self.refused(), *withheld))
        rows = ((each, row) for each in students for row in (self.teams.get((each, part), ""), each))
        return {each: points[row, part] for each, row in rows if (row, part) in points}
