"""The structures that preflight's producers and consumers share.

They are TypedDicts, because Ansible passes them between tasks and hosts as JSON. Read a key by indexing, because mypy does not check the
key in ``.get("key")`` or in ``"key" in value``. tests/unit/preflight/test_schema.py checks these two forms and the roles' expressions.
"""
