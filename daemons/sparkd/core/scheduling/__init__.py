"""The scheduling policy: which process starts where, which capacity is reserved, and which executors are preempted. No I/O.

`Cluster._run_scheduler` serves restarting drivers (restarts.py) after every event. It then runs the pass (queue_scheduling.py) and the
review (reserving.py). docs/reference/scheduler.md has the rules.

Example: one worker has 8 cores, and the queues `prod` and `adhoc` are each guaranteed half. An application in `adhoc` runs four executors
of 2 cores. A PySpark driver of 1 core arrives in `prod`, and its executors have 2 cores.

1. The pass asks queues.py what each queue may take. ledger.py has the usage: `prod` is below its guarantee, but no core is free.
2. After the reservation delay, reserving.py handles the request. deadlock.py reads the executor size from the driver's properties.
3. victims.py picks two executors of `adhoc`, because the driver and its first executor need 3 cores. reservations.py records the
   reservations, and preemption.py kills the executors after their grace period.
4. The next pass starts the driver in its reservation, after admission.py has checked the driver limits. The other 2 reserved cores stay
   free for the driver's first executor.
5. The application registers and gets that executor. scheduler.py has Spark's algorithm for placing further executors.
"""
