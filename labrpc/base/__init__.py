"""What all parts of the simulator share: verdicts, names of hosts, and seeded random streams."""
