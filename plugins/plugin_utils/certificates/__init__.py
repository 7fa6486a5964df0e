"""Issue, validate and renew the certificates of a secure cluster. This package runs on the controller and does no I/O."""
