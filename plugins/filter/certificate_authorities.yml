---
DOCUMENTATION:
  name: certificate_authorities
  short_description: Select the cluster's certificate authorities
  description:
    - Takes each CA from the inventory or from a master, or generates it.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: supplied, masters, in_run, rotate, cluster_name, turns_users_on, turns_security_on, hosts_with_exposed_cas
  options:
    _input:
      description: The loop results of the module certificate_authorities for the masters and the ZooKeeper servers.
      type: list
      required: true
    supplied:
      description: The inventory's PEM text, which may be empty, for each CA that the cluster needs (C(web), C(zookeeper)).
      type: dict
      required: true
    masters:
      description: The masters.
      type: list
      required: true
    in_run:
      description: The hosts whose files this run can change.
      type: list
      required: true
    rotate:
      description: The value of certificates_rotate.
      type: list
      required: true
    cluster_name:
      description: The cluster's name, which appears in the name of a generated CA.
      type: str
      required: true
    turns_users_on:
      description: Whether the run turns separate users on, which replaces a generated web CA.
      type: bool
      default: false
    turns_security_on:
      description: Whether the run turns security on, which replaces a generated ZooKeeper CA.
      type: bool
      default: false
    hosts_with_exposed_cas:
      description: For each kind of CA that a switch must replace, the hosts that trust the old CA. A supplied CA must not contain it.
      type: dict

EXAMPLES: |
  value: "{{ read.results | spark_ha.standalone.certificate_authorities({'web': ''}, masters, ansible_play_hosts, [], 'spark') }}"

RETURN:
  _value:
    description: The PEM text of each CA (C(authorities)), and an error message or an empty string (C(problem)).
    type: dict
