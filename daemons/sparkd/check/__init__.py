"""The parts of `sparkd check`.

queries        reads the masters' reports
network_facts  converts the masters' probes to the input of shared/network_rules.py
rules          finds the problems in the reports; `workers` and `schedule_problems` have the rules for these subjects
heartbeat      requests the heartbeat URL
"""
