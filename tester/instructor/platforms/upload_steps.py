"""The steps in a course system's interface without which it changes or skips uploaded grades.

Sources: in Moodle, `process_import_grades` of mod/assign/feedback/offline/locallib.php, and `get_user_grade` and
`update_grade` of mod/assign/locallib.php. In Canvas, `apply_late_policy` of app/models/submission.rb.
"""

from __future__ import annotations

__all__ = ["CANVAS_LATE_POLICY", "steps_in_canvas", "steps_in_moodle"]

CANVAS_LATE_POLICY = (
    "in the gradebook's settings, under Late Policies, switch off 'Automatically apply deduction to late submissions'"
)


def steps_in_moodle(*, has_reports: bool, has_deductions: bool, has_workflow: bool) -> list[str]:
    """Returns the steps in their order.

    Moodle skips a line whose grade it has changed since the worksheet was downloaded. An upload of reports counts as
    such a change for each student who had no grade.
    """
    steps = [
        has_deductions and "if the assignment has 'Grade penalties', set them to No, or late work is charged twice",
        "choose 'Upload grading worksheet'. Moodle skips each grade that was saved after you downloaded the worksheet. "
        "So for a second upload, download the worksheet again and repeat this command, or tick 'Allow updating records "
        "that have been modified more recently in Moodle than in the spreadsheet'",
        has_reports and "only then choose 'Upload multiple feedback files in a zip'",
        has_workflow and "set the marking workflow state to Released",
    ]
    return [f"in Moodle, {step}" for step in steps if step]


def steps_in_canvas(*, has_reports: bool, has_deductions: bool, is_posted_by_hand: bool) -> list[str]:
    """Returns the steps in their order. Canvas applies its own late policy to imported scores too."""
    steps = [
        has_deductions and f"{CANVAS_LATE_POLICY}, or late work is charged twice",
        "choose Import in the gradebook",
        has_reports and "choose 'Re-Upload Submissions' on the assignment's page",
        is_posted_by_hand and "choose 'Post grades' in the assignment's column, or students see nothing",
    ]
    return [f"in Canvas, {step}" for step in steps if step]
