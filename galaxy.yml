---
# `make release` builds the archive for Ansible Galaxy and adds the key `repository`.
namespace: spark_ha
name: standalone
version: 0.8.0
description: Deploy highly available Apache Spark standalone clusters with one Ansible run, and test them with failover drills
readme: README.md
authors: [spark-ha]
license: [Apache-2.0]
tags: [application, infrastructure, linux, spark, zookeeper]
dependencies: {}
# These patterns also apply to `ansible-galaxy collection install git+URL`. A * matches slashes.
build_ignore: [
  # Development files, and the symbolic links that lead back to this directory.
  ".*", "*/.*", Makefile, ansible.cfg, pyproject.toml, molecule, scripts, tests, collections, "*/collections",
  # Output of the playbooks and build tools.
  backups, clients, dist, haproxy, monitoring, reports, "*/build", "*.egg-info",
  # Inventories other than inventory/example, and users' variables.
  "inventory[!/]*", "inventory/[!e]*", "inventory/e[!x]*", "inventory/ex[!a]*", "inventory/example[!/]*",
  "group_vars*", "host_vars*", "playbooks/group_vars*", "playbooks/host_vars*",
  # Keys and vaults.
  "*vault.y*ml", "*/vault", "*/id_*", "*.key", "*.keytab", "*.pem", "*.p12", "*.jks"
]
