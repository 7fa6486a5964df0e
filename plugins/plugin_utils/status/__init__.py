"""Evaluate and render the cluster's health."""
