"""One graded test on one solution: found by its name, run under a seed, and ended if it takes too long."""
