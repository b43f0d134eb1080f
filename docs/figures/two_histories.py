"""Part 3A: a history that is linearizable, and one that is not. The checker decides both, and finds the order."""

from collections.abc import Sequence

from drawing import WIDEST, Drawing

from tester.porcupine import CheckResult, KvInput, KvOutput, Operation, check_operations_verbose, kv_model
from tester.report.drawings.diagram_layout import FAILED

__all__ = ["draw"]

_OLD, _NEW = KvOutput("OK", "old", 1), KvOutput("OK", "new", 2)
_ROW = 32
_BETWEEN_DOTS = 60
"""An operation's time is its horizontal position, so this is both a time and a distance."""


def draw() -> Drawing:
    drawing = Drawing(
        WIDEST,
        0,
        "Two histories in which clerk 0 replaces the value 'old' with 'new', while clerks 1 and 2 read the key one "
        "after the other. In the first history, clerk 1 reads 'old' and clerk 2 reads 'new', which is linearizable. In "
        "the second, clerk 1 reads 'new' and clerk 2 then reads 'old', which is not linearizable.",
    )
    drawing.text(8, 18, "At first, the key 'k' has the value 'old' and version 1.", "l", dim=True)
    bottom = _panel(drawing, 42, _history(first_read=_OLD, second_read=_NEW))
    bottom = drawing.remark(bottom, "One order explains all three results: get, put, get.")
    bottom = _panel(drawing, bottom + 26, _history(first_read=_NEW, second_read=_OLD))
    bottom = drawing.remark(
        bottom, "Clerk 1 has seen 'new' before clerk 2 begins, so the put has taken effect. No order explains 'old'."
    )
    _legend(drawing, bottom + 18)
    drawing.height = round(bottom + 27)
    return drawing


def _history(first_read: KvOutput, second_read: KvOutput) -> list[Operation]:
    """Returns a slow `put` request with two `get` requests during it. The first operation only creates the key."""
    return [
        Operation(0, KvInput("put", "k", "old", 0), 0, KvOutput("OK"), 1),
        Operation(0, KvInput("put", "k", "new", 1), 66, KvOutput("OK"), 410),
        Operation(1, KvInput("get", "k"), 96, first_read, 216),
        Operation(2, KvInput("get", "k"), 260, second_read, 380),
    ]


def _panel(drawing: Drawing, top: float, history: Sequence[Operation]) -> float:
    """Draws a history with the checker's verdict on it, and returns the lower edge."""
    verdict, info = check_operations_verbose(kv_model(), history)
    [operations] = info.partitions
    if verdict is CheckResult.OK:
        drawing.text(8, top, "Linearizable", "b")
        [[order]] = info.partial_linearizations
        _instants(drawing, top, [operations[index] for index in order if operations[index] is not history[0]])
    else:
        drawing.text(8, top, "Not linearizable", "b", colour="bad-edge")
    culprit = operations[info.culprit[1]] if info.culprit else None
    for operation in history[1:]:
        _operation(drawing, _height_of(operation, top), operation, is_culprit=operation is culprit)
    return _height_of(history[-1], top) + 13


def _height_of(operation: Operation, top: float) -> float:
    return top + _ROW * (operation.client_id + 1) - 4


def _operation(drawing: Drawing, y: float, operation: Operation, *, is_culprit: bool) -> None:
    request, reply = operation.input, operation.output
    if request.op == "put":
        label = f"put({request.key!r}, {request.value!r}, {request.version}) → {reply.err}"
    else:
        label = f"get({request.key!r}) → {reply.value!r}"
    middle = (operation.call_time + operation.return_time) / 2
    colour = "bad-edge" if is_culprit else "ink"
    drawing.text(8, y + 4, f"clerk {operation.client_id}", "b")
    _span(drawing, operation.call_time, operation.return_time, y, colour)
    if is_culprit:
        drawing.text(middle, y - 9, f"{FAILED} {label}", "f", anchor="middle", colour=colour)
    else:
        drawing.text(middle, y - 9, label, "l", anchor="middle")


def _span(drawing: Drawing, start: float, end: float, y: float, colour: str) -> None:
    drawing.line((start, y), (end, y), kind=colour)
    for x in (start, end):
        drawing.line((x, y - 5), (x, y + 5), kind=colour)


def _instants(drawing: Drawing, top: float, order: Sequence[Operation]) -> None:
    """Marks an instant in each operation, so that the instants are in `order`."""
    instant = 0.0
    for operation in order:
        instant = max(instant + _BETWEEN_DOTS, (operation.call_time + operation.return_time) / 2)
        if instant > operation.return_time:
            raise ValueError(f"the dot of {operation} would lie after its return; reduce _BETWEEN_DOTS")
        drawing.dot(instant, _height_of(operation, top))


def _legend(drawing: Drawing, y: float) -> None:
    drawing.text(8, y, "time →", "s", dim=True)
    _span(drawing, 62, 82, y - 4, "ink")
    drawing.text(88, y, "call and return", "s", dim=True)
    drawing.dot(192, y - 4)
    drawing.text(202, y, "takes effect here", "s", dim=True)
    drawing.text(318, y, FAILED, "f", colour="bad-edge")
    drawing.text(330, y, "violation", "s", dim=True)
