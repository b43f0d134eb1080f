"""`python -m tester`."""

from raftlab import main

main()
