"""The measurements that preflight takes on a host. The rules in the parent package evaluate them on the controller."""
