---
DOCUMENTATION:
  name: in_order
  short_description: Sort names or endpoints by the deployed order of a group
  description:
    - Sort names or endpoints by the deployed order of a group. New hosts follow in the given order.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: layout, group
  options:
    _input:
      description: Host names, each with an optional port.
      type: list
      required: true
    layout:
      description: The variable C(cluster_layout).
      type: dict
      required: true
    group:
      description: The name of an inventory group.
      type: str
      required: true

EXAMPLES: |
  value: "{{ cluster_master_endpoints | spark_ha.standalone.in_order(cluster_layout, 'spark_masters') }}"

RETURN:
  _value:
    description: The sorted items.
    type: list
