"""Read the state of Spark's daemons, of ZooKeeper and of local processes, with the standard library only.

The Ansible modules use these probes on every cluster. The latchkeeper's archive also contains this package.
"""
