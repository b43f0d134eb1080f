"""Part 1A: the way of the data through a job that counts words, with two input files and two reduce tasks."""

from drawing import WIDEST, Drawing

__all__ = ["draw"]

_TEXT_BY_FILE = {"harbour.txt": "the ferry", "kitchen.txt": "the bread"}
_KEYS_BY_REDUCE_TASK = (("the",), ("bread", "ferry"))
"""The reduce task of each key, as the hash function that the handout suggests would choose it."""

_CENTRES = (110, 310)
"""The middle of the column of the tasks with number 0, and of those with number 1."""
_INPUT, _MAP, _PAIRS, _REDUCE, _OUTPUT = 10, 70, 126, 222, 272
"""The upper edge of the boxes in each row."""
_TASK_HEIGHT, _FILE_HEIGHT = 30, 40
_WIDTH, _PAIRS_WIDTH = 120, 92


def draw() -> Drawing:
    drawing = Drawing(
        WIDEST,
        0,
        "Each of two map tasks reads one input file, and writes one file of pairs for each of two reduce tasks. Each "
        "reduce task reads its file from both map tasks, and writes one output file. The word 'the' is in both input "
        "files, and both of its pairs go to reduce task 0, which counts 2.",
    )
    for number, (file, text) in enumerate(_TEXT_BY_FILE.items()):
        _map_task(drawing, number, file, text)
    for number, keys in enumerate(_KEYS_BY_REDUCE_TASK):
        _reduce_task(drawing, number, keys)
    bottom = drawing.remark(_OUTPUT + 64, "All pairs with the same key go to the same reduce task.")
    drawing.height = round(bottom + 7)
    return drawing


def _map_task(drawing: Drawing, number: int, file: str, text: str) -> None:
    """Draws the input file, the task, and the task's files of pairs with the way to their readers."""
    centre = _CENTRES[number]
    drawing.box(centre - _WIDTH / 2, _INPUT, _WIDTH, _FILE_HEIGHT, file, text, kind="data", rest="m")
    drawing.arrow((centre, _INPUT + _FILE_HEIGHT), (centre, _MAP))
    drawing.box(centre - _WIDTH / 2, _MAP, _WIDTH, _TASK_HEIGHT, f"map task {number}", kind="code")
    for reader, keys in enumerate(_KEYS_BY_REDUCE_TASK):
        side = (-1, 1)[reader]
        middle = centre + side * (_PAIRS_WIDTH / 2 + 3)
        pairs = [f"({word}, 1)" for word in text.split() if word in keys]
        drawing.arrow((centre + side * 30, _MAP + _TASK_HEIGHT), (middle, _PAIRS))
        left = middle - _PAIRS_WIDTH / 2
        title = f"for reduce {reader}"
        drawing.box(left, _PAIRS, _PAIRS_WIDTH, _FILE_HEIGHT, title, *pairs, kind="data", first="l", rest="m")
        drawing.arrow((middle, _PAIRS + _FILE_HEIGHT), (_CENTRES[reader] + (-20, 20)[number], _REDUCE))


def _reduce_task(drawing: Drawing, number: int, keys: tuple[str, ...]) -> None:
    """Draws the task and its output file."""
    centre = _CENTRES[number]
    drawing.box(centre - _WIDTH / 2, _REDUCE, _WIDTH, _TASK_HEIGHT, f"reduce task {number}", kind="code")
    drawing.arrow((centre, _REDUCE + _TASK_HEIGHT), (centre, _OUTPUT))
    words = " ".join(_TEXT_BY_FILE.values()).split()
    lines = [f"{key} {words.count(key)}" for key in keys]
    drawing.box(centre - _WIDTH / 2, _OUTPUT, _WIDTH, 54, f"out-{number}", *lines, kind="data", rest="m")
