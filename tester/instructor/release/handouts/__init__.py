"""`tester handouts`: turns the pages of the students' lab into a website and PDF files.

menu.py     orders and groups the pages of every website for students
pages.py    renders Markdown as HTML, for the screen and for paper
command.py  chooses the pages, and writes the files

This folder may import the rest of `tester.instructor.release`, and the layers below that package.
"""
