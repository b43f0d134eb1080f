"""The data types for a submission that can be graded (`Submission`) and for one that cannot (`Refusal`)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from tester.course.settings.arrival import Arrival
from tester.course.submission.receipt import Receipt


@dataclass(frozen=True)
class Submission:
    """One student's work: the files that are graded.

    Attributes:
        name: the name of its folder, archive or repository. It is a valid folder name. In a `Store`, it is the key
            that identifies the student.
        digest: SHA-256 of `files` in hex; identical submissions have the same digest.
        files: the contents of the files that students write, by relative path with / (`raft/raft.py`). Files that
            were added from the skeleton are below `given_files.GIVEN`.
        left_out: paths in the submission that are not graded.
        notes: remarks for the student (`hand-in.zip is an archive and was not opened`).
        days_late: 0 if it was handed in on time. If `arrival` has a time, this is computed from it and not stored.
        original: the student's name, or the name under which the work was handed in; "" if that equals `name`.
        parts: the parts that it is graded for; set once it is in a grading.
        handed_in: the name of its file or folder in a course system's download; "" if it was not downloaded.
        found_in: for untidy work, the deeper folder, loose file or inner archive that is graded; else "". Not stored.
        content: for untidy work, as in `Refusal`. Not stored.
    """

    name: str
    digest: str
    files: Mapping[str, bytes]
    left_out: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    days_late: float = 0.0
    original: str = ""
    parts: tuple[str, ...] = ()
    handed_in: str = ""
    arrival: Arrival = field(default_factory=Arrival)
    found_in: str = field(default="", compare=False)
    content: str = field(default="", compare=False)
    receipt: Receipt = field(default_factory=Receipt)

    @property
    def origin(self) -> str:
        """The digest of the files that the student has handed in, even if these files are the instructor's repair."""
        return self.receipt.repairs or self.digest


@dataclass(frozen=True)
class Refusal:
    """A submission that cannot be graded, and the reason.

    Attributes:
        name, original, parts, handed_in, days_late, arrival, receipt: as in `Submission`. If the instructor repairs
            the work, the repaired submission inherits the name of the file and its time.
        content: a hash of the refused upload, by which it is recognised later; "" if it is unknown.
        is_empty: whether nothing in it could be the work, as in a PDF. False for a damaged archive. Not stored.
    """

    name: str
    reason: str
    original: str = ""
    parts: tuple[str, ...] = ()
    handed_in: str = ""
    content: str = field(default="", compare=False)
    days_late: float = 0.0
    arrival: Arrival = field(default_factory=Arrival)
    is_empty: bool = field(default=False, compare=False)
    receipt: Receipt = field(default_factory=Receipt)
