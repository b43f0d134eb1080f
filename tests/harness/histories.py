"""Reads the histories that tests have written."""

from tester.histories.history_file import history_of, lines_of
from tester.histories.json_values import read_values


def read_history(lines, *, model_name=None):
    return history_of(read_values(lines), model_name)


def load_history(path, *, model_name=None):
    """Returns the model's name and the operations."""
    with open(path, "rb") as file:
        history = read_history(lines_of(file), model_name=model_name)
    return history.model_name, history.operations
