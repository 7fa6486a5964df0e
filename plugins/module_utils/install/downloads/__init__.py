"""Download, verify and pack the software on the controller, and write offline bundles."""
