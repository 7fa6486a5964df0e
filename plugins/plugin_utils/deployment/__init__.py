"""The change that a deployment makes, for the hosts' records."""
