"""Explain why a driver or an application waits, and whether it can ever start. No I/O."""
