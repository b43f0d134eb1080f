"""Reads and writes spreadsheets and archives, as people and other programs save them."""
