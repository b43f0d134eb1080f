"""`tester update`: brings the corrections of a newer lab into the lab that a student works in.

    two labs --lab_copy.py--> intact files --direction.py--> the newer release, and the lab that gets it

    the newer release --------------------------+
    the lab's release.json --marker.py--> base -+--changes.py--> TreeChanges --apply.py--> the lab
    the lab's files ----------------------------+                   |
                                        changed_tests.py -----------+--report.py--> terminal

A file that the student has not touched since the release is replaced. The student's edits stay, or are backed up.

Within `tester.course`, this folder may import only the layers from `grading` down.
"""
