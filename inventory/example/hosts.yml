---
# Replace these names and addresses with your own, and set the login in group_vars/all/main.yml.
# docs/plan.md has larger layouts, and docs/reference/inventory.md describes all groups.
all:
  hosts:
    spark-a: {ansible_host: 192.0.2.11}
    spark-b: {ansible_host: 192.0.2.12}
    spark-c: {ansible_host: 192.0.2.13}

# The ensemble needs 1, 3 or 5 hosts.
zookeeper:
  hosts:
    spark-a: {}
    spark-b: {}
    spark-c: {}

# One master is the leader, and the others are standbys.
spark_masters:
  hosts:
    spark-a: {}
    spark-b: {}
    spark-c: {}

spark_workers:
  hosts:
    spark-a: {}
    spark-b: {}
    spark-c: {}
