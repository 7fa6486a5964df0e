"""The content of the bundle that playbooks/client.yml writes. This package runs on the controller and does no I/O."""
