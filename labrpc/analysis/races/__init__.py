"""A happens-before race detector for virtual hosts, after FastTrack (Flanagan and Freund, PLDI 2009).

    code under test --accesses.py, library_calls.py--> places.py: is it ordered after the earlier accesses?
    locks, queues, threads --detector.py--> clocks.py ----^            | no
                                                                 findings.py --> race.py: one for each missing lock

The detector drops old records to bound its cost. That may hide a race, but never causes a false report.

This folder may import no other folder of `labrpc.analysis`.
"""
