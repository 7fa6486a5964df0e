"""The conditions for which a drill waits on a host."""
