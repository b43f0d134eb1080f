"""Part 3B: the way of one request through the service, the RSM and Raft."""

from drawing import WIDEST, Drawing

__all__ = ["draw"]

_SERVICE, _RSM, _RAFT = 34, 132, 230
"""The upper edge of the boxes of each layer."""
_BOX = 44


def draw() -> Drawing:
    drawing = Drawing(
        WIDEST,
        0,
        "On the leader, a caller passes a request to the RSM's submit method, which gives it to Raft and waits. Raft "
        "replicates and commits the entry. On every server, the RSM's reader takes the entry from apply_ch and passes "
        "the request to the state machine's do_op method. On the leader, the reader hands the result to the waiting "
        "submit call, which returns it.",
    )
    _frames(drawing)
    _leader(drawing)
    drawing.arrow((284, _RAFT + _BOX / 2), (320, _RAFT + _BOX / 2))
    drawing.text(302, _RAFT + _BOX / 2 - 6, "3", "b", anchor="middle")
    drawing.box(320, _RAFT, 88, _BOX, "Raft", "stores it", rest="l")
    _applying(drawing, 320)
    bottom = drawing.remark(
        _RAFT + _BOX + 16,
        "Every server executes the same requests in the same order. Only the leader has a waiting caller.",
    )
    drawing.height = round(bottom + 7)
    return drawing


def _frames(drawing: Drawing) -> None:
    height = _RAFT + _BOX + 2
    for left, width, title in ((54, 236, "the leader"), (314, 100, "each follower")):
        drawing.box(left, 6, width, height, dashed=True)
        drawing.text(left + width / 2, 23, title, "b", anchor="middle")
    for top, name, origin in ((_SERVICE, "service", "given"), (_RSM, "RSM", "part 3B"), (_RAFT, "Raft", "part 2")):
        drawing.text(5, top + 19, name, "l")
        drawing.text(5, top + 33, origin, "s", dim=True)


def _leader(drawing: Drawing) -> None:
    drawing.box(60, _SERVICE, 100, _BOX, "caller", "has a request", kind="data", rest="l")
    drawing.arrow((68, _SERVICE + _BOX), (68, _RSM))
    _step(drawing, 73, _SERVICE + _BOX + 18, "1", "submit")
    drawing.box(60, _RSM, 100, _BOX, "submit", "waits", kind="code", rest="l")
    drawing.arrow((68, _RSM + _BOX), (68, _RAFT))
    _step(drawing, 73, _RSM + _BOX + 31, "2", "start")
    drawing.box(60, _RAFT, 224, _BOX, "Raft", "replicates and commits the entry", rest="l")
    _applying(drawing, 196)
    drawing.arrow((196, _RSM + _BOX / 2), (160, _RSM + _BOX / 2))
    drawing.text(179, _RSM + _BOX / 2 - 6, "6", "b", anchor="middle")
    drawing.arrow((152, _RSM), (152, _SERVICE + _BOX))
    _step(drawing, 97, _RSM - 10, "7", "result")


def _applying(drawing: Drawing, left: float) -> None:
    """Draws the way from Raft up to the state machine, which is the same on every server."""
    drawing.arrow((left + 8, _RAFT), (left + 8, _RSM + _BOX))
    _step(drawing, left + 14, _RSM + _BOX + 31, "4", "apply_ch")
    drawing.box(left, _RSM, 88, _BOX, "reader", "one thread", kind="code", rest="l")
    drawing.arrow((left + 8, _RSM), (left + 8, _SERVICE + _BOX))
    _step(drawing, left + 14, _SERVICE + _BOX + 31, "5", "do_op")
    drawing.box(left, _SERVICE, 88, _BOX, "state", "machine", kind="data", rest="b")


def _step(drawing: Drawing, x: float, y: float, number: str, name: str) -> None:
    drawing.text(x, y, number, "b")
    drawing.text(x + 12, y, name, "l")
