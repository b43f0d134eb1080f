"""Holds the evidence of when and how a submission reached the instructor."""

import msgspec


class Receipt(msgspec.Struct, frozen=True, omit_defaults=True):
    """What is known about one submission besides its files. A grading of format 3 or older has only the defaults.

    The runs of `tester grade` in one results folder are numbered from 1. Times are in seconds since 1970.

    Attributes:
        first_grading, last_grading: the first and the last run that was given these files.
        chosen_in: the last run that was given them on their own, or as a repair, or 0 if there was none.
        first_saved, last_saved: when the instructor had saved the files, according to those two runs.
        upload: the course system's number for the uploaded file. A later upload has a higher number.
        is_marked_late: whether the file's name says that it is late, or None if the system marks no files.
        is_untimed: whether neither a list nor a commit has said when the files were submitted.
        is_timed_by_commit: whether the time is that of a commit, in which case no list applies.
        late_list: the name of the list of late work that applies, or "".
        listed_time: the time of submission as that list writes it, which does not depend on the course's time zone.
        submitted_by: a time by which the instructor had the files, or 0 if none is known.
        cut_off: the deadline by which a repository's commit was chosen, including the grace period, or 0.
        repairs: the digest of the submission that these files are a repair of, or "".
        place: the absolute path at which the files were last graded, or that of the archive that had them.
        unused_commit_at: the time of the files' commit, if the stored time is another that no line of a list gives.
    """

    first_grading: int = 0
    last_grading: int = 0
    chosen_in: int = 0
    first_saved: float = 0.0
    last_saved: float = 0.0
    upload: int | None = None
    is_marked_late: bool | None = None
    is_untimed: bool = False
    is_timed_by_commit: bool = False
    late_list: str = ""
    listed_time: str = ""
    submitted_by: float = 0.0
    cut_off: float = 0.0
    repairs: str = ""
    place: str = ""
    unused_commit_at: float | None = None
