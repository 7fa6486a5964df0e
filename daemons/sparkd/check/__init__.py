"""The parts of `sparkd check`.

queries    reads the masters' reports
rules      finds the problems in the reports; `workers` and `schedules` have the rules for these subjects
heartbeat  requests the heartbeat URL
deadline   limits the duration of blocking requests
"""
