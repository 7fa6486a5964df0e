---
DOCUMENTATION:
  name: cluster_topology
  short_description: Compute the peers, the worker list and the service endpoints once for all hosts
  description:
    - Compute the peers, the worker list and the service endpoints once for all hosts.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: hostvars, layout
  options:
    _input:
      description: Ansible's variable C(groups).
      type: dict
      required: true
    hostvars:
      description: Ansible's variable C(hostvars).
      type: dict
      required: true
    layout:
      description: The variable C(cluster_layout).
      type: dict

EXAMPLES: |
  value: "{{ groups | spark_ha.standalone.cluster_topology(hostvars) }}"

RETURN:
  _value:
    description: The keys C(peers) (a JSON string), C(worker_count), C(worker_lines) and C(endpoints).
    type: dict
