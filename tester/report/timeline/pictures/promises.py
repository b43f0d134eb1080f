"""Draws what a server had promised, beside what it has after a restart."""

from __future__ import annotations

from collections.abc import Sequence

from rich import box
from rich.console import Console
from rich.table import Table
from rich.text import Text

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.saved_first import ENTRIES_SAVED, EVERY_TERM_SAVED, OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED
from tester.judge.trace.run_elements import Note
from tester.report.timeline.pictures.picture import INDENT, WIDTH, WRONG, Picture, Scene, wrapped

__all__ = ["promises_picture"]


def promises_picture(scene: Scene) -> Picture | None:
    """Only the part of the state that the judge has examined is drawn. The rest of a saved state is unreadable."""
    if not scene.host or (row := _broken_promise(scene)) is None:
        return None
    table = Table(host_title(scene.host), "what it had promised", "after a restart from its disk", box=box.SQUARE)
    table.add_row(row[0], row[1], Text(row[2], WRONG))
    rendered = Console(width=WIDTH - len(INDENT), legacy_windows=False).render_lines(table, pad=False)
    lines = [Text.assemble(INDENT, *((segment.text, segment.style or "") for segment in line)) for line in rendered]
    return Picture(
        "The promise",
        "what the server said, and what it keeps after a crash",
        [*lines, *wrapped(_last_save(scene), first=INDENT)],
    )


def _broken_promise(scene: Scene) -> tuple[str, str, str] | None:
    """Returns the part of the state, what the server had promised, and what a restart leaves of that."""
    verdict, term, index = scene.verdict, scene.term, scene.index
    lost = scene.facts.get("lost")
    if verdict.breaks(OWN_VOTE_SAVED):
        return "vote", f"for itself in term {term}", f"would vote again in term {term}"
    if verdict.breaks(VOTE_SAVED) or lost == "vote":
        return _broken_vote(scene)
    if verdict.breaks(TERM_SAVED, EVERY_TERM_SAVED):
        return "term", f"to act in term {term} or later", "acts in an older term"
    if lost == "term":
        return "term", "to act in its latest term or later", "acts in an older term"
    if verdict.breaks(ENTRIES_SAVED):
        return "log", f"holds the entries up to index {index}", f"lacks index {index}"
    if lost == "entries":
        return "log", f"holds the entries up to index {index}", "cannot recover all of them"
    return None


def _broken_vote(scene: Scene) -> tuple[str, str, str]:
    for vote in reversed(scene.votes):
        reply = vote.reply
        if reply is None or not vote.granted or reply.source != scene.host or reply.order > scene.failed_at:
            continue
        # A verdict on a save names no term. It is about the server's latest vote.
        if scene.term in (0, vote.term):
            candidate = host_title(vote.message.source)
            return "vote", f"for {candidate} in term {vote.term}", f"would vote again in term {vote.term}"
    return "vote", "for one server in its latest term", "would vote again in that term"


def _last_save(scene: Scene) -> str:
    """Describes the save that the verdict is about, or else the last one before the broken promise showed."""
    notes = [note for note in scene.notes(scene.host, "boot", "save", "saved") if note.order <= scene.failed_at]
    named = {note.kind: note for note in notes if note.order in scene.verdict.events}
    if "boot" in named:  # the saves after this restart cannot explain what the server had lost
        return _of_the_saves(scene, [note for note in notes if note.order < named["boot"].order], " before the crash")
    if "saved" in named:  # a later save may have begun already
        return _of_a_complete_save(notes, named["saved"].value)
    return _of_the_saves(scene, notes, "")


def _of_a_complete_save(notes: Sequence[Note], number: int) -> str:
    for note in reversed(notes):
        if note.kind == "save" and note.value == number:
            return f"Its save number {number} ({note.state_size} bytes) began at {seconds(note.at)}, and was complete."
    return ""


def _of_the_saves(scene: Scene, notes: Sequence[Note], when: str) -> str:
    """Describes the last save among `notes`."""
    saves = [note for note in notes if note.kind == "save"]
    if not saves:
        return f"It had not saved anything{when}." if scene.trace.is_whole else ""
    last = saves[-1]
    is_durable = any(note.kind == "saved" and note.order > last.order and note.value >= last.value for note in notes)
    ending = "was complete" if is_durable else "was still under way"
    return f"Its last save{when} ({last.state_size} bytes) began at {seconds(last.at)}, and {ending}."
