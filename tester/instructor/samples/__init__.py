"""Solutions to try the tests on: mutants, which have one deliberate mistake, and correct designs unlike the reference.

`tester plant` writes a mutant into a folder, and `tester demo` shows how the tests catch one.

Within `tester.instructor`, this folder may import only the layers from `roster` down.
"""
