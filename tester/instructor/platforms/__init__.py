"""The lab's assumptions about the formats of each course system. These modules use no stored state of a term."""
