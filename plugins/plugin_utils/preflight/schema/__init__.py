"""The task results that preflight registers. ``module_utils/preflight/schema`` has the structures that hosts also use."""
