"""Compiles and loads the code under test, for both virtual and real hosts.

bundle.py      compiles it once, with preemption points from instrument.py and calls from watched_names.py
coverage.py    adds probes to it, if a search needs to know which branches have run
loader.py      executes it anew for each incarnation of a server
stdlib/        gives it its own sys, os, io, …; allowed_modules.py lists what else it may import
"""
