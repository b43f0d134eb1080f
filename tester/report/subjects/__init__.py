"""The subject of a failure: the key, lock, transaction, shard, configuration or file that went wrong.

The host that notices a failure is seldom the one that caused it. So a report follows the subject, through the requests
of all senders:

    trace --traffic.py--> exchanges --+--> Subject.history   the rows of the story
                                      +--> Subject.changes   the calls of the code section
    verdict --choice.py--> its kind --+--> Subject.table()   the picture

subject.py has the mechanism, and culprit.py says which operation is blamed. Each other module describes one kind of
subject. All of them read only the journal.

Within `tester.report`, this folder may import only the layers from `clues` down.
"""
