"""Finds submissions that share most of their code with another submission, or with the reference.

`comparisons` collects the code to compare from a grading's results. `pairs_in` then compares it by fingerprints, which
are short sequences of statements (see fingerprints.py), and flags the pairs that are similar.

A flagged pair is only a hint for the instructor. It affects no points and no student's report.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from labrpc.base.project import modules_in
from labrpc.errors import UsageError
from tester.base.material import reference_root
from tester.base.shell_words import command_line
from tester.course.commands import on_os_error
from tester.course.grading.grades_database import Store
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.skeleton import skeleton
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import safe_name
from tester.instructor.roster.downloads.students_in_list import identity_in
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.semester_records import SemesterRecords, stored_course
from tester.instructor.roster.teams import read_teams, set_teams
from tester.instructor.similar.pairs import Comparison, Files, Pair, Work, pairs_in
from tester.instructor.similar.shown_pairs import ShownPair, shown_pairs
from tester.instructor.spreadsheets.safe_text import plain
from tester.parts import LAB_PACKAGES, PACKAGES, course_folder, is_raft_part, packages_of

GIVES_RAFT = "given raft"
"""The name of the stored fact that the course has `given_raft = true`."""


@dataclass(frozen=True)
class FlaggedPairs:
    """The flagged pairs of each comparison, by its parts. If nothing could be compared, `error` says why.

    `shown` has those of the pairs that the class page lists.
    """

    by_parts: Mapping[tuple[str, ...], Sequence[Pair]]
    error: str = ""
    shown: Sequence[ShownPair] = ()


def comparisons(
    store: Store, parts: Sequence[str], teams: Path | None = None, *, gives_raft: bool = False
) -> tuple[list[Comparison], list[str]]:
    """Collects the code to compare from the grading in `store`. Returns (comparisons, warnings).

    There is one comparison for each part. Parts share a comparison if they were graded on the same files of the same
    package.

    Args:
        parts: the parts to compare; empty means all that were graded.
        teams: a file that lists who is in which team. It replaces the teams stored with the grading.
        gives_raft: whether the course hands out a Raft, in case the grading has not recorded that.

    Raises:
        UsageError: a part was not graded, or the list of teams or the reference cannot be read.
    """
    graded = stored_course(store).parts
    if not set(parts) <= set(graded):
        raise UsageError(
            f"--parts must name one or more of the parts graded in {store.path.parent}: {', '.join(graded)}"
        )
    records = SemesterRecords.load(store)
    counted = records.counted()
    titles = records.roster.titles()
    if teams is not None:
        _replace_teams(records, teams, parts or graded)
    gives_raft = gives_raft or bool(store.fact(GIVES_RAFT))
    found: list[Comparison] = []
    notes = []
    for part in graded:
        if parts and part not in parts:
            continue
        if not packages_of(part):
            notes.append(
                f"{part} is not compared, since it is not one of raftlab's parts; to compare a part of your own, add "
                "--course FILE"
            )
            continue
        package = packages_of(part)[-1]
        submissions = _submissions_for(part, counted, titles)
        works = _works(submissions.values(), package, _teams_of(submissions, records, part))
        given, reference = skeleton_and_reference(package)
        if gives_raft and not is_raft_part(part):
            given = {**given, **{f"given/{path}": code for path, code in skeleton_and_reference("raft")[1].items()}}
        _add_part(found, Comparison((part,), package, works, given, reference))
    return found, notes


def _replace_teams(records: SemesterRecords, teams: Path, parts: Sequence[str]) -> None:
    """Replaces the teams of `parts` in `records` by those in the file `teams`. Nothing is stored."""
    matcher = Matcher(records, parts)
    rows = read_teams(teams, matcher)
    members = matcher.find([replace(identity_in(row), participant="") for row in rows])
    set_teams(matcher, rows, members, replaces="all")


def _submissions_for(
    part: str, counted: Mapping[str, Mapping[str, Submission | Refusal]], titles: Mapping[str, str]
) -> dict[str, Submission]:
    """Maps roster keys to the submissions that count for `part`. They bear their students' names, in that order."""
    submissions = {}
    for key in sorted(titles, key=lambda key: safe_name(titles[key])):
        work = counted.get(key, {}).get(part)
        if isinstance(work, Submission):
            submissions[key] = replace(work, name=safe_name(titles[key]), original=titles[key])
    return submissions


