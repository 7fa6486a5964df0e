---
DOCUMENTATION:
  name: service_removed_masters
  short_description: List the recorded masters that are not in the inventory
  description:
    - List the masters that a master has recorded and that are not in the inventory.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: endpoints, requested
  options:
    _input:
      description: The master's C(store.json) in Base64.
      type: str
      required: true
    endpoints:
      description: The inventory's masters as HOST:PORT.
      type: list
      required: true
    requested:
      description: The masters to forget, as HOST or HOST:PORT.
      type: list
      required: true

EXAMPLES: |
  value: "{{ record.content | spark_ha.standalone.service_removed_masters(['a:7077', 'b:7077'], ['c']) }}"

RETURN:
  _value:
    description: The requested masters in C(forget), and the other removed masters in C(keep).
    type: dict
