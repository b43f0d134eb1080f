"""A story is drawn whole at every width: no text covers another text, and no note covers another lane."""

from __future__ import annotations

import codecs
import random
import re

import pytest
from rich.cells import cell_len

from tester.base import terminal_encoding
from tester.report.drawings.diagram_layout import Layout
from tester.report.drawings.sequence_diagram import diagram_lines, listing_lines
from tester.report.story.events import ARROWS, Kind, Lane, Shape, Story, StoryEvent
from tests.harness.journals import MS
from tests.harness.verdicts import golden

LEADS = {"0": Shape.LEADER}
VOTE = Story(
    [Lane("1", "follower, term 1"), Lane("0", "leader, term 1", Shape.LEADER), Lane("2", "follower, term 1")],
    [
        StoryEvent(Kind.MESSAGE, 503 * MS, 1, "0", "append 3–4", "1", shapes=LEADS),
        StoryEvent(Kind.LOST, 504 * MS, 2, "0", "append 3–4", "2", shapes=LEADS),
        StoryEvent(Kind.LATE, 636 * MS, 3, "0", "heartbeat, prev 0 (copy from 0.103 s)", "1", call=1, shapes=LEADS),
        StoryEvent(Kind.CHANGE, 636 * MS, 3, "1", "log shrinks: length 5 → 1", shapes=LEADS),
        StoryEvent(Kind.FAULT, 640 * MS, 4, "0", "paused", shapes={"0": Shape.PAUSED}),
        StoryEvent(Kind.FOLD, 640 * MS, 4, "", "1.0 s of heartbeats"),
        StoryEvent(Kind.MESSAGE, 1641 * MS, 5, "2", "vote? term 2", "0", shapes={"2": Shape.CANDIDATE}),
        StoryEvent(Kind.MESSAGE, 1641 * MS, 6, "2", "vote? term 2", "1", shapes={"2": Shape.CANDIDATE}),
        StoryEvent(Kind.MESSAGE, 1642 * MS, 7, "1", "yes, term 2", "2", 2, True, {"2": Shape.CANDIDATE}),
    ],
)


def drawn(story: Story, width: int, draw=diagram_lines) -> list[str]:
    return [line.plain for line in draw(story, width)]


def random_story(seed: int) -> Story:
    """Each word of its labels is unique, so a word that is covered is missing from the drawing."""
    draw = random.Random(seed)
    hosts = draw.sample([*"0123456", "c0", "c11", "1.2", "coordinator"], draw.randint(1, 9))
    events = []
    for number in range(30):
        kind = draw.choice(list(Kind) if hosts[1:] else [Kind.ACTION])
        host, target = draw.sample(hosts, 2) if kind in ARROWS else (draw.choice(hosts), "")
        host = "" if kind in (Kind.FOLD, Kind.REPEAT) else host
        words = (f"w{number}x{word}{draw.choice(['', ',', '語'])}" for word in range(draw.randint(1, 9)))
        events.append(StoryEvent(kind, number * 50_000 * MS, number, host, " ".join(words), target, draw.randrange(3)))
    return Story([Lane(host, "candidate, term 295") for host in hosts], events)


@pytest.mark.parametrize("width", [50, 80, 120])
def test_the_look_of_a_diagram(width):
    golden("\n".join(drawn(VOTE, width)))


def test_only_the_first_call_has_the_colour_of_the_cause():
    events = [StoryEvent(Kind.CHANGE, MS, call, "0", f"write {call}", call=call) for call in (0, 1, 2)]

    lines = diagram_lines(Story([Lane("0")], events), 80)

    cyan_texts = [line.plain[span.start : span.end] for line in lines for span in line.spans if "cyan" in span.style]
    assert cyan_texts == ["[1] write 1"]


@pytest.mark.slow
@pytest.mark.parametrize("draw", [diagram_lines, listing_lines])
@pytest.mark.parametrize("width", [40, 62, 80, 120])
def test_every_word_is_drawn_and_no_line_is_too_long(width, draw):
    for story in map(random_story, range(12)):
        lines = drawn(story, width, draw)

        assert max(map(cell_len, lines)) <= width
        words = [word for event in story.events for word in re.findall(r"w\d+x\d", event.text)]
        assert re.findall(r"w\d+x\d", "\n".join(lines)) == words


@pytest.mark.parametrize(("repeats", "lanes_in_a_row"), [(2, 3), (12, 2)])
def test_a_note_stands_beside_its_lane_if_there_is_room_and_leaves_the_other_lanes_whole(repeats, lanes_in_a_row):
    notes = [StoryEvent(Kind.ACTION, 0, 1, "1", "a long note " * repeats)] * 4

    heading, *rows = drawn(Story([Lane(host) for host in "012"], notes), 80)

    outer_lanes = heading.index("server 0") + 4, heading.index("server 2") + 4
    assert {(row.index("│"), row.rindex("│"), row.count("│")) for row in rows} == {(*outer_lanes, lanes_in_a_row)}


