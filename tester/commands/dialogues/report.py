"""Formats the report of `tester dialogues`."""

from __future__ import annotations

from typing import Any

from labrpc.base.verdict import RULES
from labrpc.virtual.untrusted_child import harmless
from tester.base.shell_words import command_line, relative
from tester.base.text import clauses, short_repr, shortened
from tester.commands.dialogues.contrast import Contrast
from tester.commands.dialogues.conversation import Line, Transcript
from tester.commands.dialogues.forms import fields_of
from tester.commands.dialogues.habits import entries_of
from tester.commands.dialogues.search import Finding, Search
from tester.trace.payload_decoding import value_of
from tester.trace.source_lines import SourceLines

_MOST_LINES = 30
_MOST_ENTRIES = 6


def report(search: Search, finding: Finding | None, *, shrinks: bool = True, lists_omissions: bool = True) -> str:
    """Returns the report of a search: the skipped checks, the harmful `finding`, and the broken advisory rules.

    The latter are explained in full only without a harmful finding. With `shrinks`, shrinks the dialogues first.
    """
    dialogues = "dialogue" if search.runs == 1 else "dialogues"
    effort = f"{search.runs} {dialogues} with one server ({search.cpu_s:.1f} CPU seconds)"
    lines = [f"dialogues leave out {note}" for note in search.habits.left_out if lists_omissions]
    if finding:
        lines += [f"found after {effort}", "", _explained(search, finding, shrinks)]
        if search.advice:
            lines += ["", "the server also violates these advisory rules, which matter less than the failure above:"]
            lines += [f"  {rule}: {advice.verdict.text}" for rule, advice in search.advice.items()]
    elif search.advice:
        lines.append(f"no failure in {effort}, but the server violates these advisory rules:")
        lines += [f"\n{_explained(search, advice, shrinks)}" for advice in search.advice.values()]
    elif search.exchanges:
        lines.append(f"no rule broken in {effort}")
    else:
        result = "nothing was checked: the tester could not complete any RPC with your server"
        remedy = search.habits.obstacle or "implement request_vote() first"
        lines.append(f"{result}; {remedy}" if search.is_pointless else result)
    return "\n".join(lines)


def _explained(search: Search, finding: Finding, shrinks: bool) -> str:
    finding = search.explain(search.shrink(finding) if shrinks else finding)
    script, rule, solution = finding.script, RULES[finding.verdict.rule], search.options.solution
    replay = ["tester", "dialogues", search.part, "--seed", str(finding.seed), "--runs", "1"]
    replay += ["--solution", str(relative(solution))] if solution and str(relative(solution)) != "." else []
    replay += ["--allow-unsandboxed"] if search.options.allow_unsandboxed else []
    replay += [] if shrinks else ["--no-shrink"]
    setting = f"server {script.me} of {script.size}"
    if script.longest_save_ms:
        setting += f"; a save takes up to {script.longest_save_ms} ms"
    if script.snapshot_interval and search.habits.compacts:
        setting += f"; its service takes snapshots at intervals of {script.snapshot_interval} entries"
    lines = [*clauses(finding.verdict.text), "", f"{setting}:", *_rows(finding.transcript), ""]
    lines += [f"{'from' if depth else 'line':>8}  {site}  {text}" for depth, (site, text) in enumerate(finding.code)]
    lines += _suspects(search, search.compare(finding))
    lines += [f"    rule  {rule.name}: {rule.claim}{rule.source and f' ({rule.source})'}"]
    lines += [f"  replay  {command_line(replay)}", "", finding.detail]
    return "\n".join(lines).rstrip()


def _suspects(search: Search, found: Contrast) -> list[str]:
    if not found.suspects:
        return []
    source, width = SourceLines(search.sources), max(len(line.site) for line in found.suspects)
    lines = ["", "these lines run mostly in failing dialogues; a check may be missing near these lines:"]
    for line in found.suspects:
        outcome = "" if line.outcome is None else f"  → {str(line.outcome).lower()}"
        lines.append(f"  ► {line.site:<{width}}  {shortened(harmless(source[line.site].text, 1000), 80)}{outcome}")
        counts = (
            f"{line.failing} of {found.failing} failing dialogues, and {line.passing} of {found.passing} passing ones"
        )
        lines.append(f"    {'':<{width}}  in {counts}")
    return [*lines, ""]


def _rows(transcript: Transcript) -> list[str]:
    """Formats the transcript up to the faulty line.

    Omits the server's retries of an unanswered request within a term, and counts the repetitions of a request to the
    server that gets the same reply each time.
    """
    lines, seen, judged = [], set(), transcript.judged
    for line in sorted(transcript.lines, key=lambda line: line.at):
        key = line.kind, getattr(line.content, "type_name", ""), repr(fields_of(line.content).get("term"))
        is_repeat = line.kind == "sends" and key in seen and line.event not in transcript.answered
        seen.add(key)
        if line is judged or not (is_repeat or line.kind == "says"):
            lines.append(line)
        if line is judged:
            break
    texts, rows, place = [_describe(line) for line in lines], [], 0
    while place < len(lines):
        line, times = lines[place], 0
        rows.append(f"{'*' if line is judged else ' '}{line.at:7.3f}  {texts[place]}")
        if line.kind == "replies":  # the last repetition is shown too, since it may be the faulty line
            while texts[place - 1 : place + 1] * 2 == texts[place + 1 : place + 5]:
                place, times = place + 2, times + 1
        if times:
            how_often = "1 more time" if times == 1 else f"{times} more times"
            rows.append(f"          … the same request and reply {how_often}")
        place += 1
    if len(rows) > _MOST_LINES:
        rows[_MOST_LINES - 10 : -9] = [f"          … {len(rows) - _MOST_LINES + 1} more lines"]
    return rows


def _describe(line: Line) -> str:
    if line.kind in ("says", "note"):
        return str(line.content)
    fields = fields_of(line.content)
    if line.kind == "applies":
        unused = "command" if fields.get("snapshot_valid") else "snapshot"
        fields = {name: value for name, value in fields.items() if not str(name).startswith(unused)}
    text = ", ".join(f"{name}={_value(name, value)}" for name, value in fields.items())
    text = f"{getattr(line.content, 'type_name', 'dict')}({text})" if fields else short_repr(line.content)
    head = {"gets": f"from {line.peer}", "applies": "apply"}.get(line.kind, f"to {line.peer}")
    return f"{head:>6}  {text}"


def _value(name: str, value: Any) -> str:
    if name == "entries" and (entries := entries_of({name: value})):
        shown = [f"{short_repr(entry.command)} of term {entry.term}" for entry in entries]
        if len(shown) > _MOST_ENTRIES:
            shown[2:-1] = [f"{len(shown) - 3} more"]
        return f"[{', '.join(shown)}]"
    return short_repr(value_of(value) or value if isinstance(value, bytes) else value)
