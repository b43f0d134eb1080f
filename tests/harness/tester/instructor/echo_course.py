"""A course with two parts of its own, which takes almost no time to grade."""

from __future__ import annotations

from pathlib import Path

from tests.harness.tester.course.handed_in import make_folder

SOLUTION = """\
from labrpc import rpc


class Server:
    @rpc
    def answer(self, question: int) -> int:
        # BEGIN SOLUTION 7A: answer the question
        return question - question + {answer}
        # END SOLUTION


class Client:
    def __init__(self, servers):
        self.servers = servers

    def ask(self):
        return self.servers[0].call("Server.answer", 0)
"""
TESTS = """\
from tester.parts import part


@part("{part}", points=60)
def test_{part}_answers(solution_cluster):
    assert solution_cluster("echo:Server", 1).client("echo:Client").ask() > 0


@part("{part}", points=40)
def test_{part}_answers_one(solution_cluster):
    assert solution_cluster("echo:Server", 1).client("echo:Client").ask() == 1
"""
RULES = """\
parts = ["7A", "7B"]
runs = 1
late.percent_per_day = 10
part.7A = {title = "an echo", packages = ["echo"], due = 2030-10-01T23:59:00Z}
part.7B = {title = "another echo", packages = ["echo"], due = 2030-10-01T23:59:00Z}

[instructor]
results = "grades"
hidden_seed_file = "secret"
workers = 1
"""


def echo_course(folder: Path) -> Path:
    """Writes the course into `folder`, and returns that. In each part, class/ann earns 100 points and class/bo 60."""
    files = {"course.toml": RULES, "secret": "0123456789abcdef"}
    for place, answer in (("", 1), ("class/ann/", 1), ("class/bo/", 2)):
        files[f"{place}echo/__init__.py"] = SOLUTION.format(answer=answer)
    for part in ("7A", "7B"):
        files[f"tests/labs/test_{part.lower()}_echo.py"] = TESTS.format(part=part)
        files[f"docs/handouts/{part.lower()}.md"] = f"# Part {part}\n"
    make_folder(folder, {path: text.encode() for path, text in files.items()})
    return folder
