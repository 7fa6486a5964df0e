"""The steps that drills consist of, and the module calls that execute them."""
