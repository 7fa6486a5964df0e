"""The Python interpreters and environments on a host."""
