"""The rules of schedules. No I/O. master/schedule_runner.py applies them, and core/schedule_records.py has the stored form.

cron           computes the occurrences of an expression
placeholders   validates and fills the dates in a job's arguments
rules          computes a schedule's next run, and its record after a deployment, a resumption or a start
moves          keeps the dates when the time of day or the time zone changes
ledger         records the outcome of each time
history        records the runs and the omitted occurrences, and keeps the details of the recent runs
backfills      selects and queues the runs of `sparkd schedule run`
written_dates  records the runs' writes, and finds the dates that must not run again
limits         limits the number and size of schedules and their files
status         describes a schedule
problems       finds what fails a schedule's check
submission     describes what a schedule runs, and what a deployment changes
outbox         keeps the failures that are not reported yet
notifications  computes the message about those failures

docs/reference/schedules.md has the rules. The package is separate from `core`, because an exception in `core` makes the leader
reload the whole cluster state.
"""
