---
DOCUMENTATION:
  name: written
  short_description: Flatten properties and convert their values to strings
  description:
    - Flatten properties and convert their values to strings.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  options:
    _input:
      description: Property names and values. Nested mappings become dotted names, and null values are omitted.
      type: dict
      required: true

EXAMPLES: |
  value: "{{ {'spark': {'ui.enabled': true}} | spark_ha.standalone.written }}"

RETURN:
  _value:
    description: The string value of each property. Booleans are in lower case, and lists are joined as each property needs.
    type: dict
