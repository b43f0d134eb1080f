"""Decides which of one author's submissions for a part counts. It looks only at the evidence that is stored with them.

Each step rules out some submissions:

1. A draft never displaces work that was submitted.
2. What the instructor has graded on its own, such as a repair, overrules everything that was graded before.
3. The course system's numbers, and then the listed times, show which upload is older.

Of those that remain, the one that was graded last counts.
"""

from collections.abc import Callable, Sequence

from tester.course.grading.doubts import Doubt, Question
from tester.course.submission.submission import Refusal, Submission

type Work = Submission | Refusal

_UNORDERED = Doubt(
    Question.WHICH_WORK,
    "different submissions have been graded, and nothing shows that the last of them is the newest",
    "download the submissions again, and grade them",
)
_RESET = Doubt(
    Question.WHICH_WORK,
    "the repository is now at an earlier commit than the one that was graded before",
    "fetch the repository again, and grade it on its own",
)


def newest(hand_ins: Sequence[Work]) -> Work:
    return last_graded(_candidates(hand_ins))


def last_graded(hand_ins: Sequence[Work]) -> Work:
    return max(hand_ins, key=lambda work: (work.receipt.last_grading, work.receipt.first_grading))


def doubt_about_order(hand_ins: Sequence[Work]) -> Doubt | None:
    """Returns a doubt if a rival of the newest submission was downloaded later, or was graded at the same time."""
    candidates = _candidates(hand_ins)
    winner = last_graded(candidates)
    for rival in (work.receipt for work in candidates if work is not winner):
        if rival.last_saved > winner.receipt.last_saved or rival.last_grading == winner.receipt.last_grading:
            return _UNORDERED
    last, counted = last_graded(hand_ins).receipt, winner.receipt
    is_passed_over = last.last_grading > counted.last_grading and not counted.chosen_in
    if is_passed_over and last.is_timed_by_commit and last.last_saved >= counted.last_saved:
        return _RESET
    return None


def _candidates(hand_ins: Sequence[Work]) -> Sequence[Work]:
    if len(hand_ins) == 1:
        return hand_ins
    submitted = [work for work in hand_ins if not work.arrival.is_draft] or hand_ins
    choice = max(work.receipt.chosen_in for work in submitted)
    since_choice = [work for work in submitted if _is_since(work, choice)] or submitted
    last_uploads = _without_lower(since_choice, lambda work: work.receipt.upload)
    return _without_lower(last_uploads, lambda work: work.arrival.at)


def _is_since(work: Work, choice: int) -> bool:
    """Whether the grading with the number `choice` has chosen `work`, or did not know it yet."""
    is_chosen = choice > 0 and work.receipt.chosen_in == choice
    return is_chosen or work.receipt.first_grading >= choice


def _without_lower(hand_ins: Sequence[Work], value_of: Callable[[Work], float | None]) -> list[Work]:
    """Returns the submissions with the highest value, and those whose value is unknown."""
    highest = max((value for value in map(value_of, hand_ins) if value is not None), default=None)
    return [work for work in hand_ins if value_of(work) in (None, highest)]
