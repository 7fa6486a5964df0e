"""Validation of the inventory and the hosts before a playbook changes anything."""
