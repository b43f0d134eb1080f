"""Replaces the source of the harness in a release by a wheel in .harness/.

    labrpc/, raftlab/, tester/, the starter code of raft/ --> the same paths in the wheel
    pyproject.toml                                        --> raftlab-VERSION.dist-info/ and tester/material/

The wheel has no deadline, handout or test, so students rarely have to install it again. It is written directly, so it
needs neither a build tool nor the network, and the same files give the same bytes.
The format: https://packaging.python.org/specifications/binary-distribution-format/

The lab's only dependency is that wheel. It is named by its path, so no installer asks a registry for it. pip needs an
absolute path, and gets one when hatchling expands `{root:uri}`, which hatch_build.py escapes. uv uses the relative path
in `[tool.uv.sources]`, so that uv.lock works in every clone.
"""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import tomllib
import zipfile
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import tomli_w

from raftlab.labs import HARNESS, WHEELS
from tester.base.material import MATERIAL
from tester.course.update.changes import Release

_WHEEL = b"Wheel-Version: 1.0\nGenerator: raftlab\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def with_wheel(release: Release) -> Release:
    """Returns `release` with its harness packed, and with a pyproject.toml that installs the wheel."""
    settings = tomllib.loads(release.files["pyproject.toml"].decode())
    # Outside a lab, the harness finds its own files by the package raft.
    members = {path: content for path, content in release.files.items() if path.partition("/")[0] in (*HARNESS, "raft")}
    members[f"{MATERIAL}/pyproject.toml"] = release.files["pyproject.toml"]
    members = dict(sorted(members.items()))
    # pip skips a version that is installed already, so the version must change with the files.
    digest = hashlib.sha256(_record(members, "")).hexdigest()[:8]
    version = f"{settings['project']['version']}+students.r{digest}"
    members |= _dist_info(settings["project"], version, members)

    wheel = f"{WHEELS}/raftlab-{version}-py3-none-any.whl"
    files = {path: content for path, content in release.files.items() if path.partition("/")[0] not in HARNESS}
    files[wheel] = _zipped(members)
    files["pyproject.toml"] = _lab_settings(settings, wheel).encode()
    return replace(release, files=files)


def _dist_info(project: Mapping[str, Any], version: str, members: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns the files that describe a wheel with these `members`. `project` is the table of pyproject.toml."""
    metadata = [
        "Metadata-Version: 2.1",
        "Name: raftlab",
        f"Version: {version}",
        f"Summary: {project['description']}",
        f"Requires-Python: {project['requires-python']}",
        *(f"Requires-Dist: {requirement}" for requirement in project["dependencies"]),
    ]
    entry_points = []
    for group, entries in {"console_scripts": project["scripts"], **project["entry-points"]}.items():
        entry_points += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items())]
    folder = f"raftlab-{version}.dist-info"
    files = {
        f"{folder}/METADATA": "".join(f"{line}\n" for line in metadata).encode(),
        f"{folder}/WHEEL": _WHEEL,
        f"{folder}/entry_points.txt": "".join(f"{line}\n" for line in entry_points).encode(),
    }
    return files | {f"{folder}/RECORD": _record({**members, **files}, f"{folder}/RECORD")}


def _record(members: Mapping[str, bytes], itself: str) -> bytes:
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    for path, content in members.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
        rows.writerow((path, f"sha256={digest}", len(content)))
    rows.writerow((itself, "", ""))
    return text.getvalue().encode()


def _zipped(members: Mapping[str, bytes]) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for path, content in members.items():
            member = zipfile.ZipInfo(path)
            member.create_system, member.external_attr = 3, 0o100644 << 16  # Unix, a file that all may read
            archive.writestr(member, content, zipfile.ZIP_DEFLATED)
    return packed.getvalue()


def _lab_settings(of_harness: Mapping[str, Any], wheel: str) -> str:
    """Returns the lab's pyproject.toml, which has the tools' settings of the harness's."""
    kept = {key: of_harness["project"][key] for key in ("version", "requires-python")}
    target = {"bypass-selection": True, "hooks": {"custom": {"path": "hatch_build.py"}}}
    hatch = {"metadata": {"allow-direct-references": True}, "build": {"targets": {"wheel": target}}}
    return tomli_w.dumps(
        {
            "build-system": {"requires": ["hatchling>=1.27"], "build-backend": "hatchling.build"},
            "project": {"name": "my-raftlab", **kept, "dependencies": [f"raftlab @ {{root:uri}}/{wheel}"]},
            "tool": {"hatch": hatch, "uv": {"sources": {"raftlab": {"path": wheel}}}, **of_harness["tool"]},
        }
    )
