---
DOCUMENTATION:
  name: with_secret_history
  short_description: Add the selected secrets to their history
  description:
    - Add the selected secrets to their history.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: deployed, now_s, gradual, given
  options:
    _input:
      description: The selected secrets.
      type: dict
      required: true
    deployed:
      description: The C(secrets) and the C(versions) by host, and the C(unreachable) masters.
      type: dict
      required: true
    now_s:
      description: The current Unix time in seconds.
      type: float
      required: true
    gradual:
      description: Whether a change of the cluster secret is a rotation in steps.
      type: bool
      default: false
    given:
      description: The cluster secret in the inventory.
      type: str
      default: ""

EXAMPLES: |
  value: "{{ chosen | spark_ha.standalone.with_secret_history(deployed, now().timestamp()) }}"

RETURN:
  _value:
    description: The input with the texts of the histories and of C(versions), and with the later steps of a C(rotation).
    type: dict
