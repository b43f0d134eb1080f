"""A host in a child process finds the generated methods of its classes in the bundle, and its sources too."""

import linecache

import pytest

from labrpc.base import generated_code
from labrpc.compiler.bundle import CodeBundle
from labrpc.virtual.host import Host
from labrpc.wire import codec, frames

HEAD = "from dataclasses import dataclass, field\nfrom labrpc import message\n"
PROGRAM = "import raft\ndef boot(host):\n    host.apply(repr(raft.Note(1)))\n    return host\n"


@pytest.fixture
def sent(tmp_path):
    """`sent(source)` is the encoded bundle of a package with this source."""

    def encode(source):
        (tmp_path / "raft").mkdir()
        (tmp_path / "raft" / "__init__.py").write_text(HEAD + source, "utf-8")
        (tmp_path / "program.py").write_text(PROGRAM, "utf-8")
        return CodeBundle.build(tmp_path, {"program": tmp_path / "program.py"}).to_bytes()

    return encode


@pytest.fixture
def boot(sent, monkeypatch):
    """`boot(source)` starts a host with empty caches, as a child does. Returns its effect and the texts it compiled."""

    def start(source):
        data, texts = sent(source), []

        def noting(text, *args, **options):
            texts.append(text)
            return compile(text, *args, **options)

        for name, value in {"_compiled": {}, "_provided": {}, "compile": noting}.items():
            monkeypatch.setattr(generated_code, name, value, raising=False)
        codec._readers.cache_clear()
        host = Host(frames.HostSettings("0", 1, bytes(16), "", [], 0, 0, 0, 0), CodeBundle.from_bytes(data))
        [effect] = host.step(0, 1_000_000, [frames.Boot("program", [], codec.encode(None), b"", b"")]).effects
        host.end()
        return effect, texts

    return start


@pytest.mark.parametrize("options", ["", "(frozen=True)", "(order=True, slots=True)"])
@pytest.mark.parametrize("default", ["0", "field(default=0)", "field(default_factory=int)"])
def test_a_child_compiles_nothing_for_an_ordinary_message(boot, options, default):
    effect, texts = boot(f"@message\n@dataclass{options}\nclass Note:\n    a: int\n    b: int = {default}\n")
    assert codec.decode(effect.payload) == "Note(a=1, b=0)"
    assert texts == []


def test_a_child_compiles_what_was_not_predicted(boot):
    effect, texts = boot(
        "@dataclass\nclass Base:\n    a: int\n@message\n@dataclass\nclass Note(Base):\n    b: int = 0\n"
    )
    assert codec.decode(effect.payload) == "Note(a=1, b=0)"
    assert texts


@pytest.mark.parametrize(
    ("source", "error"),
    [
        ("@dataclass\nclass Note:\n    a: int = 0\n    b: int\n", "TypeError"),
        ("@dataclass(cold=True)\nclass Note:\n    a: int\n", "TypeError"),
        ("@dataclass\nclass Note:\n    a: int = 1 // 0\n", "ZeroDivisionError"),
        ("@dataclass\nclass Note:\n    \uff49f: int\n", "SyntaxError"),
    ],
    ids=["order of fields", "unknown option", "default that raises", "keyword in wide letters"],
)
def test_an_invalid_class_fails_on_the_host_and_not_in_the_supervisor(boot, source, error):
    effect, _ = boot(source)
    assert (effect.kind, effect.error_type) == ("boot", error)


def test_a_child_shows_the_lines_of_a_file_that_it_cannot_read(sent, tmp_path, monkeypatch):
    monkeypatch.setattr(linecache, "cache", {})
    bundle, path = CodeBundle.from_bytes(sent("# §5.2\n")), tmp_path / "raft" / "__init__.py"
    path.unlink()
    bundle.show_sources()
    linecache.checkcache()
    assert [linecache.getline(str(path), line) for line in (3, 4)] == ["# §5.2\n", ""]
