"""The rules of schedules. No I/O. master/schedules.py applies them, and core/schedules.py has the stored form.

cron           computes the occurrences of an expression
rules          computes a schedule's next record after a deployment, a resumption or a run
limits         limits the number and size of schedules and their files
status         describes a schedule and its problems
notifications  selects the runs to report, and computes their messages

The package is separate from `core`, because an exception in `core` makes the leader reload the whole cluster state.
"""
