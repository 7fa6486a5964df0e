"""Decide which software, files and units a host needs.

The subpackages have one subject each: access, downloads, settings and software. ``module_utils/install`` applies the results on a host.
"""
