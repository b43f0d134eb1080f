"""The autograders that grade each upload or push on Gradescope, GitHub and Classroom 50.

Within `tester.instructor`, this folder may import only the layers from `grade`, `gradebook` and `samples` down.
"""
