"""`tester handouts`: turns the pages of the students' lab into a website and PDF files.

pages.py          renders Markdown as HTML, for the screen and for paper
pdf_files.py      prints that HTML
menu.py           orders and groups the students' pages, here and in the manual
story_runs.py     repeats the runs that the handouts tell, and makes their interactive pages
website.py        adds the front page, the menu and the runs to the pages
sphinx_site.py    lets Sphinx and furo add the layout, the navigation and the search
output_folder.py  replaces the files of an earlier command
command.py        chooses the pages, and searches the result for private text

This folder may import the rest of `tester.instructor.release`, and the layers below that package.
"""
