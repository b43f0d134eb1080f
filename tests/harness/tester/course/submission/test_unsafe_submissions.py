"""Links, bombs, misleading names and damaged archives are refused with a sentence, and harm nobody else."""

from __future__ import annotations

import bz2
import gzip
import lzma
import os
import random
import stat
import struct
import tarfile
import zipfile

import pytest

from tester.course.submission import folders_and_archives
from tester.course.submission.given_files import as_run
from tester.course.submission.limited_process import Overrun, apart
from tester.course.submission.read_submission import read_files, take_folder
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import is_name
from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.tester.course.a_class import ROOT
from tests.harness.tester.course.handed_in import GOOD, make_folder, make_tar, make_zip, one, reason, submission
from tests.harness.verdicts import golden


def tar_of(kind: bytes, name: str = "raft/link.py", **fields: object) -> tarfile.TarInfo:
    info = tarfile.TarInfo(name)
    info.type = kind
    for field, value in fields.items():
        setattr(info, field, value)
    return info


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "/raft/x.py",
        "//raft/x.py",
        "C:/raft/x.py",
        "C:\\raft\\x.py",
        "\\raft\\x.py",
        "../raft/x.py",
        "raft/../../x.py",
        "raft/..",
        "a\\..\\..\\x.py",
        "raft\\x.py",
        "raft/" + "a" * 256 + ".py",
        "a/" * 65 + "x",
        "raft/" + "d/" * 2100 + "x.py",
    ],
    ids=lambda name: ascii(name)[:24],
)
def test_a_path_that_no_honest_program_writes_is_refused(tmp_path, name):
    for archive in (
        make_zip(tmp_path / "s.zip", {**GOOD, name: b""}),
        make_tar(tmp_path / "s.tar", {**GOOD, name: b""}),
    ):
        assert any(word in reason(archive) for word in ("absolute", "leads out", "uses", "deep", "too long", "255"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "raft/x\N{COMBINING DIAERESIS}.py",
        "raft/\N{LATIN SMALL LIGATURE FI}.py",
        "raft/аpp.py",
        "raft/x\n.py",
        "raft/x\x1b[2J.py",
        "raft/\u202eyp.x.py",
        "raft/\u200bx.py",
    ],
    ids=ascii,
)
def test_names_that_look_like_others_are_refused(tmp_path, name):
    for archive in (
        make_zip(tmp_path / "s.zip", {**GOOD, name: b""}),
        make_tar(tmp_path / "s.tar", {**GOOD, name: b""}),
    ):
        assert "characters other than A-Z" in reason(archive)


def test_what_is_not_taken_may_be_called_as_it_likes(tmp_path):
    many = {f"{name}/{path}": content for name in ("ann", "bob") for path, content in GOOD.items()}
    archive = make_zip(tmp_path / "all.zip", {**many, "bob/گزارش\u200cها.pdf": b"", "bob/x\x1b[2J\n": b""})
    ann, bob = (taken.result for taken in take_all([str(archive)]))
    assert ann.files == bob.files == GOOD
    assert all(map(str.isprintable, bob.left_out))


@pytest.mark.slow
def test_a_folder_that_looks_like_raft_is_refused(tmp_path):
    look_alike = {**GOOD, "r\N{FULLWIDTH LATIN SMALL LETTER A}ft/x.py": b""}
    assert "must be called raft" in reason(make_zip(tmp_path / "s.zip", look_alike))


@pytest.mark.slow
def test_a_member_that_is_there_twice_is_refused(tmp_path):
    twice = [*GOOD.items(), ("./raft//__init__.py", b"evil")]
    assert "'raft/__init__.py' occurs twice" in reason(make_zip(tmp_path / "s.zip", twice))
    assert "'raft/__init__.py' occurs twice" in reason(make_tar(tmp_path / "s.tar", twice))


@pytest.mark.slow
def test_a_file_that_is_a_folder_too_is_refused_and_the_others_go_on(tmp_path):
    for entry in ("./raft/__init__.py", "raft//__init__.py"):
        folder = tar_of(tarfile.DIRTYPE, "raft/__init__.py")
        assert "occurs twice" in reason(make_tar(tmp_path / "s.tar", [(entry, b"x = 1\n"), (folder, b"")]))
    both = [("raft/__init__.py", b"x = 1\n"), ("raft/__init__.py/", b"")]
    assert "occurs twice" in reason(make_zip(tmp_path / "s.zip", both))
    many = [("ann/raft/__init__.py", b""), *((f"bob/{name}", content) for name, content in both)]
    ann, bob = (taken.result for taken in take_all([str(make_zip(tmp_path / "all.zip", many))]))
    assert isinstance(ann, Submission)
    assert isinstance(bob, Refusal)


