"""Resolve Maven and Python packages, and write offline bundles."""
