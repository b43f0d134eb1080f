"""A course's rules: course.toml, seeds, numbers of runs and late days."""
