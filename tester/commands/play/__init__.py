"""`tester play`: a cluster that is driven by hand, in the simulator and under the judge.

    page/ --requests--> server.py --> session.py --steps--> story.py --> the cluster
                                          |--> view.py: what the timeline's scripts draw, with live_states.py
                                          '--> saved_test.py: the steps as a pytest test

opening.py  begins a story: with a new cluster, or inside a test
scenes.py   stories for a lecture
command.py  the command line
"""
