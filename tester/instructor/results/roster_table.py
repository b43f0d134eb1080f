"""Writes the roster as a table, so that an instructor can check which names and IDs were matched to each student."""

from __future__ import annotations

import csv
import io
from collections.abc import Sequence

from tester.instructor.lists.safe_text import cell
from tester.instructor.term.facts import Facts
from tester.instructor.term.points import missing_students

__all__ = ["roster_csv"]


def roster_csv(facts: Facts, parts: Sequence[str]) -> bytes:
    """Returns CSV with a row for each student, including those who handed in nothing."""
    teams = {part: team_of for part in parts if (team_of := facts.roster.teams_in(part))}
    missing = missing_students(facts, parts)
    lines = [["student", "key", "names", "addresses and IDs", "no submission", *(f"team in {p}" for p in teams)]]
    for key, title in sorted(facts.roster.titles().items(), key=lambda item: item[1]):
        if not (student := facts.roster.students[key]).is_team:
            lists = student.names, {value for _, value in student.ids}, missing.get(title, ())
            in_teams = (team_of[key].name if key in team_of else "" for team_of in teams.values())
            lines.append([title, key, *(" / ".join(sorted(values)) for values in lists), *in_teams])
    out = io.StringIO()
    csv.writer(out, lineterminator="\n").writerows(map(cell, line) for line in lines)
    return out.getvalue().encode("utf-8-sig")
