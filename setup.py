"""Adds the material of the lab to the package; see `tester.base.material`. Everything else is in pyproject.toml."""

from __future__ import annotations

import json
import lzma
import shutil
import tomllib
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py

MATERIAL = ("docs/handouts/**", "tests/labs/**")
"""See `tester.base.material`."""

RELEASE = Path("tester", "instructor", "release", "release.toml")
"""Lists what else there is outside a student's tree."""

NOT_ARCHIVED = ("tests/labs/", "tests/conftest.py", "LICENSE", "constraints.txt", "pyproject.toml")
"""Only the instructor's tools read the rest. Its hundreds of small files take far less room if compressed together."""

GITIGNORE = Path(".gitignore")


def material() -> list[str]:
    """The files of the material, seen from here."""
    patterns = {*MATERIAL}
    if RELEASE.exists():
        rules = tomllib.loads(RELEASE.read_text(encoding="utf-8"))
        listed = rules["files"]["given"] + rules["files"]["made"] + rules["packaged"]
        patterns |= {each for each in listed if not Path(each.partition("/")[0], "__init__.py").exists()}
    files = {file for each in patterns for file in Path().glob(each.replace("**", "**/*"))}
    return sorted(str(file) for file in files if file.is_file() and not is_left_over(file))


def is_left_over(file: Path) -> bool:
    """Whether an editor, a system or a tool left the file there: it is hidden, or .gitignore has its name."""
    return file not in (GITIGNORE, Path(".gitattributes")) and any(
        part.startswith(".") or any(fnmatchcase(part, name) for name in ignored_names()) for part in file.parts
    )


@cache
def ignored_names() -> list[str]:
    """The names in .gitignore."""
    lines = GITIGNORE.read_text(encoding="utf-8").splitlines() if GITIGNORE.exists() else ["__pycache__"]
    return [line.rstrip("/").replace("\\", "") for line in lines if line and not line.startswith("#")]


class BuildWithMaterial(build_py):
    """Copies the material below tester/material. An editable installation finds it in the checkout."""

    def run(self) -> None:
        if not self.editable_mode:
            shutil.rmtree(self.build_lib, ignore_errors=True)  # an earlier build left modules that may be gone by now
        super().run()
        if not self.editable_mode:
            root, archived = Path(self.build_lib, "tester", "material"), {}
            for file in map(Path, material()):
                if RELEASE.exists() and not file.as_posix().startswith(NOT_ARCHIVED):
                    archived[file.as_posix()] = file.read_bytes().decode(errors="surrogateescape")
                else:
                    (root / file).parent.mkdir(parents=True, exist_ok=True)
                    shutil.copyfile(file, root / file)
            if archived:
                content = json.dumps(archived, ensure_ascii=False).encode(errors="surrogateescape")
                filters = [{"id": lzma.FILTER_LZMA2, "preset": 6 | lzma.PRESET_EXTREME, "pb": 0}]  # text is unaligned
                (root / "archive.json.xz").write_bytes(lzma.compress(content, filters=filters))

    def get_source_files(self) -> list[str]:
        return [*super().get_source_files(), *material()]


setup(cmdclass={"build_py": BuildWithMaterial})
