"""The health rules, grouped by subject. ``RULES`` in status/rules.py lists them."""
