"""What one assistant can do for one section: save files, and run commands, whose answers are checked."""

from __future__ import annotations

import csv
import io
import json
import shlex
from collections import Counter
from dataclasses import dataclass, field, replace
from decimal import Decimal

from hypothesis import note

from tests.harness.tester.instructor.semesters.clone import Clone
from tests.harness.tester.instructor.semesters.command_line import Answer, tester
from tests.harness.tester.instructor.semesters.file_formats import (
    PEOPLE,
    WORK_FILE,
    Folders,
    exceptions_text,
    source_of,
)
from tests.harness.tester.instructor.semesters.plain_course import (
    PARTS,
    Entries,
    Files,
    HandIn,
    Saved,
    Section,
    Setup,
    System,
    Teamwork,
    Truth,
)
from tests.harness.tester.instructor.semesters.plain_results import PlainResults
from tests.harness.tester.instructor.semesters.properties import (
    check_doubts,
    check_refusal,
    check_total,
    check_upload,
    is_in_order,
)

EXCEPTIONS = "exceptions.csv"
_GRADING_OPTIONS = ("--workers=1", "--allow-unsandboxed")


@dataclass
class Desk:
    """Two desks can have the same `clone`, the same `truth` or the same `results`."""

    clone: Clone
    formats: Folders
    truth: Truth
    results: PlainResults
    tally: Counter[str]
    """Counts what the checks have seen, so that a test can tell whether they have looked."""
    of_all_sections: list[Desk] = field(default_factory=list)
    """The desks with the same clone."""
    clone_by_name: dict[str, Clone] = field(default_factory=dict)

    @property
    def setup(self) -> Setup:
        return self.formats.setup

    @property
    def section(self) -> Section:
        return self.formats.section

    def students_in(self, names: str) -> list[str]:
        """Returns the students in `names`, which the tester spells as the course system does. A team means both."""
        names = names.lower()
        is_team_named = self.section.team.lower() in names
        return [
            student
            for student in self.section.students
            if PEOPLE[student].last.lower() in names or (is_team_named and student in self.section.members)
        ]

    # -------------------------------------------------------------- files in the repository

    def commit_course(self) -> None:
        due_dates = dict(self.truth.due_dates)
        self.clone.commit(self.formats.course_path, due_dates, self.formats.course_text(due_dates))

    def commit_teams(self) -> None:
        for part in PARTS:
            self.clone.commit(self.formats.path(part, "teams.csv"), None, self.formats.teams_text())

    def commit_exceptions(self) -> None:
        extensions = dict(self.truth.exceptions)
        self.clone.commit(EXCEPTIONS, extensions, exceptions_text(extensions))

    def write_line(self, part: str, author: str, *, as_time: bool = False) -> None:
        """Adds or corrects one line of an own list, and leaves the others as they are."""
        self.clone.pull()
        saved = self.clone.saved.get(self.formats.late_path(part))
        is_in_days = self.setup.system is System.DAYS and not as_time
        line = replace(self.truth.assignments[part].entries()[author], is_in_days=is_in_days)
        self._commit_list(part, {**(saved.content if saved else {}), author: line})

    def save_class_list(self) -> str:
        """Returns the list's path."""
        path = f"students-{self.section.name}.csv"
        self.clone.save(path, None, "\n".join(["name", *self.section.students]))
        return path

    def _commit_list(self, part: str, lines: Entries) -> None:
        self.clone.commit(self.formats.late_path(part), lines, self.formats.late_text(part, lines))

    # -------------------------------------------------------------- files from the course system

    def save_list(self, part: str) -> None:
        """Saves the whole list of late work. An own list of days names only those who are late."""
        entries = self.truth.assignments[part].entries()
        if self.setup.system is System.DAYS:
            late_entries = {author: entry for author, entry in entries.items() if entry.days_late}
            self._commit_list(part, {author: replace(entry, is_in_days=True) for author, entry in late_entries.items()})
        elif self.setup.system is System.TIMES:
            self._commit_list(part, entries)
        else:
            self.clone.save(self.formats.late_path(part), entries, self.formats.late_text(part, entries))

    def export_gradebook(self, part: str) -> None:
        entries = self.truth.assignments[part].entries()
        self.clone.save(self.formats.gradebook_path(part), entries, self.formats.gradebook_text(part, entries))

    def download(self, part: str) -> None:
        entries = self.truth.assignments[part].entries()
        files = {}
        for author, entry in entries.items():
            files |= self.formats.submission(part, author, entry)
        self.clone.save_folder(self.formats.path(part, "submissions"), entries, files)

    # -------------------------------------------------------------- commands

    def grade(self, part: str, *options: str) -> Answer:
        """Grades the download that the clone has, or else a new one."""
        path = self.formats.path(part, "submissions")
        if path not in self.clone.saved:
            self.download(part)
        answer = self._run(part, self._files(), "grade", *options, *_GRADING_OPTIONS)
        if not answer.refusal:
            self.results.parts[part].grade(self.clone.saved[path], is_alone=False)
            self._check_results(answer, part)
        return answer

    def grade_alone(self, part: str, author: str) -> None:
        """Fetches the author's newest files, and grades only these."""
        folder = self.formats.path(part, "single")
        entry = self.truth.assignments[part].entries()[author]
        files = self.formats.submission(part, author, entry)
        self.clone.save_folder(folder, {author: entry}, files)
        [submission] = (self.clone.folder / folder).iterdir()
        answer = self._run(part, self._files(), "grade", f"{folder}/{submission.name}", *_GRADING_OPTIONS)
        if not answer.refusal:
            self.results.parts[part].grade(self.clone.saved[folder], is_alone=True)
            self._check_results(answer, part)

    def grade_repair(self, part: str, author: str, repair: HandIn) -> None:
        """Grades a corrected copy of the author's work, from a folder with the author's name."""
        folder = f"repaired/{author}"
        self.clone.save_folder(folder, None, {WORK_FILE: source_of(repair)})
        answer = self._run(part, self._files(), "grade", folder, *_GRADING_OPTIONS)
        if not answer.refusal:
            self.results.parts[part].repair(author, repair.points)
            self.tally["repairs"] += 1
            self._check_results(answer, part)

    def upload(self, part: str, *, missing_as_zero: bool) -> Answer:
        """Fills the gradebook that the clone has, or else a new export. Nobody takes the file to the course system."""
        if self.formats.gradebook_path(part) not in self.clone.saved:
            self.export_gradebook(part)
        files = self._files()
        if self.setup.system is System.MOODLE:  # its gradebook is a list of late work too
            worksheets = [self.clone.saved[self.formats.gradebook_path(part)], files.late_lists.get(part)]
            files.late_lists[part] = max(filter(None, worksheets), key=lambda worksheet: worksheet.at)
        options = ["--missing-as-zero"] if missing_as_zero else []
        if self.setup.system is System.CANVAS and self.setup.teamwork is not Teamwork.NONE:
            options.append("--graded-individually")
        (self.clone.folder / self.formats.path(part, "upload.csv")).unlink(missing_ok=True)

        answer = self._run(part, files, "gradebook", *options)
        if "if you did not upload that file, add --all-rows" in answer.stderr:
            answer = self._run(part, files, "gradebook", *options, "--all-rows")
        if not answer.refusal:
            self._check_upload(answer, part, missing_as_zero=missing_as_zero)
            self._check_results(answer, part)
        return answer

    def _run(self, part: str, files: Files, *arguments: str) -> Answer:
        """Runs a command. Unless it stops, the model reads the same `files`."""
        arguments += ("--parts", part)
        if self.setup.has_sections:
            arguments += ("--course", self.formats.course_path)
        answer = tester(self.clone.folder, *arguments)
        note(f"    {self.clone.folder.name}$ tester {shlex.join(arguments)}  # exit code {answer.exit_code}")
        for line in answer.withheld:
            note(f"    withheld: {line.names} ({line.part}): {line.reason}")
        if answer.refusal:
            note(f"    {answer.refusal}")
            check_refusal(answer, self.results, self.truth, files, part)
        else:
            self.results.read(files, part)
        return answer

    def _files(self) -> Files:
        saved = self.clone.saved
        download_paths = {part: self.formats.path(part, "submissions") for part in PARTS}
        return Files(
            course=saved[self.formats.course_path],
            exceptions=saved.get(EXCEPTIONS),
            late_lists={part: late_list for part in PARTS if (late_list := self._late_list(part))},
            downloads={part: saved[path] for part, path in download_paths.items() if path in saved},
        )

    def _late_list(self, part: str) -> Saved[Entries] | None:
        """Returns the clone's list. A clone without a default list uses the file from which the last one was read."""
        path, known = self.formats.late_path(part), self.results.parts[part].late_list
        if path in self.clone.saved or known is None or self.setup.names_its_lists:
            return self.clone.saved.get(path)
        return self.clone_by_name[known.clone].saved.get(path)

    # -------------------------------------------------------------- what the commands have written

    def _check_upload(self, answer: Answer, part: str, *, missing_as_zero: bool) -> None:
        grades = self.formats.grades_in(part, self.clone.read(self.formats.path(part, "upload.csv")))
        withheld = {student for line in answer.withheld_in(part) for student in self.students_in(line.names)}
        check_upload(grades, withheld, self.results, part, missing_as_zero=missing_as_zero)
        self.tally["grades"] += len(grades)
        self.tally["late grades"] += sum(self.results.days_late(student, part) > 0 for student in grades)
        if is_in_order(self.results, self.truth, part):
            self.tally["uploads with all files in order"] += 1

    def _check_results(self, answer: Answer, part: str) -> None:
        check_doubts(answer, self.results, self.truth, part)
        table = self.clone.read(f"{self.formats.results_path}/class.csv")
        for row in csv.DictReader(io.StringIO(table)):
            if row["total"]:
                [student] = self.students_in(row["student"])
                check_total(Decimal(row["total"]), self.results, student)
                self.tally["totals"] += 1
        withheld = json.loads(self.clone.read(f"{self.formats.results_path}/class.json"))["withheld"]
        self.tally.update(doubt["question"] for doubts in withheld.values() for doubt in doubts)
