---
DOCUMENTATION:
  name: ssh_peers_json
  short_description: Describe the Spark hosts for the modules ssh_peers and ssh_mesh
  description:
    - Describe the Spark hosts for the modules ssh_peers and ssh_mesh.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: hostvars, hosts_in_run, key_variable, layout, full_mesh
  options:
    _input:
      description: Ansible's variable C(groups).
      type: dict
      required: true
    hostvars:
      description: Ansible's variable C(hostvars).
      type: dict
      required: true
    hosts_in_run:
      description: The hosts that take part in the current run.
      type: list
      required: true
    key_variable:
      description: The variable in which each host has registered the result of the module C(ssh_user_key).
      type: str
      required: true
    layout:
      description: The variable C(cluster_layout).
      type: dict
    full_mesh:
      description: If false, hosts that run no jobs do not accept the keys of workers and Connect hosts.
      type: bool
      default: true

EXAMPLES: |
  value: "{{ groups | spark_ha.standalone.ssh_peers_json(hostvars, ansible_play_hosts, 'user_key') }}"

RETURN:
  _value:
    description: A JSON list with the names, port and public keys of each Spark host.
    type: str
