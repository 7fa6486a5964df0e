"""Backup files and the decisions of a restore."""