@pytest.mark.slow
@pytest.mark.parametrize(
    "info",
    [
        tar_of(tarfile.SYMTYPE, linkname="/etc/passwd"),
        tar_of(tarfile.LNKTYPE, linkname="raft/__init__.py"),
        tar_of(tarfile.CHRTYPE, devmajor=1, devminor=5),
        tar_of(tarfile.BLKTYPE),
        tar_of(tarfile.FIFOTYPE),
        tar_of(tarfile.SYMTYPE, "kvraft", linkname=".."),
    ],
    ids=["symlink", "hardlink", "char", "block", "fifo", "folder"],
)
def test_links_and_devices_are_refused(tmp_path, info):
    files = [(name, content) for name, content in GOOD.items() if not name.startswith("kvraft")]
    assert "only files and folders are allowed" in reason(make_tar(tmp_path / "s.tar", [*files, (info, b"")]))


@pytest.mark.slow
def test_links_and_devices_elsewhere_are_left_out(tmp_path):
    links = (".venv/bin/python", "raft/.venv/bin/python")
    files = [*GOOD.items(), *((tar_of(tarfile.SYMTYPE, link, linkname="/usr/bin/python3"), b"") for link in links)]
    taken = submission(make_tar(tmp_path / "s.tar", files))
    assert (taken.files, taken.left_out) == (GOOD, links)
    folder = make_folder(tmp_path / "open in Emacs", GOOD)
    (folder / "raft" / ".#log.py").symlink_to("ann@host.1234:1700000000")
    assert submission(folder).files == GOOD


@pytest.mark.slow
def test_a_symbolic_link_in_a_zip_is_refused(tmp_path):
    link = zipfile.ZipInfo("raft/secret.py")
    link.create_system, link.external_attr = 3, (stat.S_IFLNK | 0o777) << 16
    assert "'raft/secret.py' is a link" in reason(make_zip(tmp_path / "s.zip", [*GOOD.items(), (link, b"/etc/passwd")]))


@pytest.mark.slow
def test_links_fifos_and_sockets_in_a_folder_are_refused(tmp_path):
    for name, make in (
        ("link", lambda path: path.symlink_to("/etc/passwd")),
        ("fifo", os.mkfifo),
        ("outside", lambda path: path.symlink_to(tmp_path)),
    ):
        folder = make_folder(tmp_path / name, GOOD)
        make(folder / "raft" / ("sub" if name == "outside" else "x.py"))
        assert "only files and folders are allowed" in reason(folder)
    folder = make_folder(tmp_path / "top", {"raft/x.py": b""})
    (folder / "kvraft").symlink_to("/etc")
    assert "'kvraft' is a link" in reason(folder)


@pytest.mark.slow
def test_an_encrypted_zip_is_refused(tmp_path):
    path = make_zip(tmp_path / "s.zip", GOOD)
    data = bytearray(path.read_bytes())
    for magic, offset in ((b"PK\1\2", 8), (b"PK\3\4", 6)):
        start = data.find(magic)
        data[start + offset] |= 1
    path.write_bytes(data)
    assert "encrypted" in reason(path)


@pytest.mark.slow
def test_a_name_that_goes_on_behind_a_nul_is_refused(tmp_path):
    path = make_zip(tmp_path / "s.zip", {**GOOD, "raft/x.pyQQevil": b""})
    path.write_bytes(path.read_bytes().replace(b"raft/x.pyQQevil", b"raft/x.py\0Qevil"))
    golden(reason(path))


@pytest.mark.slow
def test_bombs_are_refused_before_they_go_off(tmp_path):
    bomb = bytes(20 << 20)
    golden(reason(make_zip(tmp_path / "a.zip", {**GOOD, "raft/bomb.py": bomb})))
    beside = make_zip(tmp_path / "b.zip", {**GOOD, "bomb": bomb})
    assert submission(beside).files == GOOD, "it is never unpacked"
    tar = make_tar(tmp_path / "c.tar", {**GOOD, "bomb": bomb}).read_bytes()
    for name, pack in (("c.tar.gz", gzip.compress), ("c.tar.bz2", bz2.compress), ("c.tar.xz", lzma.compress)):
        (tmp_path / name).write_bytes(pack(tar))
        assert "unpacks to more than 200 times its size" in reason(tmp_path / name)


@pytest.mark.slow
def test_headers_are_not_believed(tmp_path):
    path = make_zip(tmp_path / "s.zip", {**GOOD, "raft/bomb.py": b"#" * (8 << 20)})
    data = bytearray(path.read_bytes())
    at = data.rfind(b"PK\1\2", 0, data.rfind(b"raft/bomb.py"))
    data[at + 24 : at + 28] = struct.pack("<I", 10)  # it says that it has 10 bytes
    path.write_bytes(data)
    assert isinstance(one(path), Refusal) or len(submission(path).files["raft/bomb.py"]) <= 10
    huge = tarfile.TarInfo("raft/huge.py")
    huge.size = 1 << 40
    (tmp_path / "h.tar").write_bytes(huge.tobuf() + b"x" * 2048)
    assert reason(tmp_path / "h.tar")


