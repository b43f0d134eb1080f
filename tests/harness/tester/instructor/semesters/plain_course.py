"""What a course consists of, and what its files say, as plain values. Times are whole minutes."""

from __future__ import annotations

import enum
import math
from dataclasses import dataclass, field

DAY = 24 * 60
PARTS = ("2A", "2B")
PERCENT_PER_DAY = 4


class System(enum.Enum):
    """Where students hand in. Without a course system, the staff keep their own list of days or of times."""

    MOODLE = enum.auto()
    CANVAS = enum.auto()
    DAYS = enum.auto()
    TIMES = enum.auto()

    @property
    def has_own_list(self) -> bool:
        return self in (System.DAYS, System.TIMES)


class Teamwork(enum.Enum):
    NONE = enum.auto()
    GROUPS = enum.auto()
    """The course system knows the teams, and a team's file has the team's name."""
    MEMBERS = enum.auto()
    """Only a list of the staff has the teams, so a member hands in under the member's own name."""


class Staff(enum.Enum):
    ONE = enum.auto()
    SHARED_RESULTS = enum.auto()
    OWN_RESULTS = enum.auto()


@dataclass(frozen=True)
class Section:
    """The first two `students` form the `team`, if the course has teams."""

    name: str
    team: str
    students: tuple[str, ...]

    @property
    def members(self) -> tuple[str, ...]:
        return self.students[:2]


SECTIONS = (
    Section("north", "Red", ("Ann Ames", "Bo Booth", "Cy Cole")),
    Section("south", "Blue", ("Di Dunn", "Eve East", "Flo Fox")),
)


@dataclass(frozen=True)
class Setup:
    """What stays the same for the whole semester."""

    system: System
    teamwork: Teamwork = Teamwork.NONE
    staff: Staff = Staff.ONE
    slip_days: int = 0
    has_sections: bool = False
    has_one_worksheet: bool = False
    """Whether one file of Moodle's is both the list of late work and the gradebook, as the manual advises."""
    expects_nobody_late: bool = False
    """Whether course.toml says `submitted = false`. A list that is saved later counts all the same."""

    @property
    def sections(self) -> tuple[Section, ...]:
        return SECTIONS if self.has_sections else SECTIONS[:1]

    @property
    def names_its_lists(self) -> bool:
        """Whether course.toml has the paths of the lists, because their defaults do not fit."""
        return self.has_sections or self.has_one_worksheet

    def team_of(self, section: Section, student: str) -> tuple[str, ...]:
        """Returns the student and any teammate."""
        if self.teamwork is not Teamwork.NONE and student in section.members:
            return section.members
        return (student,)

    def author_of(self, section: Section, student: str) -> str:
        """Returns the name under which the student hands in."""
        if self.teamwork is Teamwork.GROUPS and student in section.members:
            return section.team
        return student


@dataclass(frozen=True)
class HandIn:
    """An upload by the student `sender`. A later one has a higher `number`, and no two have the same files."""

    number: int
    sender: str
    at: int
    points: int


@dataclass(frozen=True)
class Entry:
    """What was true of an author's newest work when a download or a line of a list was made.

    A file shows only some of this. A plain folder, for example, shows the points but no time.
    """

    hand_in: HandIn
    due: int
    extended_until: int = 0
    """The end of an extension in the course system, or 0."""
    is_in_days: bool = False
    """Whether an own list gives `days_late` in place of the time."""

    @property
    def minutes_late(self) -> int:
        return max(0, self.hand_in.at - max(self.due, self.extended_until))

    @property
    def days_late(self) -> int:
        return math.ceil(self.minutes_late / DAY)


@dataclass
class Assignment:
    """A part of one section, as the course system has it now. Both dicts have authors as their keys."""

    due: int
    hand_ins: dict[str, HandIn] = field(default_factory=dict)
    extensions: dict[str, int] = field(default_factory=dict)

    def entries(self) -> Entries:
        return {
            author: Entry(hand_in, self.due, self.extensions.get(author, 0))
            for author, hand_in in self.hand_ins.items()
        }

    def move(self, due: int) -> None:
        """Postpones the due date, and removes the extensions that it overtakes."""
        self.due = due
        self.extensions = {author: until for author, until in self.extensions.items() if until > due}


@dataclass(frozen=True)
class Extension:
    """A line of exceptions.csv, which has either a number of days or a new deadline."""

    days: int = 0
    until: int = 0


@dataclass(frozen=True)
class Saved[Content]:
    """A file or a download in a `clone`, with its time of modification. A download has no `text`."""

    content: Content
    at: int
    clone: str
    text: str = ""


def newest_reading[Content](last_reading: Saved[Content] | None, file: Saved[Content] | None) -> Saved[Content] | None:
    """Returns what counts of a list. Neither a deleted file nor an older one undoes the last reading."""
    if file is None or (last_reading is not None and last_reading.at > file.at):
        return last_reading
    return file


type Entries = dict[str, Entry]
"""A download or a list of late work, by author."""
type DueDates = dict[str, int]
"""A course file, by part."""
type Extensions = dict[tuple[str, str], Extension]
"""The file exceptions.csv, by student and part."""


@dataclass(frozen=True)
class Files:
    """The files that a command for one section finds in one clone. The dicts have parts as their keys."""

    course: Saved[DueDates]
    exceptions: Saved[Extensions] | None
    late_lists: dict[str, Saved[Entries]]
    downloads: dict[str, Saved[Entries]]


@dataclass
class Truth:
    """What holds for one section now, whatever the clones have. The sections have the same `exceptions`."""

    due_dates: DueDates
    assignments: dict[str, Assignment]
    exceptions: Extensions
