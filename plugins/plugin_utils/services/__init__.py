"""Plan service operations for all hosts. ``module_utils/services`` performs the operations on a host."""
