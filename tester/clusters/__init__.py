"""What a test controls: a run, its clusters, their clients and workloads, and storms of faults.

    seed, options --run.py--> a world: clock, network, coordinator and journal
    a graded test --asks for a fixture (cluster_table.py)--> a cluster in that world

    the test, storm/, situations/ --crash, disconnect, sleep--> cluster --> coordinator --> servers
    the test, *_traffic.py --------get, put------------------> clerks ---> the history of their operations
    the journal, the history --> tester.judge --> a verdict, which ends the test

`cluster.py` has what all clusters share. Each `*_cluster.py` adds the servers and the rules of one part, except for
`own_cluster.py`, which runs the servers of another project with the help of `own/`. A storm chooses its faults at
random, whereas a situation follows a script. `about/` checks that the events that a test is about have happened.

Within `tester`, this folder may import only the layers from `judge`, `histories` and `load` down.
"""
