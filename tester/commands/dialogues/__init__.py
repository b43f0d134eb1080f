"""Dialogues: the test plays all peers of one Raft server, and checks it against Figures 2 and 13.

a short run --learning--> habits, forms
                               |
seed --> script --> dialogue: peers <--lone_server--> the code under test
                               |
                             model --> a verdict --search--> a shrunk script --> report

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
