"""The instructor's tools. Students are not given this folder, and nothing outside it imports it but `tester.cli`."""

from tester.instructor.archived_modules import install as _install_archived_modules

_install_archived_modules()
