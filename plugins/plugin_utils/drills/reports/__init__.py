"""Drill reports as JSON, HTML, JUnit XML and terminal text."""
