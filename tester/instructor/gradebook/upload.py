"""Prepares a gradebook upload: applies the current rules to the stored results, and finds each row's points."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.grading.grades_database import Store
from tester.course.grading.scores import Scale, SubmissionScore
from tester.course.settings.course_file import Course, load_course
from tester.course.settings.course_rules import Rules
from tester.instructor.results.class_table import grade_cells
from tester.instructor.results.write_results import write, write_roster
from tester.instructor.roster.changed_tests import outdated_results
from tester.instructor.roster.changes import changes, days_that_stay
from tester.instructor.roster.double_extensions import check_extended_once
from tester.instructor.roster.downloads.identity import CANVAS, owner_of
from tester.instructor.roster.downloads.students_in_list import NamesFile, identity_in, name_in, read_names
from tester.instructor.roster.exceptions_list import apply_exceptions
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.migrate import recall_shown
from tester.instructor.roster.points import Points, derive, missing_students
from tester.instructor.roster.renaming import apply_names
from tester.instructor.roster.roster import Student, Team
from tester.instructor.roster.semester_records import SemesterRecords, stored_course
from tester.instructor.roster.slip_days import overspent
from tester.instructor.roster.teams import claim_work, default_group, read_teams, set_teams
from tester.instructor.roster.todays_rules import CourseFile, check_course_file, with_todays_rules
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow


class Upload:
    """Computes the points of `parts` for an upload to a gradebook, using the current rules in the course file.

    Nothing is saved until the method `store` is called. Warnings are collected in `notes`.

    Args:
        course: the active course, or `NO_COURSE` to load the file that the grading used.
        names: the path of the `--names` file, which says which student a row or a submission belongs to.

    Raises:
        UsageError: a part was not graded, or a file is invalid.
    """

    def __init__(self, store: Store, parts: Sequence[str], course: Course, names: Path | None) -> None:
        self._store, self._parts, self._out, stored = store, parts, store.path.parent, stored_course(store)
        if not parts or not set(parts) <= set(stored.parts):
            raise UsageError(
                f"--parts must name one or more of the parts graded in {self._out}: {', '.join(stored.parts)}"
            )
        self._records, known = SemesterRecords.load(store), CourseFile.load(store)
        self._path = course.path or known.find(self._out)
        if self._path is None and not {*known.parts}.isdisjoint(parts):
            raise UsageError(
                f"the results in {self._out} were graded with {known.places[-1]}, which is gone; give that file's new "
                "path with --course"
            )
        self._course = course if self._path == course.path else load_course(self._path)
        self._file = known.after(self._path, self._out, parts if course.path else ())
        about_file = check_course_file(store, course, self._file.parts)
        self.rules, warnings = with_todays_rules(store, Rules(stored.name, ()), self._course, self._file.parts)
        corrected = recall_shown(self._records, store)
        self._on_pages = self._page_details()
        self._is_outdated = bool(corrected) or self.rules.as_json() != stored.as_json()
        self.notes = [*about_file, *corrected, *warnings, *days_that_stay(self._records, stored, self.rules)]
        self._names = NamesFile() if names is None else read_names(names, self.notes.append)
        self.matcher = Matcher(self._records, parts, self._names.names)
        self.matcher.notes = self.notes
        apply_names(self.matcher)
        self.matcher.record(self._names.roster, enrols=True)
        self.points = Points()
        self._overspent: dict[tuple[str, str], str] = {}
        self.students: list[Student | None] = []
        """The roster entry for each row of the gradebook, or None for a row without one. Set by `match`."""
        self.outdated: list[str] = []
        """A message for each part whose tests have changed since it was graded. Set by `match`."""

    def check_no_key_ignored(self, **options: object) -> None:
        """Raises `UsageError` if the course file sets one of the `options` that a command without --course omits."""
        for key, value in options.items():
            if value in (None, "") and self._course.instructor.value(key, self._parts, f"--{key}"):
                raise UsageError(
                    f"the results in {self._out} were graded with {self._path}, whose key `{key}` this command would "
                    f"ignore; add --course {self._path}, or give --{key}"
                )

    def match(self, rows: Sequence[SheetRow], teams: Path | None) -> list[dict[str, str]]:
        """Finds the student of each of the gradebook's `rows`, and sets `self.points`.

        Returns a dict {part: roster key} for each row. The key says where to find the row's points for that part: it is
        the student's own key, or the key of the student's team. A part with neither points nor a refusal is left out.

        Args:
            teams: the path of a list of teams, or None to use the teams that the grading and the gradebook know.

        Raises:
            UsageError: it is unclear which student a row means, two rows mean the same student, or `teams` contradicts
                the teams that were graded.
        """
        students = self._record_students(rows, teams)
        self._compute_points()
        self.students = students
        return self._keys_of_rows(rows)

    def _record_students(self, rows: Sequence[SheetRow], teams: Path | None) -> list[Student | None]:
        """Adds the gradebook's students and the teams to the roster. Returns the roster entry for each row."""
        matcher = self.matcher
        of_teams = () if teams is None else read_teams(teams, matcher)
        claim_work(self._records, of_teams or rows)
        students = matcher.record([*map(identity_in, rows)], enrols=True)
        if teams is None:
            for text in set_teams(matcher, rows, students, replaces="none"):
                self.notes.append(f"{text}; the points still go to the teams as they were during grading")
        else:
            self._set_teams(teams, of_teams)
        matcher.add_ids(self._names.ids)
        self.notes += default_group(rows)
        self._records.check_uncontested()
        return students

    def _compute_points(self) -> None:
        """Sets `self.points`, using the current rules and exceptions."""
        if self._path is not None:
            self.notes += apply_exceptions(self._records, self._path, self.rules, self._parts)
        check_extended_once(self._records, self.rules, self._path)
        self.points = derive(self._records, self.rules, self._store.outcomes)
        self._overspent = overspent(self._records, self.rules, self.points)
        # Without the course file that a part was graded with, the course's own tests would seem to be gone.
        known = [part for part in self._parts if (part in self._file.parts) == (self._path is not None)]
        self.outdated = outdated_results(self._store, known, self.points.scores.values())

    def _keys_of_rows(self, rows: Sequence[SheetRow]) -> list[dict[str, str]]:
        """Returns the result of `match`. Raises `UsageError` if two rows would get the same student's points."""
        graded = self.graded()
        teams_in = {part: self._records.roster.teams_in(part) for part in self._parts}
        found = []
        first_rows: dict[str, SheetRow] = {}
        for row, student in zip(rows, self.students, strict=True):
            key = student.key if student else ""
            keys = {}
            for part, team_of in teams_in.items():
                if (key, part) in graded:  # a member's own points take precedence over the team's
                    keys[part] = key
                elif key in team_of and (team_of[key].author, part) in graded:
                    keys[part] = team_of[key].author
            first = first_rows.setdefault(key, row)
            if keys and first is not row:
                raise UsageError(
                    f"{row.where}: {name_in(row)} may be the same student as in {first.where}, so both lines "
                    "would get the same points; remove the line that does not belong to the submission's author"
                )
            found.append(keys)
        return found

    def graded(self) -> dict[tuple[str, str], str]:
        """Maps (roster key, part) to the student's name, for all points and refusals in the parts of this upload."""
        scores, refused = self.points.scores.items(), self.points.refused.items()
        found = {(key, part): work.original or work.name for key, works in refused for part, work in works.items()}
        found |= {(key, part.part): score.original for key, score in scores for part in score.parts if part.is_graded}
        return {(key, part): plain(name) for (key, part), name in found.items() if part in self._parts}

    def obstacle(self, key: str, part: str) -> str:
        """Returns why a student's points in `part` cannot be uploaded, or "" if they can. `key` is the roster key."""
        if part in self.points.refused.get(key, {}):
            return "the submission was refused, so there are no points"
        is_pending = any(scored.unresolved for scored in self.points.scores[key].parts if scored.part == part)
        return (
            "some points are pending; run `tester grade` again" if is_pending else self._overspent.get((key, part), "")
        )

    def score(self, keys: dict[str, str]) -> SubmissionScore:
        """Returns a row's score in the parts of this upload. `keys` is the dict that `match` returned for the row."""
        scores = {part: self.points.scores[keys.get(part) or min(keys.values())] for part in sorted(self._parts)}
        parts = (scored for part, score in scores.items() for scored in score.parts if scored.part == part)
        return SubmissionScore(tuple(scored for scored in parts if scored.part in keys or not scored.is_graded))

    def set_scale(self, scale: Scale) -> None:
        self._records.set_scale(scale)

    def store(self) -> None:
        """Saves the updated roster and rules. Rewrites the result files if they are now out of date."""
        before = self._records.shown
        self.notes += changes(self._records, self.points, ())
        now, self._records.shown = self._records.shown, before
        with self._store.transaction():
            self._records.save(self._store)
            self._file.save(self._store, self._course)
            self._store.set_fact("course", json.dumps(self.rules.as_json()))
        scores, scales = self.points.scores.values(), tuple(self._records.scales)  # the scores have the earlier scales
        is_rescaled = any(grade_cells(score) != grade_cells(replace(score, scales=scales)) for score in scores)
        if now != before or self._is_outdated or is_rescaled or self._page_details() != self._on_pages:
            write(self._store, self.rules, self._out, self._note_edit)
            self._records.shown = now
            self._records.save(self._store)
        else:
            write_roster(self._records, self.rules, self._out, self._note_edit)

    def _page_details(self) -> tuple[object, ...]:
        """Returns the details on the result pages, other than points, that reading a gradebook can change.

        These are the students' names, who has handed in nothing, who is Canvas's test student, and the teams.
        """
        records = self._records
        trials = [key for key, student in records.roster.students.items() if student.is_trial]
        teams = {
            part: {key: team.author for key, team in records.roster.teams_in(part).items()} for part in self._parts
        }
        return records.roster.titles(), missing_students(records, self.rules.parts), trials, teams

    def _note_edit(self, file: Path, copy: Path) -> None:
        self.notes.append(
            f"{file} was changed by hand, and has been regenerated without those changes; your version is saved as "
            f"{copy}"
        )

    def _set_teams(self, path: Path, rows: Sequence[SheetRow]) -> None:
        """Sets the teams from the `rows` of the --teams file. Raises `UsageError` if they contradict the grading."""
        members = self.matcher.record([replace(identity_in(row), participant="") for row in rows], enrols=False)
        if unknown := [name_in(row) for row, student in zip(rows, members, strict=True) if student is None]:
            self.notes.append(f"{path} names {some(unknown)}, but the gradebook has no such student")
        for message in set_teams(self.matcher, rows, members, replaces="unshared"):
            raise UsageError(
                f"--teams {path}: {message}; leave out --teams, or grade that part again with `tester grade --teams "
                f"{path}`"
            )
        self._check_senders(path)

    def _check_senders(self, path: Path) -> None:
        """Raises `UsageError` if a team's file from Canvas bears the ID of a student who is not in that team."""
        roster = self._records.roster
        by_id = {value: who for who in roster.students.values() for kind, value in who.ids if kind == CANVAS}
        for part in self._parts:
            for team in roster.teams.get(part, ()):
                sender = self._canvas_sender(team, part, by_id)
                if sender and sender.key not in team.members:
                    both = plain(f"{sender.name} and {roster.students[team.members[0]].name}")
                    raise UsageError(
                        f"{path}: {both} would get the points of one submission, but are not listed in the same team: "
                        "correct these students' teams or names in that file"
                    )

    def _canvas_sender(self, team: Team, part: str, by_id: Mapping[str, Student]) -> Student | None:
        """Returns the student whose Canvas ID is in the name of the team's file, if there is one."""
        work = self._records.work.get(team.author, {}).get(part)
        if not work or not team.members or team.is_shared:
            return None
        owner = owner_of(work.handed_in)
        return by_id.get(owner.number) if owner.system == "Canvas" else None
