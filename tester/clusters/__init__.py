"""What a test controls: a run, its clusters, their clients and workloads, and storms of faults."""
