"""Install and configure the software on a host.

The subpackages have one subject each: access, downloads, settings and software. ``plugin_utils/install`` decides which files a host needs.
"""
