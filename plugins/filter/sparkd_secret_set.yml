---
DOCUMENTATION:
  name: sparkd_secret_set
  short_description: Select sparkd's secrets and the valid REST keys
  description:
    - Select sparkd's secrets and the valid REST keys.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: given, rotate, now_s, overlap_s, secure
  options:
    _input:
      description: The secrets that each host already has, in order of precedence.
      type: list
      required: true
    given:
      description: The secrets that the inventory sets, by name.
      type: dict
      required: true
    rotate:
      description: The names of the secrets to replace with new ones.
      type: list
      required: true
    now_s:
      description: The current Unix time in seconds.
      type: float
      required: true
    overlap_s:
      description: How long a replaced REST key stays valid, in seconds. 0 removes all previous keys.
      type: float
      required: true
    secure:
      description: The value of cluster_secure. A secure cluster replaces the secrets of an open cluster.
      type: bool
      default: false

EXAMPLES: |
  value: "{{ existing | spark_ha.standalone.sparkd_secret_set({}, ['rest'], now().timestamp(), 3600) }}"

RETURN:
  _value:
    description:
      - The secrets, the content of the key file (C(rest_keys)), and whether the ZooKeeper secret changes (C(zookeeper_changed)).
      - Whether an open cluster's secrets are replaced (C(replaces_open_secrets)), the variables that still have such a secret
        (C(exposed_variables)), and that cluster's ZooKeeper secret (C(previous_zookeeper)).
    type: dict
