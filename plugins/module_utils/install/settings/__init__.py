"""The Spark settings and the file formats that modules read."""
