"""A course's rules: course.toml, seeds, numbers of runs and late days.

Within `tester.course`, this folder may import only `commands`.
"""
