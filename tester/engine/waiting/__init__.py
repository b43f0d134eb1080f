"""What one sees while many runs go on: how long they will take, and how far they are.

earlier runs --RunTimes--> seconds a run of each test --TimeLeft--> "about 6 min" --> a bar, or lines in a log
"""
