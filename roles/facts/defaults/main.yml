---
# Without pipelining, a login user other than root cannot become the Spark user if /tmp has no ACL support. The default is set here because
# every role depends on this role. An inventory may override it.
ansible_pipelining: true

# Ansible's interpreter discovery tries these in order, because the host's python3 may be too old. ansible_python_interpreter overrides it.
ansible_interpreter_python_fallback:
  [/opt/spark-ha/python3, python3.15, python3.14, python3.13, python3.12, python3.11, /usr/bin/python3, python3]
