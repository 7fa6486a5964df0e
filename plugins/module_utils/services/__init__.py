"""Service operations on a host: `safety` decides whether a member may stop, and `unit` starts and stops the member."""
