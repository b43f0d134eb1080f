"""`tester check`, which grades a student's own work, and `tester restore`, which undoes edits to the lab's tests.

Within `tester.course`, this folder may import only the layers from `update` down.
"""
