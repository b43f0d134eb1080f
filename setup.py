"""Adds the lab's material (see `tester.base.material`), and keeps the wheel small. The rest is in pyproject.toml.

With the material, `tester new` and `tester release` work without a checkout. One bzip2 archive holds the docs, mutants,
correct designs, the files of HTML pages, and most of the instructor's modules. Modules that need a checkout are left
out. The wheel is recompressed with `deflate` where that installs without a compiler; elsewhere it is 2 % larger.
"""

from __future__ import annotations

import bz2
import importlib.util
import platform
import re
import shutil
import struct
import sys
import sysconfig
import tomllib
import zipfile
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from setuptools import setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py

MATERIAL = ("docs/handouts/**", "tests/labs/**")
"""See `tester.base.material`."""

RELEASE = Path("tester", "instructor", "release", "release.toml")
"""Lists what else there is outside a student's tree."""

NOT_ARCHIVED = ("tests/labs/", "tests/conftest.py", "LICENSE", "constraints.txt", "pyproject.toml")
"""Only the instructor's tools read the rest. Its hundreds of small files take far less room if compressed together."""

ARCHIVED_DATA = ("*.css", "*.html", "*.js", "autograder/*", "release/release.toml", "release/student/*")
"""Such files of the packages are archived too; see `tester.base.material_archive`."""

ARCHIVED_MODULES = f"{RELEASE.parents[1].as_posix()}/"
"""The folder of the instructor's modules, which are archived too. Its archived_modules.py imports them."""

KEPT_MODULES = re.compile(r"__init__|archived_modules|cli|course_defaults|instructor_table|worker|.+_(command|request)")
"""These stay files. `tester` imports them when it starts, and the fingerprint of runs reads the worker's file."""

WEB = (".css", ".html", ".js", ".svg")
"""Such files compress better apart from the others."""

CHECKOUT_ONLY = re.compile(rb"(?ms)^\[+tool\.(importlinter|mypy|ruff)\b.*?(?=^\[|\Z)|(?<=[,\[])  +# [^\r\n]*")
"""What the packaged pyproject.toml lacks: the tables of linters, and the comments in lists."""

REPLACED = ("Makefile", "README.md")
"""A release checks that these exist, but makes the students' from templates. So they are archived empty."""

DEFLATE_PLATFORMS = ("linux x86_64", "linux aarch64", "darwin arm64", "darwin x86_64", "win32 AMD64")
"""Where the pinned version of `deflate` has a binary wheel."""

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


def is_archived(file: Path) -> bool:
    """Whether a file of the packages goes into the archive."""
    if file.suffix == ".py" and file.as_posix().startswith(ARCHIVED_MODULES):
        return not KEPT_MODULES.fullmatch(file.stem)
    return any(map(file.match, ARCHIVED_DATA))


def archive_of(files: dict[str, bytes]) -> bytes:
    """The files, compressed together in the format of `tester.base.material_archive`."""
    web = [name for name in files if name.endswith(WEB)]
    code = [name for name in files if name.startswith(ARCHIVED_MODULES) and name not in web]
    rest = [name for name in files if name not in web and name not in code]
    header = map(str.encode, [str(len(files)), *rest, *code, *web])
    streams = [[*header, *(files[name] for name in rest)], *([files[name] for name in kind] for kind in (code, web))]
    return b"".join(bz2.compress(b"".join(it.replace(b"\0", b"\0\1") + b"\0\0" for it in each)) for each in streams)


class BuildWithMaterial(build_py):
    """Copies the material below tester/material. An editable installation finds it in the checkout."""

    def run(self) -> None:
        if not self.editable_mode:
            shutil.rmtree(self.build_lib, ignore_errors=True)  # an earlier build left modules that may be gone by now
        super().run()
        if not self.editable_mode:
            built = Path(self.build_lib)
            root, archived = built / "tester" / "material", {}
            for file in map(Path, material()):
                if RELEASE.exists() and not file.as_posix().startswith(NOT_ARCHIVED):
                    archived[file.as_posix()] = b"" if file.as_posix() in REPLACED else file.read_bytes()
                else:
                    (root / file).parent.mkdir(parents=True, exist_ok=True)
                    shutil.copyfile(file, root / file)
            if RELEASE.exists():
                for name in tomllib.loads(RELEASE.read_text(encoding="utf-8")).get("not_packaged", ()):
                    (built / name).unlink()
                for file in sorted(built.rglob("*")):
                    if is_archived(file.relative_to(built)) and root not in file.parents:
                        archived[file.relative_to(built).as_posix()] = file.read_bytes()
                        file.unlink()
                (root / "archive.bz2").write_bytes(archive_of(archived))
                (root / "pyproject.toml").write_bytes(CHECKOUT_ONLY.sub(b"", Path("pyproject.toml").read_bytes()))

    def get_source_files(self) -> list[str]:
        return [*super().get_source_files(), *material()]


def has_binary_deflate() -> bool:
    """Whether `deflate` installs without a compiler. An environment marker could not rule out free-threaded Pythons."""
    return (
        f"{sys.platform} {platform.machine()}" in DEFLATE_PLATFORMS
        and sys.implementation.name == "cpython"
        and sys.maxsize > 2**32
        and not sysconfig.get_config_var("Py_GIL_DISABLED")
    )


def recompressed(wheel: Path) -> bytes:
    """The same zip file, compressed by libdeflate. `zipfile` cannot write data that is already compressed."""
    import deflate

    body, directory = bytearray(), bytearray()
    with zipfile.ZipFile(wheel) as archive:
        members = archive.infolist()
        for member in members:
            data = deflate.deflate_compress(archive.read(member), 12)
            member.compress_type, member.compress_size, member.extra = zipfile.ZIP_DEFLATED, len(data), b""
            header = member.FileHeader()
            fields, name = header[4:30], header[30:]  # the central directory repeats both
            directory += struct.pack("<4sBB", b"PK\1\2", member.create_version, member.create_system) + fields
            directory += struct.pack("<6xLL", member.external_attr, len(body)) + name
            body += header + data
    end = struct.pack("<4s4xHHLL2x", b"PK\5\6", len(members), len(members), len(directory), len(body))
    return bytes(body + directory + end)


class SmallWheel(bdist_wheel):
    """Recompresses the wheel if `deflate` is installed. Without it the wheel has the same files, and is 2% larger."""

    def run(self) -> None:
        super().run()
        if importlib.util.find_spec("deflate"):
            wheel = Path(self.distribution.dist_files[-1][2])
            wheel.write_bytes(recompressed(wheel))


setup(
    cmdclass={"build_py": BuildWithMaterial, "bdist_wheel": SmallWheel},
    setup_requires=["deflate==0.9.0"] if RELEASE.exists() and has_binary_deflate() else [],
)
