"""Draws the picture of the state at a failure, in 80 columns and readable without colour.

    trace, verdict --choice.py--> logs.py        the logs as boxes
                                  strips.py      each server's roles over time, if the verdict is about elections
                                  promises.py    what a server promised, beside what a restart leaves of it
                                  operations.py  the clients' operations as bars

A picture needs no recording, so grading and `tester timeline` draw the same one as pytest.
"""