def test_lanes_move_apart_for_a_long_label():
    label = "finish <A> 'a1-13', commit=False, version 29: OK"
    story = Story([Lane(host) for host in "0123"], [StoryEvent(Kind.MESSAGE, 0, 1, "1", label, "2")])

    _, arrow = drawn(story, 110)

    assert f"─ {label} ─" in arrow


@pytest.mark.parametrize("width", range(80, 121, 5))
def test_a_long_label_begins_on_its_arrow_and_leaves_a_shaft_on_both_sides(width):
    label = "append 2 (of term 1), prev 1 (term 1), commit 1"
    events = [StoryEvent(Kind.MESSAGE, 0, 1, sender, label, receiver) for sender, receiver in ("01", "21", "32")]

    text = "\n".join(drawn(Story([Lane(host) for host in "0123"], events), width))

    assert len(re.findall(r"│◄?─+ append 2[^│]* ─+►?│", text)) == 3


def test_a_disconnected_lane_differs_from_a_connected_one_and_still_shows_the_role():
    shapes = {"0": Shape.LEADER, "1": Shape.CANDIDATE}
    events = [StoryEvent(Kind.ACTION, 0, 1, "2", "x", shapes=shapes, disconnected=tuple(cut)) for cut in ("", "012")]

    _, *rows = drawn(Story([Lane(host) for host in "012"], events), 80)

    assert len({sign for row in rows for sign in row.split()[1:4]}) == 6


def test_the_least_important_of_seven_servers_share_a_lane_and_their_rows_name_them():
    events = [StoryEvent(Kind.MESSAGE, MS, number, "6", "vote?", voter) for number, voter in enumerate("01234")]
    events += [StoryEvent(Kind.MESSAGE, 2 * MS, 9, voter, "no", "6") for voter in "34"]
    events.append(StoryEvent(Kind.MESSAGE, 3 * MS, 10, "3", "heartbeat", "5"))
    layout = Layout(Story([Lane(host) for host in "6012345"], events), 4)

    assert [column.hosts for column in layout.columns] == [("0",), ("1",), ("6",), ("2", "3", "4", "5")]
    assert [layout.label(row) for row in layout.rows()] == ["to 0, 1, 2, 3, 4: vote?", "3, 4: no", "3 → 5: heartbeat"]


def test_faults_share_a_row_only_if_nothing_lies_between_them():
    def rows(*texts: str) -> list[str]:
        events = [StoryEvent(Kind.FAULT, MS, 1, host, text) for host, text in zip("012", texts, strict=True)]
        return [row.who for row in Layout(Story([Lane(host) for host in "012"], events), 3).rows()]

    assert rows("crashes", "crashes", "connected") == ["0, 1", "2"]
    assert rows("crashes", "connected", "crashes") == ["0", "1", "2"]


def test_equal_messages_do_not_share_a_row_if_that_would_put_an_effect_before_its_cause():
    def rows(between: StoryEvent) -> int:
        first, second = (StoryEvent(Kind.MESSAGE, MS, 1, "0", "append 1", target) for target in "12")
        return len(list(Layout(Story([Lane(host) for host in "012"], [first, between, second]), 3).rows()))

    assert rows(StoryEvent(Kind.ACTION, MS, 1, "1", "applies 1")) == 2
    assert rows(StoryEvent(Kind.MESSAGE, MS, 1, "2", "refused", "0")) == 3
    assert rows(StoryEvent(Kind.FAULT, MS, 1, "2", "restarts")) == 3


def test_without_unicode_the_lanes_stay_in_their_columns_and_keep_their_roles():
    terminal_encoding.replace_what_cannot_be_shown()
    lines = drawn(VOTE, 80)

    plain = [codecs.encode(line, "ascii", "raftlab.similar").decode() for line in lines]

    assert [len(line) for line in plain] == [len(line) for line in lines]
    assert {line[lines[2].index("┃")] for line in plain[2:]} >= {"#", "|"}
    assert re.search(r"\[2\] X yes, term 2 -+>!$", plain[-1])


def test_text_of_the_code_under_test_cannot_control_the_terminal():
    story = Story([Lane("0")], [StoryEvent(Kind.OUTPUT, 0, 1, "0", "\x1b[2J[bold]x")])

    [_, row] = drawn(story, 80)

    assert "\x1b" not in row
    assert "[bold]x" in row
