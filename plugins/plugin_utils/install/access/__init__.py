"""The cluster's accounts, users, logins and secrets."""
