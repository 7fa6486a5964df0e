---
# Installs, changes and upgrades the cluster to match the inventory. A second run changes nothing.
# Preflight validates all variables once, so the roles skip their own validation.
# plugins/module_utils/service_definitions.py declares the services and their groups.
# spark_hosts are all cluster_hosts that have Spark installed.

# Phase 1: validate the inventory, the hosts and the network. A problem stops the run before the cluster changes.

- name: Validate the inventory
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Validate the inventory
      ansible.builtin.import_role: {name: preflight, tasks_from: inventory, rolespec_validate: false}

- name: Install the controller's key on hosts that accept only a password
  hosts: "{{ groups | spark_ha.standalone.first_login_hosts(hostvars | default({})) }}"
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Install the controller's key
      ansible.builtin.import_role: {name: ssh_trust, tasks_from: first_key, rolespec_validate: false}

- name: Lock the cluster and validate the hosts
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}"
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}
    - name: Validate the hosts
      ansible.builtin.import_role: {name: preflight, tasks_from: hosts, rolespec_validate: false}

# Preflight creates this group if the hosts' secrets or CAs differ. If the newest value is unknown, the run must fail before any change.
# With any_errors_fatal, an unreachable master outside --limit would abort this play.
- name: Compare the hosts' secrets
  hosts: preflight_secrets_differ
  strategy: linear
  gather_facts: false
  tasks:
    - name: Find the current secrets
      ansible.builtin.import_role: {name: sparkd, tasks_from: select_secrets, rolespec_validate: false}
      when: spark_daemons == 'sparkd'
      tags: [spark_configure]
    - name: Find the current CAs
      ansible.builtin.import_role: {name: certificates, tasks_from: authorities, rolespec_validate: false}
      when: cluster_option.cluster_secure or cluster_option.zookeeper_tls
      tags: [certificates]

- name: Test the network
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Test the connections between the hosts
      ansible.builtin.import_role: {name: preflight, tasks_from: network, rolespec_validate: false}

# Phase 2: install the software, the configuration and the credentials. Services keep running, unless the security settings change.

# Preflight creates this group if the security settings change. Old daemons must not read the new files, so they stop first.
- name: Stop the cluster to change its security settings
  hosts: switching_security
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Validate the certificates
      ansible.builtin.import_role: {name: certificates, tasks_from: validate, rolespec_validate: false}
    - name: Validate the secrets and the users
      ansible.builtin.import_role: {name: sparkd, tasks_from: select_secrets, rolespec_validate: false}
      when: spark_daemons == 'sparkd'
    - name: Validate the catalog's settings
      ansible.builtin.import_role: {name: spark, tasks_from: catalog_unchanged, rolespec_validate: false}
    - name: Stop the cluster
      ansible.builtin.import_role: {name: spark_master, tasks_from: switch_security, rolespec_validate: false}

# In check mode, the group preflight_without_python has the hosts on which no module can run yet.
- name: Install Python and Java, and configure host names
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Install Python and Java
      ansible.builtin.import_role: {name: java, rolespec_validate: false}
    - name: Configure host names
      ansible.builtin.import_role: {name: names, rolespec_validate: false}

- name: Install Spark, Scala and sparkd
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    # An old ssh key must not be able to read the new secrets that the next role writes.
    - name: Revoke ssh keys
      ansible.builtin.import_role: {name: ssh_trust, tasks_from: revoke, rolespec_validate: false}
    - name: Install Spark
      ansible.builtin.import_role: {name: spark, rolespec_validate: false}
      vars: {_spark_builds_in_background: true}
    - name: Install Scala
      ansible.builtin.import_role: {name: scala, rolespec_validate: false}
    - name: Install sparkd
      ansible.builtin.import_role: {name: sparkd, rolespec_validate: false}
      when: spark_daemons == 'sparkd'

- name: Issue and renew certificates
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Issue and renew certificates
      ansible.builtin.import_role: {name: certificates, rolespec_validate: false}

- name: Configure passwordless ssh
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Configure passwordless ssh
      ansible.builtin.import_role: {name: ssh_trust, rolespec_validate: false}

# Phase 3: start, restart or remove the services, from ZooKeeper upwards.

# This play creates the groups former_* and switching_daemons.
- name: Probe the services
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Probe all services of each host
      ansible.builtin.import_role: {name: service, tasks_from: survey, rolespec_validate: false}

# Each service play includes the master and ZooKeeper hosts, so that it restarts nothing after one of them has failed.
- name: Deploy ZooKeeper
  hosts: zookeeper:former_zookeeper:spark_masters:!preflight_without_python
  strategy: linear
  gather_facts: false
  tasks:
    - name: Remove former members while other members remain
      ansible.builtin.import_role: {name: zookeeper, tasks_from: retire, rolespec_validate: false}
      when: cluster_ensemble | length > 0
      tags: [zookeeper_run]
    - name: Deploy the ensemble
      ansible.builtin.import_role: {name: zookeeper, rolespec_validate: false}

