"""The queries, the data and the comparison of spark/test_native_differential.py."""
