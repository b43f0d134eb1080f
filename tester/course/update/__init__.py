"""`tester update`: brings the corrections of a newer lab into the lab that a student works in.

    the newer lab --update_tree.py--> release --+
    the lab's release.json --marker.py--> base -+--changes.py--> TreeChanges --apply.py--> the lab
    the lab's files ----------------------------+                   |
                                        changed_tests.py -----------+--report.py--> terminal

A file that the student has not touched since the release is replaced. The student's edits stay, or are backed up.

Within `tester.course`, this folder may import only the layers from `grading` down.
"""
