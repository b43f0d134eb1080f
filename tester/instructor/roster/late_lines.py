"""Finds the author whom each line of a part's lists of late work is about, and applies the lines."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from tester.course.grading.doubts import Doubt, Question
from tester.course.settings.course_rules import Rules
from tester.instructor.roster.downloads.identity import sender_of, team_spelling, team_spelling_in, team_spellings
from tester.instructor.roster.downloads.late_list import LateLine
from tester.instructor.roster.downloads.students_in_list import identity_in, name_in
from tester.instructor.roster.late_lists import Listing
from tester.instructor.roster.listed_lateness import ListedAuthor, ungraded_work
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.newest_work import Work, last_graded
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.unknown_names import UnknownNames
from tester.instructor.roster.whose_work import Counted

type _LinesByAuthor = Mapping[str, list[LateLine]]


def apply_late_lists(
    matcher: Matcher, rules: Rules, listings: Sequence[Listing], unknown: UnknownNames, *, needs_list: bool
) -> None:
    """Stores the listed times with the submissions, and adds the doubts about them to `unknown.findings`.

    Args:
        matcher, rules: they have only one part.
        listings: the lists of that part, beginning with the highest rank.
        needs_list: False if the course file says that work is on time as long as there is no list.
    """
    records, [part] = matcher.records, rules.parts
    sorter = _LineSorter(matcher, rules, unknown)
    sorted_lists = [(listing, sorter.sort(listing)) for listing in listings]
    for author, hand_ins in records.hand_ins_in(part).items():
        listing, lines = _list_that_applies(author, last_graded(hand_ins), sorted_lists)
        doubts = []
        if listing is not None:
            listed = ListedAuthor(hand_ins, listing, lines, rules, records.dates.get(part, ()), records.gradings)
            doubts = listed.apply()
            records.put_all(author, part, listed.hand_ins)
        work = records.work[author][part]
        if rules.late.percent_per_day and _lacks_time(work, needs_list=needs_list or listing is not None):
            doubts = doubts or [_about_untimed_work(listing, lines, part)]
        for doubt in doubts:
            unknown.findings.doubt([author], part, doubt)


def _lacks_time(work: Work, *, needs_list: bool) -> bool:
    if not work.receipt.is_untimed:
        return False
    # A course system that marks late work has shown that unmarked work is on time.
    return needs_list if work.receipt.is_marked_late is None else work.receipt.is_marked_late


def _about_untimed_work(listing: Listing | None, lines: Sequence[LateLine], part: str) -> Doubt:
    if listing is None:
        return Doubt(
            Question.TIME,
            "no list says when the work was submitted",
            f"save a list of late work as {part}/late.csv, or grade that work with --submitted; if nobody is late, "
            "the list needs only the line `name,days_late`",
        )
    path = listing.lines.path
    if any(line.is_reopened for line in lines):
        return Doubt(
            Question.TIME,
            f"the attempt has been reopened, so {path} no longer shows when the work was submitted",
            "grade that work on its own, and give --submitted an earlier export or your own list of late days",
        )
    if listing.lines.is_whole_class:
        remedy = "download that list again"
    else:
        remedy = "add or correct the student's line, even if the work is on time, and save that list"
    return Doubt(Question.TIME, f"{path} does not show when these files were submitted", remedy)


def _list_that_applies(
    author: str, work: Work, sorted_lists: Sequence[tuple[Listing, _LinesByAuthor]]
) -> tuple[Listing | None, list[LateLine]]:
    """Returns the list that says when `author` has submitted `work`, and its lines about the author."""
    if work.receipt.is_timed_by_commit:
        return None, []
    source = next((listing for listing, _ in sorted_lists if listing.name == work.receipt.late_list), None)
    # An instructor who grades with an own list overrules the course system.
    overrules_exports = source is not None and not source.lines.is_whole_class
    for listing, lines_by_author in sorted_lists:
        if listing.lines.is_whole_class and overrules_exports:
            continue
        if author in lines_by_author:
            return listing, lines_by_author[author]
        # Any other list may be about a few students only, so it means nothing that it does not name this one.
        if listing is source or (listing.is_of_course and work.receipt.is_untimed):
            return listing, []
    return None, []


class _LineSorter:
    """Sorts the lines of a part's lists by author, and raises the doubts about the lines that fit no graded work."""

    def __init__(self, matcher: Matcher, rules: Rules, unknown: UnknownNames) -> None:
        self._matcher = matcher
        self._rules = rules
        self._unknown = unknown
        self._findings = unknown.findings
        [self._part] = rules.parts
        self._counted = matcher.records.whose_work(self._part)
        self._authors = _AuthorIndex(matcher.records, self._part, self._counted)
        self._seen: set[str] = set()
        """The students whom a list of a higher rank has named."""

    def sort(self, listing: Listing) -> _LinesByAuthor:
        lines = listing.lines.lines
        identities = [identity_in(line.row) for line in lines]
        if listing.is_new:
            students = self._matcher.record(identities, enrols=False, among=self._counted)
        else:
            students = self._matcher.find(identities, among=self._counted)
        lines_by_author: dict[str, list[LateLine]] = defaultdict(list)
        strays = []
        for line, identity, student in zip(lines, identities, students, strict=True):
            key = student.key if student else ""
            author = self._counted[key].author if key in self._counted else self._authors.of(line, is_known=bool(key))
            if author:
                lines_by_author[author].append(replace(line, is_about_own_work=author == key))
            if line.is_reopened:
                self._findings.reopened.add((author, self._part))
            if key and key not in self._counted and key not in self._seen:
                self._add_student_without_work(listing, line, key, is_graded=bool(author))
            elif not key and not author and identity not in self._matcher.unclear:
                strays.append(line)
        self._seen.update(student.key for student in students if student)
        self._add_strays(listing, strays, lines_by_author)
        return {author: self._without_other_uploads(listing, author, own) for author, own in lines_by_author.items()}

    def _add_student_without_work(self, listing: Listing, line: LateLine, key: str, *, is_graded: bool) -> None:
        """Handles the `line` of a student for whom no work counts. `is_graded` says that a team has the listed work."""
        if not line.shows_submission or self._unknown.others.have_graded(line.row, self._part):
            return
        ungraded = line.error or ungraded_work(listing, "a submission that has not been graded")
        if key in self._matcher.records.discarded.get(self._part, ()):  # the student has probably left the course
            self._findings.against_zero[key, self._part] = ungraded
        elif is_graded:
            self._findings.against_zero[key, self._part] = Doubt(
                Question.WHO,
                f"{listing.lines.path} shows a submission that was graded under another name",
                "name the members of its team with --teams",
            )
        else:
            self._findings.doubt([key], self._part, ungraded)

    def _add_strays(self, listing: Listing, strays: Sequence[LateLine], lines_by_author: _LinesByAuthor) -> None:
        """Handles the lines that name nobody. A late one may be meant for an author who has no line."""
        if listing.lines.is_whole_class or not strays:
            return
        unlisted = {key for key, counted in self._counted.items() if counted.author not in lines_by_author}
        for line in strays:
            if members := self._authors.members_of(name_in(line.row)):
                for key in (key for key in members if key not in self._counted):
                    self._add_student_without_work(listing, line, key, is_graded=False)
                continue
            is_costly = self._rules.late.percent_per_day and (line.error or line.days_late(self._rules))
            self._unknown.add(line.row, self._part, unlisted if is_costly else (), shows_work=line.shows_submission)

    def _without_other_uploads(self, listing: Listing, author: str, lines: list[LateLine]) -> list[LateLine]:
        """Leaves out the teammates' lines that show another upload than that of the member who has handed in."""

        def time_in(line: LateLine) -> str | float:
            # In an export, the days also differ if only one member has an extension.
            return line.listed_time or ("" if listing.lines.is_whole_class else line.days)

        own_times = {time_in(line) for line in lines if line.is_about_own_work and line.has_work}
        is_listed_without_work = listing.lines.is_whole_class and any(line.is_about_own_work for line in lines)
        if not own_times and not is_listed_without_work:
            return lines
        others = [line for line in lines if line.has_work and time_in(line) not in own_times]
        if others:
            what = f"a submission of the teammate {name_in(others[0].row)} that has not been graded"
            self._findings.doubt([author], self._part, ungraded_work(listing, what))
        return [line for line in lines if line not in others]


