"""Finds what became of the entry, such as `waiters[6]`, with which a call of `submit` waited for its result."""

from __future__ import annotations

from tester.report.causes.steps import Step


def uses_of_the_waiter(own_step: Step) -> list[Step]:
    """Returns the steps in which other threads used an item that the call around `own_step` writes, while it ran.

    For example, an older call removes `waiters[6]`, and the reader then looks for that item in vain.
    """
    steps, call = own_step.of, own_step.callers()[-1].frame
    own_items = set()
    foreign_uses = []
    for position in range(call.steps[0].position, min(call.end, len(steps.trail))):
        access = steps.trail[position]  # see `Observer.list_accesses`
        step = steps.before(position + 1) if type(access) is tuple else None
        if step is None or step.code.file.startswith("raft/"):
            continue
        table, key, is_a_write = access
        is_an_item = type(key) is tuple
        if step.frame.thread == call.thread:
            if is_an_item and is_a_write:
                own_items |= {(table, key), (table, None)}  # `clear()` writes the table as a whole
        elif is_an_item or is_a_write:
            foreign_uses.append(((table, key), step))
    return list(dict.fromkeys(step for item, step in foreign_uses if item in own_items))
