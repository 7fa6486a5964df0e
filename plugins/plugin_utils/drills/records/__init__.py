"""Parsers for the files that a drill records."""
