"""Installed libraries on the hosts of a project."""
