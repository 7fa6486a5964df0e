"""The accounts and the secrets on a host."""
