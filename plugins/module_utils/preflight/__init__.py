"""The probes that preflight runs on a host. The rules are in ``plugin_utils/preflight``."""
