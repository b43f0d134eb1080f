"""Says what an executed statement came to, in a text that stands beside the statement.

    if place > self.length():                     false: 0 > 2
    case Answer(success=True):                    no match
    end = place + 1                               1
    self.items = self.items[:end]                 3 items → 1
    return Answer(self.epoch, False)              epoch=1, success=False

A condition is repeated with its values, as pytest explains an `assert`. All values come from the recording, and nothing
is evaluated again. An operand that the run has skipped, as in `False and …`, is written as an ellipsis.
"""

from __future__ import annotations

import ast
import re

from labrpc.analysis.recording.recording import Change
from labrpc.compiler.case_clauses import Subject
from labrpc.compiler.recorded_values import DECISION, condition_of, label_of, operands_of
from tester.report.causes.steps import Step, Value, Values

_CONSTANT = re.compile(r"[A-Z][A-Z_\d]*")
_STRING = r"""(?:'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")"""
_PLAIN_FIELD = re.compile(rf"{_STRING}|\b(?P<name>\w+)=(?P<value>b?{_STRING}|[\w.-]+|\(\))(?:, |$)")
"""Matches a field such as `term=0, `. It matches a string too, so that no field is found inside one."""
_SKIPPED = ast.Name("…")
_LONGEST_CONTAINER = 50


def decision_of(step: Step) -> bool | None:
    """Returns how an `if`, a `while` or a `case` came out, or None for any other statement."""
    decision = step.values.get(DECISION)
    return None if decision is None else bool(decision)


def outcome_of(step: Step, turn: Values, shown_below: Value = None, *, is_brief: bool = False) -> str:
    """Returns "" if there is nothing to add to the statement's own text.

    Args:
        turn: if the statement is a `for` loop, its variables in the iteration that is shown.
        shown_below: the result of a function that the statement has called, if that function's `return` has a row.
        is_brief: whether to omit the fields that have their default value, and to name a long list or dict in a
            condition instead of spelling it out.
    """
    if step.misses_its_pattern:
        return "no match"
    if step.has_raised:
        return "raises an exception that is caught"
    decision = decision_of(step)
    if decision is not None:
        return _joined(str(decision).lower(), _condition(step, is_brief), ": ")
    if turn:
        return named_values({name: value for name, value in turn.items() if not is_object(value)})
    return _joined(_product(step, shown_below, is_brief), _condition(step, is_brief), ": ")


def is_object(value: Value) -> bool:
    """Whether `value` is an object whose fields were not recorded."""
    return type(value) is str and value.endswith("(…)")


def named_values(values: Values) -> str:
    return ", ".join(f"{name}={_text(value)}" for name, value in values.items() if value != "")


def _text(value: Value) -> str:
    if type(value) is int and value.bit_length() > 256:
        return f"<a number of {value.bit_length()} bits>"
    return str(round(value, 6) if type(value) is float else value)


def _joined(first: str, second: str, separator: str) -> str:
    return separator.join(filter(None, (first, second)))


# ------------------------------------------------------------------ conditions


def _condition(step: Step, is_brief: bool) -> str:
    """Returns the statement's condition with the value of each operand, or "" if that would say nothing new."""
    condition = condition_of(step.code.node)
    if condition is None:
        return ""
    operands = operands_of(step.code.node)
    value_by_operand = {operands[seen.operand - 1]: seen.value for seen in step.readings if seen.operand}
    if _only_repeats_the_decision(condition, list(value_by_operand.values())):
        return ""
    text_by_operand = {node: _operand_text(node, value, is_brief) for node, value in value_by_operand.items()}
    # In an unfinished statement, an operand without a value may be running or have raised, so it keeps its source.
    filled = _Filling(operands if step.has_finished else [], text_by_operand).of(condition)
    return "" if filled is None else ast.unparse(filled)


def _operand_text(operand: ast.expr, value: Value, is_brief: bool) -> str:
    """A lock, for example, has no value, so it keeps its name."""
    text = _text(value)
    is_long = text.startswith(("[", "{")) and len(text) > _LONGEST_CONTAINER
    return label_of(operand) if not text or (is_brief and is_long) else text


def _only_repeats_the_decision(condition: ast.expr, values: list[Value]) -> bool:
    """Nothing is learnt from "true: True", "true: None is None" or "false: Reply(…) is None"."""
    if isinstance(condition, ast.BoolOp | ast.IfExp):
        return not values
    if all(value == "" or is_object(value) for value in values):
        return True
    if isinstance(condition, ast.Compare):
        return values == [None] and ast.unparse(condition.comparators[0]) == "None"
    return [*map(type, values)] == [bool]


