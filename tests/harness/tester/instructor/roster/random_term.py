"""The random steps of a semester: what students do in the course system, and what the instructor does."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.harness.tester.instructor.roster.checked_term import TEAMS, CheckedTerm
from tests.harness.tester.instructor.roster.course_systems import Assignment, Person, Sent
from tests.harness.tester.instructor.roster.plain_term import DAY, Line, PlainTerm, Row
from tests.harness.tester.instructor.roster.quick_commands import FULL, PARTIAL

DUE = {"2A": 10 * DAY, "2B": 12 * DAY, "2C": 20 * DAY}
"""The first two are so close that a moved date can change their order."""
NAMES = (("Wei", "Li"), ("Ann", "Ames"), ("Ann", "Li"), ("Zoë", "Boyd"), ("Cid", "Cole"), ("Dee", "Dunn"))
STEPS = {
    "grade": 10,
    "upload": 4,
    "hand_in": 3,
    "add_exception": 6,
    "remove_exception": 1,
    "enrol": 2,
    "change_person": 3,
    "change_team": 1,
    "move_date": 3,
    "change_rules": 1,
    "move_folder": 1,
    "repair": 4,
    "upload_again": 3,
}
"""The methods of `RandomTerm` that are steps, with their weights."""


def run_term(system: str, seeds: bytes, note: Callable[[str], None]) -> None:
    """The first seed makes the class, and each other a step. Seed 0 makes none, so a failing term shrinks."""
    with TemporaryDirectory() as folder:
        term = RandomTerm(Path(folder), system, random.Random(f"{system} {seeds[0]}"), note)
        for number in (number for number in range(1, len(seeds)) if seeds[number]):
            term.random.seed(f"{system} {seeds[0]} {number} {seeds[number]}")
            [step] = term.random.choices([*STEPS], [*STEPS.values()])
            getattr(term, step)(term.random.choice([*DUE]))


class RandomTerm:
    """Each step takes a part, which some ignore."""

    def __init__(self, folder: Path, system: str, source: random.Random, note: Callable[[str], None]) -> None:
        self.random, self.system, self.note, self.model = source, system, note, PlainTerm(dict(DUE))
        self.term = CheckedTerm(folder / "course", system, self.model, note)
        self.people: dict[int, Person] = {}
        self.teams: dict[str, dict[int, str]] = {part: {} for part in DUE}
        self.sent: dict[str, dict[Row, Sent]] = {part: {} for part in DUE}
        self.history: dict[str, list[Sent]] = {part: [] for part in DUE}
        self.last_graded: dict[str, Assignment] = {}
        self.changed: set[int] = set()
        self.numbers = itertools.count()
        self.shares_teams = self.chance(0.6) and system != "Gradescope"
        self.change_rules("")
        for _ in range(3):
            self.enrol("")
        for part in DUE:
            if self.chance(0.45):
                self.teams[part] = {it: source.choice(TEAMS[:2]) for it in self.people if self.chance(0.85)}
            for _ in range(3):
                self.hand_in(part)

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def now(self, part: str) -> Assignment:
        return Assignment(part, self.model.due[part], {**self.people}, {**self.teams[part]}, {**self.sent[part]})

    # -------------------------------------------------------------- students

    def enrol(self, _: str) -> None:
        if (count := len(self.people)) < len(NAMES):
            name = NAMES[0 if self.system != "Folders" and self.chance(0.3) else count]
            self.people[100 + count] = Person(100 + count, *name)

    def change_person(self, _: str) -> None:
        """One thing must stay by which the student is known. A folder has only a name, and Moodle an address too."""
        person = self.random.choice([*self.people.values()])
        if self.system != "Folders" and not (self.system == "Moodle" and person.number in self.changed):
            change = self.random.choice([{"last": "Young"}, {"last": "Li"}, {"domain": "example.org"}])
            self.people[person.number] = replace(person, **change)
            self.changed.add(person.number)

    def change_team(self, part: str) -> None:
        """Corrects a team within a part. The teams of different parts differ from the start."""
        if self.teams[part] and (self.shares_teams or self.system == "Gradescope"):
            number = self.random.choice([*self.people])
            self.teams[part][number] = self.random.choice(TEAMS)
            self.sent[part] = {row: it for row, it in self.sent[part].items() if it.sender != number}
            self.hand_in(part)

    def hand_in(self, part: str) -> None:
        sender = self.random.choice([*self.people])
        author = self.teams[part].get(sender, sender)
        minutes = [30, 90, 750]
        if self.system != "Moodle":  # Moodle rounds, so it has no exact limits
            minutes += [0, 60, 180]
        at = DUE[part] + self.random.randint(-2, 4) * DAY + self.random.choice(minutes)
        if any(at <= it.at for it in self.history[part] if it.author == author or it.sender == sender):
            return  # time does not run backwards
        points = self.random.choice([FULL, FULL, PARTIAL, PARTIAL, None])
        self.sent[part][author] = Sent(author, sender, next(self.numbers), points, at)
        self.history[part].append(self.sent[part][author])

    # -------------------------------------------------------------- the instructor

    def grade(self, part: str) -> None:
        of, kind, last = self.now(part), self.random.choice(self.term.system.lists), self.last_graded.get(part)
        files = [*of.sent.values()]
        if not files:
            return
        self.shares_teams |= self.system != "Gradescope" and all(self.teams.values()) and self.chance(0.2)
        are_shared = of.teams and all((it, part) in self.model.shared for it in of.teams.values())
        is_stored = are_shared and last and last.teams == of.teams
        teams = self.shares_teams and any(self.teams.values()) and not (is_stored and self.chance(0.7))
        only = self.chance(0.1) and self.term.seen.keys() <= of.people.keys()
        self.term.grade(of, files, kind, teams=teams, listed=only or self.chance(0.1), only=only)
        self.last_graded[part] = of

    def repair(self, part: str) -> None:
        """Repairs refused work, or work that has lost points."""
        if rows := [row for (row, its), work in self.model.work.items() if its == part and work.points != FULL]:
            self.term.repair(self.random.choice(rows), part, next(self.numbers), self.random.choice([FULL, PARTIAL]))

    def upload(self, part: str) -> None:
        if part in self.last_graded:
            of = replace(self.last_graded[part], people={**self.people})
            self.term.upload(of, zero=self.chance(0.3), is_uploaded=self.chance(0.7))

    def upload_again(self, part: str) -> None:
        """Uploads twice. In between, the teacher may enter a grade that no work earns, and a student may appeal."""
        self.upload(part)
        if self.chance(0.6):
            number, grade = self.random.choice([*self.people]), Decimal("91.13") + Decimal(next(self.numbers)) / 100
            self.term.cells[number, part].edit(grade)
            self.note(f"the teacher gives {number} {grade} in {part}")
        if self.chance(0.6):
            self.add_exception(part)
        self.upload(part)

    def add_exception(self, part: str) -> None:
        teams = [team for team in TEAMS if (team, part) in self.model.work]
        if not (rows := [*self.term.seen, *teams, *teams]):
            return
        who, kind = self.random.choice(rows), self.random.choice(["days", "until", "until", "points", "adjustment"])
        dates = [self.model.due[part] + days * DAY + minutes for days in (1, 2, 3) for minutes in (0, 120)]
        values = {"days": [1, 2], "until": dates, "points": [0, 50], "adjustment": [-50, -10, 5]}
        line = Line(who, part, kind, self.random.choice(values[kind]))
        rivals = {"adjustment": (), "points": ("points",)}.get(kind, ("days", "until"))
        others = [it.who for it in self.model.lines if it.part == part and it.kind in rivals]
        if any(it == who or type(it) is not type(who) for it in others):
            return  # two lines may contradict each other
        name = who
        if isinstance(who, int):
            person = self.random.choice(self.term.seen[who])
            by_name = self.system in ("Moodle", "Gradescope") and self.chance(0.4)
            name = person.name if by_name else self.term.system.id_of(person)
        self.model.lines.append(line)
        self.term.called[line] = str(name)
        self.note(f"add {line} as {name}")

    def remove_exception(self, _: str) -> None:
        if self.model.lines:
            self.note(f"remove {self.model.lines.pop(self.random.randrange(len(self.model.lines)))}")

    def move_date(self, part: str) -> None:
        if any(its == part and work.at is None for (_, its), work in self.model.work.items()):
            return  # days that were counted from another date are in doubt
        self.model.due[part] = DUE[part] + self.random.choice([-DAY, 0, 120, DAY, 2 * DAY, 3 * DAY])
        self.note(f"{part} is due at minute {self.model.due[part]}")

    def change_rules(self, _: str) -> None:
        choices = {"percent": [10, 15], "most": [30, 100], "grace": [0, 60], "slip_days": [0, 1, 2, 3]}
        rules = {name: self.random.choice(values) for name, values in choices.items()}
        vars(self.model).update(rules)
        self.note(f"rules: {rules}")

    def move_folder(self, _: str) -> None:
        course = self.term.course
        course.folder = course.folder.rename(course.folder.with_name(f"course-{next(self.numbers)}"))
        self.note("move the course's folder")
