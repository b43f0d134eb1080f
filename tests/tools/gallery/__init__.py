"""The gallery: pages that explain typical mistakes. Each page shows a verdict, a shrunk run and its timeline.

    entries.toml + tests/mutants --search, shrink--> NAME.json --replay--> NAME.md, NAME.svg, README.md

Searching for a failing run and shrinking it is slow. So the shrunk run is saved in a small file, NAME.json, from which
its page can be made again quickly.
"""
