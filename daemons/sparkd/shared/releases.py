"""The supported upgrade: daemons run together only with those of the previous release. No I/O."""

#: The previous release. Preflight rejects running daemons of an earlier release, and the leader rejects such workers.
OLDEST_SUPPORTED = "0.8.0"
MANUAL = "docs/upgrade-notes.md#upgrade-from-an-older-release"
