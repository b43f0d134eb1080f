"""Three calls as their caller sees them: one is answered, one loses its request, and one loses its reply."""

from drawing import WIDEST, Drawing

__all__ = ["draw"]

_CALLER, _RECEIVER = 130, 290
_MIDDLE = (_CALLER + _RECEIVER) / 2


def draw() -> Drawing:
    title = (
        "Server 0 calls server 1 three times. The first call returns the reply. The second request is lost, so the "
        "call returns None. The third request is handled, but its reply is lost, so this call also returns None."
    )
    drawing = Drawing(WIDEST, 250, title)
    for lane, name in ((_CALLER, "server 0"), (_RECEIVER, "server 1")):
        drawing.text(lane, 18, name, "b", anchor="middle")
        drawing.line((lane, 26), (lane, 216), width=1)
    _call(drawing, 46)
    _call(drawing, 112, lost="request")
    _call(drawing, 178, lost="reply")
    drawing.remark(222, "Server 0 cannot tell the last two cases apart.")
    return drawing


def _call(drawing: Drawing, top: float, lost: str = "") -> None:
    bottom = top + 24
    drawing.text(_CALLER - 8, top + 4, "peers[1].call(…)", "m", anchor="end")
    drawing.text(_CALLER - 8, bottom + 4, "returns None" if lost else "returns the reply", "l", anchor="end")
    _message(drawing, top, "request", is_lost=lost == "request")
    if lost != "request":
        drawing.box(_RECEIVER, top, 116, bottom - top, "the handler runs", kind="code", first="l")
        _message(drawing, bottom, "reply", is_lost=lost == "reply")


def _message(drawing: Drawing, y: float, name: str, *, is_lost: bool) -> None:
    source, target = (_CALLER, _RECEIVER) if name == "request" else (_RECEIVER, _CALLER)
    drawing.text(_MIDDLE, y - 7, f"the {name} is lost" if is_lost else name, "l", anchor="middle")
    if is_lost:
        drawing.line((source, y), (_MIDDLE, y), kind="ink")
        drawing.text(_MIDDLE, y + 4, "✕", "b", anchor="middle")
    else:
        drawing.arrow((source, y), (target, y))
