"""Stores a failing run in a folder, so that it can be examined without running it again.

    .raftlab/failures/index.html                              all of them, the latest first
    .raftlab/failures/test_many_elections-seed-2/             …-shrunk/ for a run that was shrunk
        failure.json      test, seed, verdict, the command that replays it
        report.txt        what pytest -v prints, as plain text
        timeline.html     the run as a page
        run.journal       its events, for `labrpc.wire.journal.Journal.read`
        run.recording     the fields of the code under test and the lines behind the events; see late_recording.py
        cause.json        the chain, findings, data races and clues, for pages that are made later
        files/            files that hosts wrote: server-0/2-debug.log is from server 0's second start
        disk/             on the real clock, if a disk lost what it had reported durable: its files
        history.jsonl     the clients' operations, for `tester check-history`; history.html draws them

If a run has several clusters, only the last is kept, since it failed. Only the latest `MOST_KEPT` failures stay.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import re
import shutil
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import msgspec

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from tester.base.pages.document import static_page
from tester.base.pages.markup import Markup, join, tag
from tester.base.stored_files import load
from tester.clusters.service_cluster import WithClerks
from tester.engine.result import storable
from tester.histories.history_file import save_history
from tester.judge.old_verdicts import read_old_verdict
from tester.parts import PACKAGES
from tester.report.compose.evidence import Evidence
from tester.report.compose.failure_kinds import length_of
from tester.report.compose.report import Report
from tester.report.compose.report_page import page_cause, pages_of
from tester.report.saved.changed_sources import SourceFile

FOLDER = Path(".raftlab") / "failures"
"""Relative to pytest's root folder."""

JOURNAL, RECORDING, CAUSE = "run.journal", "run.recording", "cause.json"
MOST_KEPT = 100
_MOST_FILES = 1000


class Failure(msgspec.Struct, kw_only=True, frozen=True):
    """One failing run, as in failure.json.

    Attributes:
        text: the verdict's sentence.
        details: the whole verdict. Older files have only the sentence.
        sources: the files under test, by their short paths. Older files have none.
        events: the number of events in all journals of the run. Older files do not say.
    """

    test: str
    seed: int
    text: str = msgspec.field(name="verdict")
    virtual_seconds: float
    journal_hash: str
    replay: str
    is_shrunk: bool = False
    version: int = 1
    details: Verdict | None = None
    sources: dict[str, SourceFile] = {}
    events: int | None = None

    @property
    def verdict(self) -> Verdict:
        return self.details or read_old_verdict(self.text)

    @property
    def name(self) -> str:
        return folder_name(self.test, self.seed, is_shrunk=self.is_shrunk)

    @property
    def seed_text(self) -> str:
        return f"{self.seed}{' (shrunk)' if self.is_shrunk else ''}"


@dataclass(frozen=True)
class Kept:
    folder: Path
    failure: Failure


def folder_name(test: str, seed: int, *, is_shrunk: bool) -> str:
    return f"{test}-seed-{seed}{'-shrunk' if is_shrunk else ''}"


def keep(
    root: Path,
    evidence: Evidence,
    text: str,
    *,
    report: Report | None = None,
    is_shrunk: bool = False,
    disk: Mapping[str, bytes] | None = None,
) -> Kept:
    """Writes the folder of a failure below `root`, replacing an earlier one of the same test and seed.

    Args:
        text: the whole report.
        report: the `Report` of `evidence`, if it has been built already.
        is_shrunk: whether the run is the result of shrinking a longer one.
        disk: the files of a disk that caused the failure, by name.

    Raises:
        OSError: the folder cannot be written.
    """
    assert evidence.verdict is not None
    verdict = storable(evidence.verdict)
    failure = Failure(
        test=evidence.test,
        seed=evidence.run.seed,
        text=verdict.text,
        virtual_seconds=evidence.run.clusters[-1].now,
        journal_hash=evidence.run.journal_hash,
        replay=evidence.replay,
        is_shrunk=is_shrunk,
        details=verdict,
        events=length_of(evidence.run),
    )
    folder = root / FOLDER / failure.name
    failure = msgspec.structs.replace(failure, sources=_sources(evidence, folder))
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / "report.txt").write_text(text, encoding="utf-8")
    for name, content in (disk or {}).items():
        (folder / "disk").mkdir(exist_ok=True)
        (folder / "disk" / name).write_bytes(content)
    write_run(folder, evidence, report or Report.of(evidence))
    (folder / "failure.json").write_bytes(msgspec.json.format(msgspec.json.encode(failure)) + b"\n")
    everything = kept(root)
    for old in everything[MOST_KEPT:]:
        shutil.rmtree(old.folder, ignore_errors=True)
    (root / FOLDER / "index.html").write_text(_index(everything[:MOST_KEPT]), encoding="utf-8")
    return Kept(folder, failure)


