"""What a test is about: the advice that it grades, and the subjects that must occur in it.

    @part("2D", points=10)
    @about(SNAPSHOT_SENT)
    def test_snapshot_install(raft_cluster): ...

    the test has passed --> has the subject occurred? --no--> bring it about --> has it now? --no--> the test fails

Otherwise a solution that leaves a feature out would pass a test that one with a mistake in that feature fails.
"""

from tester.clusters.subjects.subject import SUBJECT_OCCURS, Subject, Topics, about

__all__ = ["SUBJECT_OCCURS", "Subject", "Topics", "about"]