- name: Deploy the masters
  hosts: spark_masters:former_spark_masters:switching_daemons:zookeeper:!preflight_without_python
  strategy: linear
  gather_facts: false
  tasks:
    - name: Deploy the masters
      ansible.builtin.import_role: {name: spark_master, rolespec_validate: false}

- name: Deploy the workers
  hosts: spark_workers:former_spark_workers:spark_masters:zookeeper:!preflight_without_python
  strategy: linear
  gather_facts: false
  tasks:
    - name: Deploy the shuffle services
      ansible.builtin.import_role: {name: spark_shuffle, rolespec_validate: false}
    - name: Deploy the workers
      ansible.builtin.import_role: {name: spark_worker, rolespec_validate: false}

# The role sparkd creates this group if the daemons accept more than one cluster secret.
- name: Rotate the cluster secret
  hosts: rotating_cluster_secret
  strategy: linear
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Switch to the new cluster secret, and retire the old secret
      ansible.builtin.import_role: {name: sparkd, tasks_from: rotate, rolespec_validate: false}
      tags: [spark_configure]

# A cluster without history servers skips this play.
- name: Deploy the history servers
  hosts: >-
    {{ 'spark_history:former_spark_history:spark_masters:zookeeper:!preflight_without_python'
       if groups.get('spark_history') or groups.get('former_spark_history') else '!all' }}
  strategy: linear
  gather_facts: false
  tasks:
    - name: Deploy the history servers
      ansible.builtin.import_role: {name: spark_history, rolespec_validate: false}

# The Connect servers use the archives.
- name: Finish the class data archives
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Wait for the class data archives
      ansible.builtin.import_role: {name: spark, tasks_from: class_archives, rolespec_validate: false}
      when: __spark_class_archives | default({}) is changed and not ansible_check_mode

# A cluster without Connect servers skips this play.
- name: Deploy the Connect servers
  hosts: >-
    {{ 'spark_connect:former_spark_connect:spark_masters:zookeeper:!preflight_without_python'
       if groups.get('spark_connect') or groups.get('former_spark_connect') else '!all' }}
  strategy: linear
  gather_facts: false
  tasks:
    - name: Deploy the Connect servers
      ansible.builtin.import_role: {name: spark_connect, rolespec_validate: false}

# Phase 4: remove what the restarted services no longer need.

# Running services and their probes need the old certificates until they have restarted.
- name: Remove certificates that are no longer used
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Remove unused certificates
      ansible.builtin.import_role: {name: certificates, tasks_from: remove, rolespec_validate: false}

- name: Finish the change of the security settings
  hosts: switching_security
  strategy: linear
  gather_facts: false
  tasks:
    - name: Record that the change is complete
      ansible.builtin.import_role: {name: spark_master, tasks_from: switch_security_done, rolespec_validate: false}

- name: Remove an ensemble that is no longer used
  hosts: "{{ 'zookeeper:former_zookeeper:spark_masters:!preflight_without_python' if groups.get('former_zookeeper') else '!all' }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Remove the former members
      ansible.builtin.import_role: {name: zookeeper, tasks_from: retire, rolespec_validate: false}
      when: cluster_ensemble | length == 0
      tags: [zookeeper_run]

- name: Remove old versions
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Remove old versions of Spark
      ansible.builtin.import_role: {name: spark, tasks_from: prune, rolespec_validate: false}
      when: cluster_option.spark_keep_versions > 0
      tags: [spark_install]
    - name: Remove old Python environments
      ansible.builtin.include_role: {name: spark, tasks_from: prune_packages, rolespec_validate: false, apply: {tags: [spark_install]}}
      when: __spark_packages.prune | default(false)
      tags: [spark_install]
    - name: Remove old versions of sparkd
      ansible.builtin.import_role: {name: sparkd, tasks_from: prune, rolespec_validate: false}
      when: spark_daemons == 'sparkd' and cluster_option.sparkd_keep_versions > 0
      tags: [sparkd_install]

# Phase 5: record and verify the result.

- name: Record the deployment
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Record the release and the change
      ansible.builtin.import_role: {name: status, tasks_from: record, rolespec_validate: false}

- name: Verify the changed hosts
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}:!preflight_without_python"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Verify that users and workers can use the installation
      ansible.builtin.import_role: {name: verify, rolespec_validate: false}

- name: Check the cluster's health
  import_playbook: playbooks/status.yml
  vars:
    # With --check or --limit, the status is only shown, because the run has not brought every host up to date.
    status_wait_s: "{{ 0 if ansible_check_mode or ansible_limit is defined else 30 }}"
    status_must_be_healthy: "{{ not ansible_check_mode and ansible_limit is not defined }}"
