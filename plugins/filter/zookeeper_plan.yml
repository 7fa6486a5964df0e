---
DOCUMENTATION:
  name: zookeeper_plan
  short_description: Plan how to start or reconfigure the ZooKeeper ensemble without data loss
  description:
    - Plan how to start or reconfigure the ZooKeeper ensemble without data loss.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: hostvars
  options:
    _input:
      description: The server id of each host, from the filter C(zookeeper_ids).
      type: dict
      required: true
    hostvars:
      description: Ansible's variable C(hostvars).
      type: dict
      required: true

EXAMPLES: |
  value: "{{ ids | spark_ha.standalone.zookeeper_plan(hostvars) }}"

RETURN:
  _value:
    description: The start order, whether all servers must restart together (C(switch)), and those with C(expired) certificates.
    type: dict
