"""Failover drills: their definitions, steps, recorded data, checks and reports.

definitions, drill, thresholds the definition of each drill
plan                           safety checks and host selection
steps                          the steps of each drill, and the module calls that run them
records                        parsers for the recorded data
checks                         evaluation of the recorded data
reports, baseline              JSON, HTML, JUnit and terminal reports, with reference values for stock Spark
soak                           the soak test, which injects random faults
controller                     helpers for the action plugins

``module_utils/drills`` has the step types (scene), and the fault injection and rollback on a managed host (host).

These terms appear in field names:

seat     the observer host, which runs the observer and the test load
victim   the master that was the leader when the fault was injected
bound    a threshold
heal     roll back all remaining faults on a host
held     describes a fault that lasts until a step rolls it back, such as a unit that systemd may not restart
"""