def _teams_of(keys: Iterable[str], records: SemesterRecords, part: str) -> dict[int, str]:
    """Maps the index of each of the roster `keys` to the name of that student's team in `part`, if there is one."""
    teams = records.roster.teams_in(part)
    return {at: teams[key].name for at, key in enumerate(keys) if key in teams}


def _add_part(found: list[Comparison], new: Comparison) -> None:
    """Adds the part of `new` to the comparison in `found` that has the same code, or else appends `new`."""
    for at, other in enumerate(found):
        if replace(other, parts=new.parts) == new:
            found[at] = replace(other, parts=(*other.parts, *new.parts))
            return
    found.append(new)


def flagged_pairs(store: Store) -> FlaggedPairs:
    """Compares the class in all graded parts. That takes seconds in a large class, so keep the result."""
    try:
        all_comparisons, _ = comparisons(store, ())
    except UsageError as error:  # a hint must not make a grading fail
        return FlaggedPairs({}, str(error))
    pairs_by_parts = {}
    shown: list[ShownPair] = []
    for comparison in all_comparisons:
        pairs_by_parts[comparison.parts], _ = pairs_in(comparison)
        shown += shown_pairs(comparison, pairs_by_parts[comparison.parts])
    return FlaggedPairs(pairs_by_parts, shown=shown)


def similar_line(flagged: FlaggedPairs, grades: Path, parts: Sequence[str]) -> str:
    """Returns the line that `tester grade` prints about flagged pairs in `parts`, or "" if no pair is flagged.

    No `parts` stands for all. `grades` is the folder of results.
    """
    if flagged.error:
        return f"submissions were not compared for similar code: {flagged.error}"
    found = [pairs for compared, pairs in flagged.by_parts.items() if not parts or set(parts) & set(compared)]
    size_by_title = {pair.title: len(pair.first) + len(pair.second) for pairs in found for pair in pairs}
    if not size_by_title:
        return ""
    noun = "pair" if max(size_by_title.values()) == 2 else "group"
    count = len(size_by_title)
    subject = f"1 {noun} of submissions has" if count == 1 else f"{count} {noun}s of submissions have"
    words = ["tester", "similar", "--grades", str(grades), *(["--parts", ",".join(parts)] if parts else [])]
    return f"{subject} largely the same code, which changes no points; see: {command_line(words)}"


def _works(submissions: Iterable[Submission], package: str, listed: Mapping[int, str]) -> tuple[Work, ...]:
    """Returns one work for each submission. Identical submissions of one team are merged into one work.

    Args:
        listed: maps an index in `submissions` to the name of that submission's team, if it has a team.
    """
    groups: dict[tuple[tuple[str, str], str], list[Submission]] = {}
    for at, submission in enumerate(submissions):
        # A file that a team handed in appears under the name of each member.
        alone = ("file", submission.handed_in) if submission.handed_in else ("name", submission.name)
        groups.setdefault((("team", listed[at]) if at in listed else alone, submission.digest), []).append(submission)
    return tuple(
        Work(members[0].name, " + ".join(plain(member.original or member.name) for member in members), team, files)
        for (team, _), members in groups.items()
        if (files := _files_of(package, members[0].files))
    )


def _files_of(package: str, files: Files) -> dict[str, bytes]:
    """Returns the files of `package`, and the helper modules that it imports from outside the lab's packages."""
    inside = {path: source for path, source in files.items() if path.startswith(f"{package}/")}
    beside = {path: source for path, source in files.items() if path.partition("/")[0] not in PACKAGES}
    return inside | (_imported(inside, inside | beside) if beside else {})


def _imported(paths: Collection[str], files: Files) -> dict[str, bytes]:
    """Returns the entries of `files` that are in `paths`, or that the modules in `paths` import."""
    used = imported_modules(map(module_of, paths), files)
    return {path: source for path, source in files.items() if module_of(path) in used}


def skeleton_and_reference(package: str) -> tuple[Files, Files]:
    """Returns the files of (skeleton, reference) for `package`.

    For one of the lab's own packages, the reference is limited to the modules that have a skeleton, and their imports.
    """
    root = reference_root() if package in LAB_PACKAGES else course_folder()
    assert root is not None
    with on_os_error(f"the reference solution in {root / package} cannot be read"):
        files = {
            file.relative_to(root).as_posix(): file.read_bytes() for _, file in modules_in(package, root / package)
        }
    given = {path: source for path, source in skeleton().items() if path in files}
    return given, _imported(given, files) if package in LAB_PACKAGES else files