class _AuthorIndex:
    """Finds the author of graded work by the name of a team or a file, or by the numbers in the file's name."""

    def __init__(self, records: SemesterRecords, part: str, counted_by_key: Mapping[str, Counted]) -> None:
        self._by_clue: dict[object, str] = {}
        work_by_author = {key: by_part[part] for key, by_part in records.work.items() if part in by_part}
        self._members = {team_spelling(team.name): team.members for team in records.roster.teams.get(part, ())}
        for counted in counted_by_key.values():
            if counted.team is not None:
                self._by_clue[team_spelling_in(counted.team.name, "")] = counted.author
        for team in records.roster.teams.get(part, ()):
            if team.author in work_by_author:
                self._by_clue[team_spelling_in(team.name, "")] = team.author
        for key, work in work_by_author.items():
            name = team_spelling_in(work.original or key, work.handed_in)
            clues = name, work.handed_in, work.receipt.upload, sender_of(work.handed_in)
            self._by_clue |= dict.fromkeys(filter(None, clues), key)

    def of(self, line: LateLine, *, is_known: bool) -> str:
        """Returns the author's roster key, or "". `is_known` says whether the line's student is in the roster."""
        name = line.team or ("" if is_known else name_in(line.row))  # an unknown name may be a team's or its file's
        by_name = (name, *team_spellings(name)) if name else ()
        clues = (*by_name, *line.uploads, *identity_in(line.row).ids)
        return next((self._by_clue[clue] for clue in clues if clue in self._by_clue), "")

    def members_of(self, team: str) -> list[str]:
        return self._members.get(team_spelling(team), [])
