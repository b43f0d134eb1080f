"""`tester release`: makes the tree that students are given.

    release.toml --release_rules.py--> given | made | left out
                                         |       |
    skeleton.py, student/ ---------------+-------+--> students_tree.py --tree_checks.py--> write_release.py --> OUT

secret_tests.py takes secret tests out of the tree. With --wheel, `tester.course.update.students_wheel` packs the tree,
and wheel_checks.py checks the result.

release.toml classifies every file of the project. A file that it does not mention stops the release.
"""
