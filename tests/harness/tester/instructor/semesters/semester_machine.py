"""A state machine whose steps are what students and staff do in a semester, in any order.

    students --> the course system --saved at any time--> an assistant's clone --> tester grade, tester gradebook
                                                                     '-----------> the plain model --> properties

Each semester ends with an assistant who follows the printed remedies until all grades are written.
"""

from __future__ import annotations

import itertools
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from tests.harness.tester.instructor.semesters.clone import Clock, Clone, Committed
from tests.harness.tester.instructor.semesters.command_line import POSSIBLE_POINTS
from tests.harness.tester.instructor.semesters.desk import EXCEPTIONS, Desk
from tests.harness.tester.instructor.semesters.file_formats import formats_of
from tests.harness.tester.instructor.semesters.plain_course import (
    DAY,
    PARTS,
    Assignment,
    Extension,
    Extensions,
    HandIn,
    Setup,
    Staff,
    System,
    Teamwork,
    Truth,
)
from tests.harness.tester.instructor.semesters.plain_results import PlainResults
from tests.harness.tester.instructor.semesters.properties import is_in_order
from tests.harness.tester.instructor.semesters.remedies import settle

_FIRST_DUE_DATES = {"2A": DAY // 2 + 1, "2B": DAY + 61}
"""The times of day differ, so the parts are never due together."""

desks = st.integers(0, 3)
parts = st.sampled_from(PARTS)
some_parts = st.sampled_from([(), ("2A",), ("2B",), PARTS])
seats = st.integers(0, 2)
"""A student's place in a section. The first two form the team."""
some_seats = st.lists(seats, min_size=1, max_size=2, unique=True)
days = st.integers(1, 3)
seldom = st.sampled_from([False, False, False, True])


@st.composite
def setups(draw: st.DrawFn) -> Setup:
    system = draw(st.sampled_from(System))
    has_sections = draw(seldom)
    has_one_worksheet = system is System.MOODLE and draw(st.booleans())
    names_its_lists = has_sections or has_one_worksheet
    return Setup(
        system=system,
        teamwork=draw(st.sampled_from(Teamwork)),
        staff=draw(st.sampled_from(Staff)),
        slip_days=draw(st.sampled_from([0, 2])),
        has_sections=has_sections,
        has_one_worksheet=has_one_worksheet,
        expects_nobody_late=not names_its_lists and draw(seldom),
    )


class Semester(RuleBasedStateMachine):
    """The argument `desk` of a rule selects an assistant and a section."""

    def __init__(self, tally: Counter[str], possible_setups: st.SearchStrategy[Setup]) -> None:
        super().__init__()
        self.tally = tally
        self.possible_setups = possible_setups
        self.folder = TemporaryDirectory()
        self.clock = Clock()
        self.numbers = itertools.count(1)
        self.desks: list[Desk] = []

    @initialize(data=st.data(), early_seats=some_seats, days=days, late_seats=some_seats, graded_parts=some_parts)
    def begin(
        self,
        data: st.DataObject,
        early_seats: list[int],
        days: int,
        late_seats: list[int],
        graded_parts: tuple[str, ...],
    ) -> None:
        """Sets up the course. Some students hand in on time, and some after `days`. Then some parts are graded.

        Hypothesis switches off about half of the rules in each semester. With this beginning, any rules have something
        to make out of date.
        """
        self.setup = data.draw(self.possible_setups)
        self._set_up_desks()
        assignments = list(itertools.product(range(len(self.setup.sections)), PARTS))
        for desk, part in assignments:
            for seat in early_seats:
                self.hand_in(desk=desk, part=part, seat=seat, days=0)
            if not self.setup.expects_nobody_late:
                self.save_list(desk=desk, part=part)
        self.clock.now += days * DAY
        for (desk, part), seat in itertools.product(assignments, late_seats):
            self.hand_in(desk=desk, part=part, seat=seat, days=0)
        for part in graded_parts:
            self.grade(desk=0, part=part, saves_list=True, downloads=True)

    def _set_up_desks(self) -> None:
        repository: dict[str, Committed] = {}
        exceptions: Extensions = {}
        truths = {}
        for section in self.setup.sections:
            assignments = {part: Assignment(due) for part, due in _FIRST_DUE_DATES.items()}
            truths[section] = Truth(dict(_FIRST_DUE_DATES), assignments, exceptions)
        results_by_path: dict[Path, PlainResults] = {}
        for name in ["first"] if self.setup.staff is Staff.ONE else ["first", "second"]:
            clone = Clone(Path(self.folder.name, name), self.clock, repository)
            clone.save("secret", None, "a secret that is long enough for a course\n")
            (clone.folder / "secret").chmod(0o600)
            for section in self.setup.sections:
                formats = formats_of(self.setup, section)
                path = (clone.folder / formats.results_path).resolve()
                results = results_by_path.setdefault(path, PlainResults(self.setup, section))
                desk = Desk(clone, formats, truths[section], results, self.tally)
                desk.commit_course()
                if self.setup.teamwork is not Teamwork.NONE:
                    desk.commit_teams()
                self.desks.append(desk)
        for desk in self.desks:
            desk.of_all_sections = [other for other in self.desks if other.clone is desk.clone]
            desk.clone_by_name = {other.clone.folder.name: other.clone for other in self.desks}
            desk.results.of_all_sections = [other.results for other in desk.of_all_sections]

    def teardown(self) -> None:
        with self.folder:
            if self.desks and sys.exception() is None:  # Hypothesis also calls this after a failure
                for part in reversed(PARTS):
                    settle(self.last_desk, part)
                self.tally["semesters"] += 1

    def _at(self, desk: int) -> Desk:
        self.last_desk = self.desks[desk % len(self.desks)]
        return self.last_desk

    def _new_work(self, sender: str) -> HandIn:
        number = next(self.numbers)
        return HandIn(number, sender, self.clock.tick(), POSSIBLE_POINTS[number % len(POSSIBLE_POINTS)])

    # -------------------------------------------------------------- in the course system

    @rule(desk=desks, part=parts, seat=seats, days=st.integers(0, 1))
    def hand_in(self, desk: int, part: str, seat: int, days: int) -> None:
        """After `days`, a student hands in, perhaps not for the first time."""
        place = self._at(desk)
        student = place.section.students[seat]
        self.clock.now += days * DAY
        place.truth.assignments[part].hand_ins[self.setup.author_of(place.section, student)] = self._new_work(student)

    @precondition(lambda self: not self.setup.system.has_own_list)
    @rule(desk=desks, part=parts, seat=seats, days=days)
    def extend_in_system(self, desk: int, part: str, seat: int, days: int) -> None:
        """Gives an extension to a whole team, as the manual advises. It never shortens an earlier one."""
        place = self._at(desk)
        extensions = place.truth.assignments[part].extensions
        for student in self.setup.team_of(place.section, place.section.students[seat]):
            author = self.setup.author_of(place.section, student)
            extensions[author] = max(extensions.get(author, 0), place.truth.due_dates[part] + days * DAY)

    # -------------------------------------------------------------- in a clone

    @rule(desk=desks, part=parts, seat=seats, days=days, as_date=st.booleans())
    def extend_in_exceptions(self, desk: int, part: str, seat: int, days: int, as_date: bool) -> None:
        place = self._at(desk)
        extension = Extension(until=place.truth.due_dates[part] + days * DAY) if as_date else Extension(days=days)
        place.truth.exceptions[place.section.students[seat], part] = extension
        place.commit_exceptions()

    @precondition(lambda self: not self.setup.system.has_own_list)
    @rule(desk=desks, part=parts, seat=seats)
    def extend_in_both_places(self, desk: int, part: str, seat: int) -> None:
        self.extend_in_system(desk=desk, part=part, seat=seat, days=1)
        self.extend_in_exceptions(desk=desk, part=part, seat=seat, days=1, as_date=False)

    @rule(desk=desks, part=parts, days=st.integers(1, 2), forgets_system=st.booleans())
    def postpone(self, desk: int, part: str, days: int, forgets_system: bool) -> None:
        place = self._at(desk)
        place.truth.due_dates[part] += days * DAY
        place.commit_course()
        if self.setup.system.has_own_list or not forgets_system:
            place.truth.assignments[part].move(place.truth.due_dates[part])

    @precondition(lambda self: self.setup.staff is not Staff.ONE)
    @rule(desk=desks)
    def pull(self, desk: int) -> None:
        self._at(desk).clone.pull()

    @rule(desk=desks, part=parts)
    def download(self, desk: int, part: str) -> None:
        self._at(desk).download(part)

    @rule(desk=desks, part=parts)
    def save_list(self, desk: int, part: str) -> None:
        self._at(desk).save_list(part)

    @precondition(lambda self: self.setup.system.has_own_list)
    @rule(desk=desks, part=parts, seat=seats)
    def edit_line(self, desk: int, part: str, seat: int) -> None:
        place = self._at(desk)
        place.write_line(part, _an_author(place, part, seat))

    @rule(desk=desks, part=st.sampled_from([*PARTS, None]))
    def delete_list(self, desk: int, part: str | None) -> None:
        """Deletes a part's list of late work, or else the exceptions."""
        place = self._at(desk)
        place.clone.delete(place.formats.late_path(part) if part else EXCEPTIONS)

    # -------------------------------------------------------------- commands

    @rule(desk=desks, part=parts, saves_list=st.booleans(), downloads=st.booleans())
    def grade(self, desk: int, part: str, saves_list: bool, downloads: bool) -> None:
        place = self._at(desk)
        if saves_list:
            place.save_list(part)
        if downloads:
            place.download(part)
        place.grade(part)

    @precondition(lambda self: self.setup.staff is Staff.SHARED_RESULTS)
    @rule(desk=desks, part=parts, seat=seats)
    def grade_in_the_wrong_order(self, desk: int, part: str, seat: int) -> None:
        """A student hands in between two assistants' downloads, and the older download is graded last."""
        colleague = desk + len(self.setup.sections)
        self.pull(desk=desk)
        self.pull(desk=colleague)
        self.download(desk=desk, part=part)
        self.hand_in(desk=desk, part=part, seat=seat, days=0)
        self.grade(desk=colleague, part=part, saves_list=True, downloads=True)
        self.grade(desk=desk, part=part, saves_list=False, downloads=False)

    @rule(desk=desks, part=parts, seat=seats, saves_list=st.booleans())
    def grade_alone(self, desk: int, part: str, seat: int, saves_list: bool) -> None:
        place = self._at(desk)
        if saves_list:
            place.save_list(part)
        place.grade_alone(part, _an_author(place, part, seat))

    @rule(desk=desks, part=parts, seat=seats)
    def repair(self, desk: int, part: str, seat: int) -> None:
        """Repairs only work that is known to be the newest, because a repair could be taken for a newer submission."""
        place = self._at(desk)
        if place.results.parts[part].graded and is_in_order(place.results, place.truth, part):
            author = _an_author(place, part, seat)
            place.grade_repair(part, author, self._new_work(author))

    @rule(desk=desks, part=parts, exports=st.booleans(), missing_as_zero=st.booleans())
    def upload(self, desk: int, part: str, exports: bool, missing_as_zero: bool) -> None:
        place = self._at(desk)
        if not place.results.parts[part].graded:
            return
        if exports:
            place.export_gradebook(part)
        place.upload(part, missing_as_zero=missing_as_zero)

    @rule(desk=desks, part=parts, downloads_first=st.booleans())
    def follow_the_manual(self, desk: int, part: str, downloads_first: bool) -> None:
        """Brings all files of a part up to date, grades it, and writes its upload."""
        place = self._at(desk)
        place.clone.pull()
        if downloads_first:
            place.download(part)
            place.save_list(part)
        else:
            place.save_list(part)
            place.download(part)
        place.grade(part)
        place.export_gradebook(part)
        place.upload(part, missing_as_zero=True)


def _an_author(desk: Desk, part: str, seat: int) -> str:
    """Selects one of the authors who have handed in."""
    authors = sorted(desk.truth.assignments[part].hand_ins)
    return authors[seat % len(authors)]
