"""Programs that run the code under test on a host. In the tester, only they may import that code.

Their interface is in `labrpc.hosts.host_program`.

Within `tester`, this folder may import only `base` and `parts`.
"""
