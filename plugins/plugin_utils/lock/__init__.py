"""The cluster lock, which keeps two playbook runs from changing one cluster at the same time.

The lock is one file on each lock host (each master and ZooKeeper host). ``rules`` makes the decisions and does no I/O, ``commands``
builds and parses the shell commands for a lock host, and ``client`` acquires, renews and releases the lock through a given transport.
``watcher`` and ``processes`` hold the lock for the duration of a run.
"""
