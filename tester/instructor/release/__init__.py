"""`tester release`: makes the students' tree, which is the folder of files that students are given.

release.toml classifies every file of the project as given (copied), made (generated) or left out. If it does not
mention a file, the release stops.

    release_rules.py  reads release.toml
    students_tree.py  builds the tree in memory, from the given files, the skeletons and the templates in student/
    skeleton.py       makes a skeleton: a module of the reference solution without the code that students must write
    course_pages.py   finds the pages that a course replaces or adds
    own_files.py      searches the course's own files for solutions and answers, and lists these files
    secret_tests.py   removes the tests that are graded but not released
    tree_checks.py    checks that the tree reveals nothing of the solution
    chosen_parts.py   takes the parts that a course does not have out of its small lab
    given_raft.py     adds the reference Raft, after the last deadline of part 2
    trial_runs.py     runs the course's own tests once on its solution
    write_release.py  writes the tree to disk
    lab_commands.py   gives the tree to `tester new` and `tester update`

With --wheel, `tester.course.update.students_wheel` packs the tree, and wheel_checks.py checks the wheel.
"""
