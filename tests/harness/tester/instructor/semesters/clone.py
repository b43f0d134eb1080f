"""An assistant's clone of the course: real files, and beside each the plain value that it was written from."""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.harness.tester.instructor.roster.course_systems import time_of
from tests.harness.tester.instructor.semesters.plain_course import Saved


class Clock:
    """Gives the times of hand-ins and of files. Its minutes are even, so nothing happens at an odd deadline."""

    def __init__(self) -> None:
        self.now = 0

    def tick(self) -> int:
        self.now += 2
        return self.now


@dataclass(frozen=True)
class Committed:
    """A file in the course's repository."""

    content: Any
    text: str


class Clone:
    """All clones of a course have the same `repository`. Paths are relative to `folder`."""

    def __init__(self, folder: Path, clock: Clock, repository: dict[str, Committed]) -> None:
        self.folder = folder
        self.saved: dict[str, Saved[Any]] = {}
        self._clock = clock
        self._repository = repository

    def save(self, path: str, content: object, text: str) -> None:
        self.saved[path] = Saved(content, self._clock.tick(), self.folder.name, text)
        self._write(self.folder / path, text.encode())

    def save_folder(self, path: str, content: object, files: Mapping[str, bytes]) -> None:
        """Replaces a whole download."""
        folder = self.folder / path
        if folder.exists():
            shutil.rmtree(folder)
        self.saved[path] = Saved(content, self._clock.tick(), self.folder.name)
        for name, data in files.items():
            self._write(folder / name, data)

    def read(self, path: str) -> str:
        return (self.folder / path).read_text(encoding="utf-8-sig")

    def delete(self, path: str) -> None:
        if self.saved.pop(path, None):
            (self.folder / path).unlink()

    def commit(self, path: str, content: object, text: str) -> None:
        """Saves a file and pushes it. As with git, the assistant has to pull first."""
        self.pull()
        self._repository[path] = Committed(content, text)
        self.save(path, content, text)

    def pull(self) -> None:
        """Brings the committed files up to date. Only a file whose text changes gets a new time."""
        for path, committed in self._repository.items():
            if path not in self.saved or self.saved[path].text != committed.text:
                self.save(path, committed.content, committed.text)

    def _write(self, file: Path, data: bytes) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
        seconds = time_of(self._clock.now).timestamp()
        for path in (file, *file.parents):
            if path.is_relative_to(self.folder):
                os.utime(path, (seconds, seconds))
