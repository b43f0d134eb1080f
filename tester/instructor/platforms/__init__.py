"""The lab's assumptions about the formats of each course system. These modules use no stored state of a semester.

Within `tester.instructor`, this folder may import only `spreadsheets` and `course_folder`.
"""
