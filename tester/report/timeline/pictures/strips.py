"""Draws one strip for each server over time, with its roles, the heartbeats that reach it, and its faults.

         0.000 s                              2.540 s
server 0 ────┴──┴──┴──┴?L2███████┴──┴──┴──┴──┴──┴───
server 1 ───?L1█████████┴──┴──┴──?3????4?????5??????
  paused                       ~~~~~~~~~~~~~~~~~~~~~
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from rich.text import Text

from labrpc.base.host_names import host_title
from tester.base.text import listed, seconds
from tester.judge.graded_rules import STEADY_TERM
from tester.judge.trace.raft_exchanges import Vote
from tester.judge.trace.run_elements import Band
from tester.report.clues.rule_groups import FALSE_LEADER, NO_LEADER
from tester.report.timeline.pictures.picture import WIDTH, WRONG, Picture, Scene, wrapped

__all__ = ["strip_lines", "strips_picture"]

_SECOND = 1_000_000_000
_LONGEST_NS = 12 * _SECOND
_FILLS = {"L": ("█", "green"), "C": ("?", "yellow"), "F": ("─", "cyan"), "": ("─", ""), "-": ("·", "dim")}
_SIGNS = {
    "█": "█ leader (L and its term)",
    "?": "? candidate",
    "─": "─ follower",
    "┴": "┴ hears a leader",
    "·": "· down",
    "^": "^ restart",
}
_OF_THE_NETWORK = {"unreliable": "net loss", "blocking": "net cuts"}


def strips_picture(scene: Scene) -> Picture:
    lines = [*strip_lines(scene, _begin(scene), scene.trace.end), *_elections(scene)]
    return Picture("The elections", "each server's role over time", lines)


def _begin(scene: Scene) -> int:
    """A verdict about one term is drawn from the term before it on. A lack of progress needs more time to be seen."""
    trace, length = scene.trace, 3 * _SECOND if scene.is_about_safety else _LONGEST_NS
    if scene.term and not scene.verdict.breaks(*NO_LEADER, STEADY_TERM):
        since = min((span.start for span in trace.roles if (span.term or 0) >= max(scene.term - 1, 1)), default=0)
        length = min(max((trace.end - since) * 6 // 5, _SECOND // 2), _LONGEST_NS)
    return max(trace.end - length, trace.begin)


def strip_lines(scene: Scene, begin: int, end: int) -> list[Text]:
    """Draws the strips from `begin` to `end` ns, between a time axis and a legend."""
    bands = [band for band in scene.trace.bands if band.end >= begin and band.start <= end]
    labels = [*map(host_title, scene.cast), *(scene.fault_name(band, name) for band in bands for name in scene.cast)]
    names = max(map(len, labels)) + 1
    columns = WIDTH - names - 5

    def column(at: int) -> int:
        return min(max((at - begin) * columns // max(end - begin, 1), 0), columns - 1)

    def fault_lines(named: Iterable[tuple[str, Band]]) -> Iterator[Text]:
        faults: dict[str, set[int]] = {}
        for name, band in named:
            if name:
                faults.setdefault(name, set()).update(range(column(band.start), column(band.end) + 1))
        for name, covered in faults.items():
            marks = "".join("~" if number in covered else " " for number in range(max(covered) + 1))
            yield Text(f"{name:>{names - 1}} {marks}", "magenta")

    lines, drawn = [Text(f"{'':<{names}}{seconds(begin):<12}{seconds(end):>{columns - 12}}", "dim")], set[str]()
    for server in scene.cast:
        cells = [(" ", "")] * columns
        spans = [span for span in scene.roles_of(server) if span.end >= begin and span.start <= end]
        for span in sorted(spans, key=lambda span: span.role in ("C", "L")):  # however short, these stay visible
            first, last = column(span.start), column(span.end)
            cells[first : last + 1] = [_FILLS[span.role]] * (last + 1 - first)
        for at in (at for append in scene.appends_to(server) for at in append.message.arrivals if begin <= at <= end):
            if cells[column(at)][0] == "─":
                cells[column(at)] = "┴", "cyan"
        for note in (note for note in scene.notes(server, "boot") if note.value > 1 and begin <= note.at <= end):
            cells[column(note.at)] = "^", "bold"
        drawn.update(sign for sign, _ in cells)
        for span in (span for span in spans if span.role in ("C", "L")):
            label, first = f"{span.role}{span.shown_term}", column(span.start)
            if column(span.end) - first > len(label):
                cells[first : first + len(label)] = [(letter, _FILLS[span.role][1]) for letter in label]
        final = "".join(f" {span.role}{span.shown_term}" for span in spans[-1:] if span.role not in "-")
        title = host_title(server).ljust(names), WRONG if server == scene.host else ""
        lines.append(Text.assemble(title, *cells, (final[:5], "bold")))
        lines += fault_lines((scene.fault_name(band, server), band) for band in bands)
    lines += fault_lines((_OF_THE_NETWORK.get(band.kind, ""), band) for band in bands)
    return [*lines, *wrapped("  ".join(text for sign, text in _SIGNS.items() if sign in drawn), "dim")]


def _elections(scene: Scene) -> Iterator[Text]:
    """Says how the elections that the verdict is about went. A strip is too coarse to show single votes."""
    verdict = scene.verdict
    if verdict.breaks(*FALSE_LEADER) and scene.term:
        ballots = [(host, scene.term) for host in verdict.hosts[:2]]
    elif verdict.breaks(*NO_LEADER, STEADY_TERM):
        heard = [vote for vote in scene.votes if vote.message.arrivals and vote.message.source in scene.cast]
        ballots = [*dict.fromkeys((vote.message.source, vote.term) for vote in heard)][-2:]
    else:
        return
    for server, term in ballots:
        fates: dict[str, dict[str, None]] = {}
        votes = sorted((vote for vote in scene.votes_asked_by(server) if vote.term == term), key=_progress)
        for voter, vote in sorted({vote.message.target: vote for vote in votes}.items()):
            fates.setdefault(("no answer", "a refusal", "a vote")[_progress(vote)], {})[voter] = None
        got = ", ".join(f"{fate} from {listed(voters)}" for fate, voters in fates.items())
        text = f"{host_title(server)} got {got}" if got else f"{host_title(server)} asked nobody for a vote"
        yield from wrapped(text, first=f"term {term}: ")


def _progress(vote: Vote) -> int:
    if vote.reply is None or not vote.reply.arrivals:
        return 0
    return 2 if vote.granted else 1
