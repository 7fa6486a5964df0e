"""Select and install a host's Python, Java, Scala and Python packages."""
