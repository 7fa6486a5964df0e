"""The parts of the failover drills that run on hosts. ``plugin_utils/drills`` has the overview."""
