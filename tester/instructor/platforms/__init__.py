"""The lab's assumptions about each course system's formats. These modules do not depend on a term or a grading."""
