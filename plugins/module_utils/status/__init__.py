"""The probes that the status runs on a host. The rules are in ``plugin_utils/status``."""