class _Filling:
    """Copies a condition, with each of its `operands` replaced by its value."""

    def __init__(self, operands: list[ast.expr], text_by_operand: dict[ast.expr, str]) -> None:
        self._operands = operands
        self._text_by_operand = text_by_operand

    def of(self, node: ast.expr) -> ast.expr | None:
        """Returns None if the run has skipped `node`."""
        match node:
            case _ if node in self._text_by_operand:
                return ast.Name(self._text_by_operand[node])
            case _ if node in self._operands:
                return None
            case ast.BoolOp(operator, clauses):
                return self._of_clauses(operator, clauses)
            case ast.Compare(left, operators, comparators):
                return self._of_comparison(left, operators, comparators)
            case ast.IfExp(test):
                filled_test = self.of(test)
                return filled_test and ast.IfExp(filled_test, _SKIPPED, _SKIPPED)
            case ast.UnaryOp(sign, operand):
                filled_operand = self.of(operand)
                return filled_operand and ast.UnaryOp(sign, filled_operand)
            case ast.BinOp(left, arithmetic, right):
                filled_left, filled_right = self.of(left), self.of(right)
                return filled_left and filled_right and ast.BinOp(filled_left, arithmetic, filled_right)
            case ast.Tuple(items) | ast.List(items) | ast.Set(items):
                filled_items = self._evaluated(items)
                return type(node)(filled_items) if len(filled_items) == len(items) else None
        return node

    def _of_clauses(self, operator: ast.boolop, clauses: list[ast.expr]) -> ast.expr | None:
        filled_clauses = self._evaluated(clauses)
        if not filled_clauses:
            return None
        if len(filled_clauses) < len(clauses):
            filled_clauses.append(_SKIPPED)
        return ast.BoolOp(operator, filled_clauses)

    def _of_comparison(self, left: ast.expr, signs: list[ast.cmpop], comparators: list[ast.expr]) -> ast.expr | None:
        """In `low < index < high`, Python skips `high` if the first comparison is false."""
        sides = self._evaluated([left, *comparators])
        if len(sides) < 2:
            return None
        if len(sides) <= len(comparators):
            sides.append(_SKIPPED)
        return ast.Compare(sides[0], signs[: len(sides) - 1], sides[1:])

    def _evaluated(self, nodes: list[ast.expr]) -> list[ast.expr]:
        """Fills `nodes` as far as the first one that the run has skipped."""
        filled_nodes = []
        for node in nodes:
            if (filled := self.of(node)) is None:
                break
            filled_nodes.append(filled)
        return filled_nodes


# ------------------------------------------------------------------ results and writes


def _product(step: Step, shown_below: Value, is_brief: bool) -> str:
    """Says what the statement has returned, assigned or changed."""
    statement = step.code.node
    expression = getattr(statement, "value", None)
    if isinstance(statement, ast.Assign | ast.AnnAssign | ast.Return) and _is_spelt_out(expression, step):
        return ""
    products = {seen.label: seen.value for seen in step.readings if not seen.operand}
    changes = [change for change in step.changes if change.origin.stack[0] in step.code.sites]
    changes = [change for change in changes if change.value is not None]
    if changes and (not products or _says_more_than_the_value(changes, statement)):
        is_alone = len(changes) == _count_of_targets(statement) == 1
        return ", ".join(_change_text(change, is_alone=is_alone) for change in changes)
    texts = {label: _product_text(value, shown_below) for label, value in products.items()}
    if is_brief:
        texts = {label: _without_defaults(text, step) for label, text in texts.items()}
    texts = {label: _without_class(text, expression) for label, text in texts.items()}
    if len(texts) == _count_of_targets(statement) == 1:
        return next(iter(texts.values()))
    # Without their names, the reader would have to match several values to their targets by counting.
    return ", ".join(f"{label}={text}" for label, text in texts.items() if text)


def _is_spelt_out(expression: ast.expr | None, step: Step) -> bool:
    """Whether the source gives the value, as in `self.voted_for = None` or `self.role = Role.LEADER`."""
    if isinstance(step.code.node, ast.Assign) and isinstance(step.code.node.targets[0], ast.Subscript):
        return False  # the source does not say which item gets the value
    match expression:
        case ast.Name(name) | ast.Attribute(_, name):
            return bool(_CONSTANT.fullmatch(name)) and all(type(value) is str for value in step.values.values())
        case ast.Tuple(items) | ast.List(items):
            return all(_is_spelt_out(item, step) for item in items)
    return isinstance(expression, ast.Constant)


def _says_more_than_the_value(changes: list[Change], statement: ast.stmt) -> bool:
    """A change has the old length of a list, the key of an item, or a side effect such as that of `pop`."""
    if any(map(_resizes, changes)):
        return True
    return isinstance(statement, ast.Assign) and isinstance(statement.targets[0], ast.Subscript)


def _resizes(change: Change) -> bool:
    return change.edit is not None and change.edit.old_length != change.edit.new_length


def _change_text(change: Change, *, is_alone: bool) -> str:
    """A change that `is_alone` needs no name, because its statement has no other target."""
    edit = change.edit
    if edit is None or not _resizes(change):
        return str(change.value) if is_alone and not change.items else change.text
    if edit.first == edit.old_length == edit.new_length - 1:
        return change.text  # it quotes the one new item
    lengths = f"{edit.old_length} {'item' if edit.old_length == 1 else 'items'} → {edit.new_length}"
    return lengths if is_alone else f"{change.field.rpartition('.')[2]}: {lengths}"


def _product_text(value: Value, shown_below: Value) -> str:
    text = _text(value)
    return "" if is_object(value) or (value == shown_below and text.endswith(")")) else text


def _without_defaults(text: str, step: Step) -> str:
    """If `text` shows an object, omits the fields that have their default value, unless the statement passes them."""
    class_name, _, fields = text.removesuffix(")").partition("(")
    source = step.of.source

    def kept(field: re.Match[str]) -> str:
        is_default = field["name"] and source.defaults.get((class_name, field["name"])) == field["value"]
        return "" if is_default and not source.passes(step.code, class_name, field["name"]) else field[0]

    other_fields = _PLAIN_FIELD.sub(kept, fields)
    # `Reply()` would say nothing, and would look like an object without fields.
    return f"{class_name}({other_fields.removesuffix(', ')})" if other_fields not in ("", fields) else text


def _without_class(text: str, expression: ast.expr | None) -> str:
    """Omits the name of an object's class if the statement names that class already."""
    if isinstance(expression, ast.Call) and text.startswith(f"{label_of(expression.func)}("):
        return text.partition("(")[2].removesuffix(")")
    return text


def _count_of_targets(statement: ast.stmt) -> int:
    match statement:
        case ast.Assign([ast.Tuple(targets) | ast.List(targets), *_]) | Subject(value=ast.Tuple(targets)):
            return len([target for target in targets if label_of(target) != "_"])
    return 1
