---
DOCUMENTATION:
  name: recommended_default
  short_description: Compute a role default from cluster_defaults
  description:
    - Return the value that a version of the recommended defaults gives a variable.
    - Pass the variables on which the recommendation depends, such as C(spark_daemons), as keyword arguments.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: name, fallback
  options:
    _input:
      description: The value of C(cluster_defaults).
      type: raw
      required: true
    name:
      description: The name of the variable.
      type: str
      required: true
    fallback:
      description: The default if no recommendation applies.
      type: raw
      required: true

EXAMPLES: |
  value: "{{ '0.6' | spark_ha.standalone.recommended_default('cluster_secure', false) }}"

RETURN:
  _value:
    description: The default. The filter fails if the version is unknown.
    type: raw
