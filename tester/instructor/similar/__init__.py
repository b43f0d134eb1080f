"""`tester similar`: finds submissions that may contain copied code.

Within `tester.instructor`, this folder may import only the layers from `roster` down.
"""
