"""Compute and format the settings of Spark and sparkd from the inventory."""
