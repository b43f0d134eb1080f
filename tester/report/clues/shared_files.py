"""Clues about the files of a MapReduce job: one that was read while half written, or that two workers wrote at once."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.graded_rules import JOB_ENDS
from tester.judge.job_output import ALL_KEYS, KEY_ONCE, OUTPUT_FILES, RIGHT_LINES, WHOLE_FILES
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import UNSPECIFIED
from tester.trace.run_elements import Message


@explains(WHOLE_FILES, OUTPUT_FILES, KEY_ONCE, RIGHT_LINES, ALL_KEYS, JOB_ENDS, THREADS_SURVIVE, *UNSPECIFIED)
def misused_files(run: Case) -> Iterator[Clue]:
    """Finds a file that was read while half written, or that two workers both tried to rename."""
    written: dict[str, tuple[Message, int]] = {}
    """For each file, the `begin_write` request and the number that the storage gave to that write."""
    ended: list[object] = []
    renamed: dict[str, Message] = {}
    for request, answer in run.answers:
        who, when = host_title(request.source), f"at {seconds(answer.sent)}"
        match request.method, request.body:
            case "Storage.begin_write", (str(name), *_):
                written[name] = request, answer.body
            case "Storage.end_write", (number, _):
                ended.append(number)
            case "Storage.rename", (str(old), str(new)) if old in written:
                written[new], renamed[old] = written.pop(old), request
            case "Storage.rename", (str(old), _) if old in renamed and renamed[old].source != request.source:
                other = host_title(renamed[old].source)
                yield Clue(
                    f"{who} could not rename {old!r} {when}: {other} had already renamed that file",
                    (answer.order,),
                    (request.source, renamed[old].source),
                )
            case "Storage.read", str(name) if name in written and written[name][1] not in ended:
                writer = host_title(written[name][0].source)
                yield Clue(
                    f"{who} read {name!r} {when}, when {writer} had written only half of it",
                    (answer.order,),
                    (request.source, written[name][0].source),
                )
