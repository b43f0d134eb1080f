"""A happens-before race detector for virtual hosts, after FastTrack (Flanagan and Freund, PLDI 2009).

    code under test --accesses.py, library_calls.py--> places.py: is it ordered after the earlier accesses?
    locks, queues, threads --detector.py--> clocks.py ----^            | no
                                                                 findings.py --> race.py: one for each missing lock

Wherever it forgets something to bound its cost, it may miss a race, but it never invents one.
"""
