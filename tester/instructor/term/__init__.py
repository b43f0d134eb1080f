"""Tracks a course's term: who the students are, what they handed in and when, and the resulting points.

    downloads, lists --matching--> the roster's keys --> Facts (stored) --+
                                                                          +--> derive --> tables, reports, uploads
    course.toml, exceptions.csv -----------------------> today's rules ---+       '--> what has changed, and why

A command changes the facts in memory, and stores them only when all its input has been understood.
"""
