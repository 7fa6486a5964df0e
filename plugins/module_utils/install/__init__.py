"""Install and configure the software on a host.

The subpackages have one subject each: access, downloads, settings and software. The modules here decide and write a host's files and units.
"""
