"""Looks into the course's folder of submissions for files that have been saved there since it was last graded."""

from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grading.doubts import Doubt, Question
from tester.instructor.roster.downloads.identity import identity_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.downloads.read_download import take_all
from tester.instructor.roster.downloads.saved_time import saved
from tester.instructor.roster.findings import ANYBODY, Findings
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.record_work import stored_as, was_repaired
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.team_index import TeamNames
from tester.instructor.spreadsheets.safe_text import plain


def find_ungraded_files(matcher: Matcher, download: Path, findings: Findings) -> None:
    """Adds a doubt for the author of each new file in `download`. `matcher` has only the part of that download."""
    records, [part] = matcher.records, matcher.parts
    if part not in records.downloads or not download.exists():
        return
    saved_at = saved(download).at
    if saved_at <= records.downloads[part]:
        return
    hand_ins = _files_in(download, part)
    identities = [*map(identity_of, hand_ins)]
    teams = TeamNames(records.roster.teams.get(part, ()))
    is_all_graded = True
    for hand_in, identity, student in zip(hand_ins, identities, matcher.find(identities), strict=True):
        team = teams.of_file([identity.name], identity.where)
        authors = [team.author, *team.members] if team else [student.key] if student else []
        if any(_is_graded_or_older(hand_in, records, key, part) for key in authors):
            continue
        is_all_graded = False
        doubt = Doubt(
            Question.UNGRADED_WORK,
            plain(f"{download} has the submission {hand_in.handed_in}, which has not been graded"),
            f"run `tester grade --parts {part}`",
        )
        findings.doubt(filter(None, authors), part, doubt)
        if not authors:
            findings.against_zero[ANYBODY, part] = doubt
    if is_all_graded:  # reading a class takes long, so the next command need not repeat it
        records.downloads[part] = saved_at


def _files_in(download: Path, part: str) -> list[HandIn]:
    try:
        return take_all([str(download)], parts=[part])
    except UsageError:  # it has been emptied
        return []


def _is_graded_or_older(hand_in: HandIn, records: SemesterRecords, key: str, part: str) -> bool:
    hand_ins = records.hand_ins_of(key, part)
    if hand_in.committed_at is not None:  # a repository may rightly have been graded at an earlier commit
        return bool(hand_ins)
    is_older = any(work.receipt.last_saved >= hand_in.saved.at for work in hand_ins)
    return is_older or stored_as(hand_in, hand_ins) is not None or was_repaired(hand_in, records, key, part)
