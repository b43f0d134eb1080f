"""What all parts of the tester share: where a lab's files are, stored files, text, and the kit for HTML pages.

Within `tester`, this folder may import only `parts`.
"""
