"""The order of the manual's pages in the site's sidebar: one section for each kind of reader, under its first page."""

from __future__ import annotations

from collections.abc import Collection

__all__ = ["SECTIONS", "toctree"]

SECTIONS = {
    "guides/student": "For students",
    "teaching/index": "For instructors",
    "simulator/index": "Testing your own servers",
    "service/index": "Running the service",
    "about/quality": "Evaluating and changing raftlab",
}

_BELOW = {
    "index": " ".join(SECTIONS),
    "guides/student": """
        handouts/0 handouts/threads handouts/[1-9]* handouts/asyncio handouts/simulator handouts/storms
        guides/debugging guides/hunting guides/play guides/scenarios guides/porcupine
        command-line grading interfaces rules test-details glossary crosswalk sandbox journal
    """,
    "teaching/index": """
        teaching/course teaching/handouts teaching/answers/index teaching/grading-a-class teaching/language-models
        teaching/uploads teaching/moodle teaching/canvas teaching/gradescope teaching/github teaching/extending
        teaching/lab-from-a-clone gallery/README
    """,
    "teaching/answers/index": "teaching/answers/[1-9]* teaching/answers/scenarios teaching/answers/check-off",
    "simulator/index": "simulator/own-cluster simulator/simulated-hosts simulator/grpc",
    "service/index": "service/clients service/operations service/metrics service/scenarios service/design",
    "about/quality": "about/speed about/other-labs about/architecture about/public changelog reference/*",
}


def toctree(page: str, excluded: Collection[str]) -> str:
    """Returns the hidden table of contents to append to `page`, without the pages that this site lacks."""
    below = [name for name in _BELOW.get(page, "").split() if name not in excluded]
    entries = "".join(f"{SECTIONS[name]} </{name}>\n" if name in SECTIONS else f"/{name}\n" for name in below)
    return f"\n```{{toctree}}\n:hidden:\n:glob:\n\n{entries}```\n" if entries else ""
