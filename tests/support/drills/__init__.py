"""Recordings, reports and fake servers for the tests of the drills."""