def write_run(folder: Path, evidence: Evidence, report: Report, title: str | None = None) -> None:
    """Writes journal, timeline, the hosts' files and, if clerks did anything, their history into `folder`.

    Raises:
        OSError: they cannot be written.
    """
    cluster = evidence.run.clusters[-1]
    with (folder / JOURNAL).open("wb") as file:
        evidence.journal.write(file)
    if report.history is not None and isinstance(cluster, WithClerks):
        save_history(folder / "history.jsonl", cluster.clerks.model_name, cluster.clerks.checked_history)
    _keep_files(folder / "files", cluster.coordinator.written_files())
    files = pages_of(report, title)
    with report.omissions.guard("timeline.html"):
        if report.recording is not None:
            files[RECORDING] = msgspec.msgpack.encode(report.recording)
        if report.verdict is not None:  # msgspec's encoder refuses lone surrogates, which the code's values may have
            files[CAUSE] = json.dumps(msgspec.to_builtins(page_cause(report))).encode()
    for name, content in files.items():
        (folder / name).write_bytes(content)


def _keep_files(folder: Path, files: Mapping[tuple[str, int, str], bytes | bytearray]) -> None:
    """Writes the hosts' files into `folder`, each as HOST/INCARNATION-NAME.

    The code under test chose the paths, so each is reduced to a safe file name.
    """
    taken: set[Path] = set()
    for (host, incarnation, path), content in itertools.islice(files.items(), _MOST_FILES):
        name = re.sub(r"[^\w.-]", "_", path.rpartition("/")[2], flags=re.ASCII)[-80:].rstrip(".")
        file = folder / re.sub(r"\W", "-", host_title(host)) / f"{incarnation}-{name}"
        while file in taken:
            file = file.with_name(f"{incarnation}-{len(taken)}-{file.name.partition('-')[2]}")
        taken.add(file)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)


def _sources(evidence: Evidence, folder: Path) -> dict[str, SourceFile]:
    """Returns the files under test. For a recorded run, packages that the recording never mentions are left out."""
    options, recording = evidence.run.options, evidence.recording
    bundle = options.bundle(instrumented=not options.is_real)
    sources = {bundle.files[path]: SourceFile.of(Path(path), text, folder) for path, text in bundle.sources.items()}
    if recording is None or evidence.verdict is None:
        return sources
    origins = (*recording.origins.values(), *(change.origin for change in recording.changes))
    sites = {evidence.verdict.place, *(site for origin in origins for site in origin.stack)}
    unused = {*PACKAGES} - {site.partition("/")[0] for site in sites}
    return {name: source for name, source in sources.items() if name.partition("/")[0] not in unused}


def kept(root: Path) -> list[Kept]:
    """Returns the failures kept below `root`, the latest first. Unfinished and damaged folders are skipped."""
    found: list[tuple[float, Kept]] = []
    for path in (root / FOLDER).glob("*/failure.json"):
        failure = failure_in(path.parent)
        if failure is not None:
            with contextlib.suppress(OSError):
                found.append((path.stat().st_mtime, Kept(path.parent, failure)))
    return [run for _, run in sorted(found, key=lambda pair: (-pair[0], str(pair[1].folder)))]


def failure_in(folder: Path) -> Failure | None:
    """Loads failure.json from `folder`. Returns None if it is missing or damaged."""
    try:
        return load(folder / "failure.json", Failure)
    except UsageError:
        return None


_CSS = Markup("""
body { margin: 2rem auto; max-width: 70rem; padding: 0 1rem; font-size: 15px; }
li { margin: 0 0 1.1rem; } code { font-size: 90%; overflow-wrap: anywhere; } p { margin: .15rem 0; }
""")


def _index(failures: list[Kept]) -> str:
    rows = []
    for run in failures:
        links = [
            tag("a", text, href=f"{run.folder.name}/{name}")
            for name, text in (("timeline.html", "timeline"), ("history.html", "history"), ("report.txt", "report"))
            if (run.folder / name).exists()
        ]
        failure = run.failure
        when = f", seed {failure.seed}, at {failure.virtual_seconds:.3f} s: "
        heading = tag("p", tag("b", failure.test), when, join(links, ", "))
        rows.append(tag("li", heading, tag("p", failure.text), tag("p", tag("code", failure.replay))))
    return static_page("Failing runs", join([tag("h1", "Failing runs"), tag("ol", join(rows, "\n"))]), css=_CSS)
