"""Reads the handouts' questions and the instructors' answers, and finds the answers in other files."""

from __future__ import annotations

import html
import re
from collections.abc import Mapping
from pathlib import Path

from tests.harness.docs.documents import DOCS

ANSWERS = DOCS / "teaching" / "answers"

_NOT_PROSE = re.compile(r"^```.*?^```$|<!--.*?-->", re.MULTILINE | re.DOTALL)
_LINK = re.compile(r"\[([^\]]*)\]\([^)]*\)")
_END_OF_SENTENCE = re.compile(r"(?:(?<=[.?!])|(?<=[.?!]\)))\s+")
_ANSWER = re.compile(r"^\*\*(?P<question>.+?)\*\*(?P<answer>.*?)(?=^\*\*|^#|\Z)", re.MULTILINE | re.DOTALL)


def plain(text: str) -> str:
    """Returns Markdown on one line, without emphasis and without the addresses of links."""
    return " ".join(_LINK.sub(r"\1", text).replace("*", "").split())


def questions_in(handout: str) -> list[str]:
    """Returns the sentences of a handout that end in a question mark. Code blocks and reports do not count."""
    paragraphs = _NOT_PROSE.sub("", handout).split("\n\n")
    sentences = (sentence for paragraph in paragraphs for sentence in _END_OF_SENTENCE.split(plain(paragraph)))
    return [sentence.strip("()") for sentence in sentences if sentence.endswith(("?", "?)"))]


def answers_in(page: Path) -> dict[str, str]:
    """Maps each quotation in bold on a page of answers to the text that follows it."""
    found = _ANSWER.finditer(page.read_text(encoding="utf-8"))
    return {plain(match["question"]): plain(match["answer"]) for match in found}


def files_with_answers(files: Mapping[str, bytes]) -> list[str]:
    """Returns the names of the files that contain an answer, whether as Markdown or as HTML."""
    answers = [_words(answer) for page in ANSWERS.glob("*.md") for answer in answers_in(page).values()]
    texts = {name: _words(_text_of(name, content)) for name, content in files.items()}
    return sorted(name for name, text in texts.items() if any(answer in text for answer in answers))


def _text_of(name: str, content: bytes) -> str:
    text = content.decode(errors="replace")
    if name.endswith(".html"):
        return html.unescape(re.sub(r"<[^>]*>", "", text))
    return plain(text) if name.endswith((".md", ".txt")) else text


def _words(text: str) -> str:
    """Drops the punctuation, which differs between Markdown and HTML."""
    return " ".join(re.findall(r"\w+", text))
