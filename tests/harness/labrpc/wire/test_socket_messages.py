"""Messages over a stream socket arrive unchanged, whatever pieces the stream is cut into."""

from __future__ import annotations

import asyncio
import io
import random
import socket
import threading

import pytest

from labrpc.wire.socket_messages import Splitter, frame, read, read_async, receive, send

MESSAGES = [b"", b"a", b"bc" * 1000, b"", b"\x00" * 5, b"d" * 70_000]


@pytest.mark.slow
@pytest.mark.parametrize("longest", [1, 3, 4, 5, 1000, 1 << 20])
def test_a_stream_in_pieces_of_any_length_is_cut_into_its_messages(longest):
    stream = b"".join(map(frame, MESSAGES))
    choose = random.Random(longest)
    splitter, found = Splitter(), []
    while stream:
        size = choose.randint(1, longest)
        found += splitter.feed(stream[:size])
        stream = stream[size:]
    assert found == MESSAGES
    assert splitter.left == 0


def test_a_message_that_has_only_begun_is_left():
    splitter = Splitter()
    assert splitter.feed(frame(b"whole") + frame(b"half")[:6]) == [b"whole"]
    assert splitter.left == 6
    assert splitter.feed(b"lf") == [b"half"]


def test_a_message_that_claims_too_much_is_refused_before_it_has_come():
    assert Splitter(most=4).feed(frame(b"four")) == [b"four"]
    with pytest.raises(ValueError, match="a frame of 5 bytes, more than 4"):
        Splitter(most=4).feed(frame(b"fives")[:4])


def test_question_and_answer_over_a_socket():
    ours, theirs = socket.socketpair()

    def answer() -> None:
        while (message := receive(theirs)) is not None:
            send(theirs, message)
        theirs.close()

    thread = threading.Thread(target=answer)
    thread.start()
    for message in MESSAGES:
        send(ours, message)
        assert receive(ours) == message
    ours.shutdown(socket.SHUT_WR)
    assert receive(ours) is None
    thread.join()
    ours.close()


def from_a_file(stream: bytes) -> list[bytes]:
    file = io.BytesIO(stream)
    return list(iter(lambda: read(file), None))


def from_an_event_loop(stream: bytes) -> list[bytes]:
    async def all_of() -> list[bytes]:
        reader, found = asyncio.StreamReader(), []
        reader.feed_data(stream)
        reader.feed_eof()
        while (message := await read_async(reader.readexactly)) is not None:
            found.append(message)
        return found

    return asyncio.run(all_of())


@pytest.mark.parametrize("messages_in", [from_a_file, from_an_event_loop])
@pytest.mark.parametrize("rest", [b"", b"\0\0", frame(b"cut short")[:-1]], ids=["whole", "in a length", "in a message"])
def test_reading_gives_the_whole_messages_and_then_none(messages_in, rest):
    assert messages_in(b"".join(map(frame, MESSAGES)) + rest) == MESSAGES
