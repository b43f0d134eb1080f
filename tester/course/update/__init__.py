"""`tester update`: brings the lab's corrections into a tree that a student works in.

    this lab --current_release.py--> release ---+
    the tree's release.json --marker.py--> base-+--changes.py--> Changes --apply.py--> the tree
    the tree's files ---------------------------+                   |
                                        changed_tests.py -----------+--report.py--> terminal

A file that the student has not touched since the release is replaced. The student's edits stay, or are backed up.

`tester new` (new_command.py) writes the same release into an empty folder, as a small lab (small_lab.py).
"""
