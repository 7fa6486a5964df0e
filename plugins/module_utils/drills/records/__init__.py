"""Parsers for the recorded files that a drill reads on a host while it waits."""
