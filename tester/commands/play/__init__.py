"""`tester play`: a cluster that is driven by hand, in the simulator and under the judge.

    page/ --requests--> server.py --> session.py --steps--> tester.engine.plays --> the cluster
                                          |--> view.py: what the timeline's scripts draw, with live_states.py
                                          |--> troubles.py: loops, stuck calls and missing imports, before any verdict
                                          '--> saved_test.py: the steps as a pytest test

`command.py` begins with a new cluster, and `plugin.py` inside the run of a test. `scenes.py` has steps for a lecture.

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
