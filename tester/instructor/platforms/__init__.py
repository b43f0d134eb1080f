"""What the lab assumes of each course system. Nothing here knows about a term or a grading."""
