"""The directories of a worker's processes, and the deletion of their files."""
