"""The scratch directories of Spark Connect servers."""