@pytest.mark.slow
def test_a_sparse_file_is_refused(tmp_path):
    sparse = tarfile.TarInfo("raft/sparse.py")
    sparse.pax_headers = {"GNU.sparse.major": "1", "GNU.sparse.minor": "0", "GNU.sparse.realsize": str(1 << 40)}
    assert reason(make_tar(tmp_path / "s.tar", [*GOOD.items(), (sparse, b"1\n0\n0\n" + bytes(506))]))


@pytest.mark.slow
def test_too_many_members_are_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(folders_and_archives, "MOST_MEMBERS", 50)
    many = {**GOOD, **{f"junk/{n}": b"" for n in range(60)}}
    assert "more than 50 files and folders" in reason(make_zip(tmp_path / "s.zip", many))
    assert "more than 50 files and folders" in reason(make_tar(tmp_path / "s.tar", many))


@pytest.mark.slow
@pytest.mark.parametrize("folders", [1, 2])
def test_an_untidy_folder_with_too_many_files_is_refused(tmp_path, monkeypatch, folders):
    monkeypatch.setattr(folders_and_archives, "MOST_MEMBERS", 50)
    many = {f"Desktop/lab/raft/junk{n % folders}/x{n}.py": b"" for n in range(60)}
    assert "more than 50 files and folders" in take_folder(make_folder(tmp_path / "s", many)).reason


@pytest.mark.slow
def test_an_archive_beside_the_code_is_not_opened(tmp_path):
    inner = make_zip(tmp_path / "inner.zip", GOOD).read_bytes()
    taken = submission(make_zip(tmp_path / "both.zip", {**GOOD, "raft/inner.zip": inner}))
    assert taken.files == GOOD
    golden("\n".join(taken.notes))


@pytest.mark.slow
def test_folders_without_end_are_refused(tmp_path):
    folder = make_folder(tmp_path / "s", GOOD)
    (folder / "raft" / ("d/" * 70)).mkdir(parents=True)
    assert "more than 64 folders deep" in reason(folder)


@pytest.mark.slow
def test_nothing_is_written(tmp_path, monkeypatch):
    inside = tmp_path / "here"
    inside.mkdir()
    make_zip(tmp_path / "s.zip", {**GOOD, "../evil.py": b""})
    make_tar(tmp_path / "t.tar.gz", GOOD, "w:gz")
    monkeypatch.chdir(inside)
    take_all([str(tmp_path / "s.zip"), str(tmp_path / "t.tar.gz")])
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["here", "s.zip", "t.tar.gz"]


@pytest.mark.slow
def test_what_takes_too_long_or_too_much_costs_itself_only():
    assert apart(lambda: {"a": b"x"}) == {"a": b"x"}
    for endless in (lambda: bytearray(1 << 33), lambda: os.kill(os.getpid(), 9)):
        with pytest.raises(Overrun):
            apart(endless)

    def spin() -> None:
        while True:
            pass

    with pytest.raises(Overrun):
        apart(spin, wall_s=0.2)


@pytest.mark.slow
@pytest.mark.parametrize("form", ["zip", "tar", "tar.gz", "tar.xz", "tar.bz2"])
def test_damaged_archives_are_taken_or_refused_and_nothing_else(tmp_path, form):
    """A fuzz: bytes changed, cut out, doubled. Whatever is taken has names and contents that may be."""
    files = {path.relative_to(ROOT).as_posix(): path.read_bytes() for path in sorted((ROOT / "raft").glob("*.py"))}
    path = tmp_path / f"s.{form}"
    make_zip(path, files) if form == "zip" else make_tar(path, files, "w" if form == "tar" else f"w:{form[4:]}")
    whole = path.read_bytes()
    rng = random.Random(form)
    refused = 0
    for _ in range(150):
        data = bytearray(whole)
        for _ in range(rng.choice((1, 1, 3, 20))):
            at = rng.randrange(len(data))
            match rng.randrange(4):
                case 0:
                    data[at] = rng.randrange(256)
                case 1:
                    data[at : at + rng.randrange(600)] = b""
                case 2:
                    data[at:at] = data[at : at + rng.randrange(600)]
                case 3:
                    data[at : at + 4] = rng.choice((b"\xff\xff\xff\xff", b"\0\0\0\0", b"/../", b"\x7f\xff\xff\xff"))
            data = data or bytearray(b"x")
        path.write_bytes(data)
        said = read_files(lambda: folders_and_archives.archive_source(path), ["2A"])
        if "refused" in said:
            refused += 1
            assert said["refused"].isprintable()
        else:
            assert all(map(is_name, as_run(said["files"])))
            assert all(content.decode("utf-8") is not None for content in said["files"].values())
    assert refused > 30
