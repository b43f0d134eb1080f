"""What `tester.clusters.own_cluster` needs to test the servers of another project.

a class of one's own --find_project--> the modules that hosts load
a sequential class   --class_model---> a model for the checker
the test's values    <--ProjectMessages--> those of the hosts

This folder may import the rest of `tester.clusters`, and the layers below that package.
"""
