"""Makes the lab that students are given: `tester release`, `tester new`, and the instructor's `tester update`.

release.toml classifies every file of the project as given (copied), made (generated) or left out. If it does not
mention a file, the release stops. The folder student/ has the starter code, the README and the Makefile.

    students_tree.py   collects all files, with a course's own parts and pages, and without its secret tests
    schedule.py        decides which parts are open
    build_release.py   searches the files for private text, and keeps those of the open parts
    publication.py     decides whether `publish` lets a file with private text go out today
    given_raft.py      adds the reference Raft, once it can earn no more points
    harness_wheel.py   packs the harness
    hand_out.py        checks the folder that students get, and the course's own tests, before anything is written
    issue_release.py   gives the release its time, by which students' updates tell newer from older
    handouts/          renders the lab's pages as a website and as PDF files

Within `tester.instructor`, this folder may import only the layers from `samples` and `similar` down.
"""
