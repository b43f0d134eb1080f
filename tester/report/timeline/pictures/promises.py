"""Draws what a server had promised, beside what it has after a restart."""

from __future__ import annotations

from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.answers import NEWER_TERM
from tester.judge.saved_first import ENTRIES_SAVED, EVERY_TERM_SAVED, OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED
from tester.report.timeline.pictures.picture import WIDTH, WRONG, Picture, Scene, wrapped

__all__ = ["promises_picture"]


def promises_picture(scene: Scene) -> Picture | None:
    """Only the part of the state that the judge has examined is drawn. The rest of a saved state is unreadable."""
    if not scene.host or (row := _broken_promise(scene)) is None:
        return None
    table = Table(host_title(scene.host), "what it has promised", "after a restart from its disk", box=box.SQUARE)
    table.add_row(row[0], row[1], Text(row[2], WRONG))
    rendered = Console(width=WIDTH, legacy_windows=False).render_lines(table, pad=False)
    lines = [Text.assemble(*((segment.text, segment.style or "") for segment in line)) for line in rendered]
    return Picture(
        "The promise",
        "what the server said, and what it keeps after a crash",
        [*lines, *wrapped(_last_save(scene))],
    )


def _broken_promise(scene: Scene) -> tuple[str, str, str] | None:
    verdict, term, index = scene.verdict, scene.term, scene.index
    if verdict.breaks(VOTE_SAVED, OWN_VOTE_SAVED):
        votes = (vote for vote in scene.votes if vote.reply and vote.reply.order == verdict.blamed_event)
        candidate = next((host_title(vote.message.source) for vote in votes), "itself")
        return "vote", f"for {candidate} in term {term}", f"would vote for another server in term {term}"
    if verdict.breaks(TERM_SAVED, EVERY_TERM_SAVED, NEWER_TERM):
        return "term", f"to act in term {term} or later", "acts in an older term"
    if verdict.breaks(ENTRIES_SAVED):
        return "log", f"holds the entries up to index {index}", f"lacks index {index}"
    return {
        "term": ("term", "to act in its latest term or later", "acts in an older term"),
        "vote": ("vote", "for one server in its latest term", "would vote for another server in that term"),
        "entries": ("log", f"holds the entries up to index {index}", "lacks one of them"),
    }.get(str(scene.facts.get("lost")))


def _last_save(scene: Scene) -> str:
    notes = [note for note in scene.notes(scene.host, "save", "saved") if note.order < scene.failed_at]
    saves = [note for note in notes if note.kind == "save"]
    if not saves:
        return "It had not saved anything." if scene.trace.is_whole else ""
    is_durable = notes[-1].kind == "saved" and notes[-1].value >= saves[-1].value
    ending = ", and was complete" if is_durable else ", and had not reached the disk yet"
    return f"Its last save ({saves[-1].state_size} bytes) began at {seconds(saves[-1].at)}{ending}."
