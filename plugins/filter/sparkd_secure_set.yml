---
DOCUMENTATION:
  name: sparkd_secure_set
  short_description: Add the secrets, logins and tokens of a secure cluster
  description:
    - Add the secrets, logins and tokens of a secure cluster.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: known, given, rotate, users, built_in
  options:
    _input:
      description: The result of the filter C(sparkd_secret_set).
      type: dict
      required: true
    known:
      description: The secrets that each host already has, in order of precedence.
      type: list
      required: true
    given:
      description: The secrets that the inventory sets, C(first_uid), and a backup's login names (C(logins)).
      type: dict
      required: true
    rotate:
      description: The names of the secrets to replace with new ones.
      type: list
      required: true
    users:
      description: The value of C(spark_web_users).
      type: dict
      required: true
    built_in:
      description: Empty without separate users. Otherwise C(shared) and C(connect) say whether these built-in users exist.
      type: dict

EXAMPLES: |
  value: "{{ chosen | spark_ha.standalone.sparkd_secure_set(existing, {}, ['spark'], {}) }}"

RETURN:
  _value:
    description: The input with the keys C(spark), C(admin), C(users), C(registry), C(operator_token) and C(viewer_token).
    type: dict
