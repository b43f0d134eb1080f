"""The error of one line of a list. It withholds the grade of that line's student, and does not stop the class."""

from labrpc.errors import UsageError
from tester.course.grading.doubts import Doubt, Question


class InvalidLine(UsageError):
    """`where` names the list and the line."""

    def __init__(self, where: str, problem: str, remedy: str = "correct that line") -> None:
        self._evidence = f"{where}: {problem}"
        self._remedy = remedy
        super().__init__(f"{self._evidence}; {remedy}")

    def doubt(self, question: Question) -> Doubt:
        return Doubt(question, self._evidence, self._remedy)
