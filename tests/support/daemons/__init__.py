"""Harnesses and fakes for the daemons."""
