---
argument_specs:
  main:
    short_description: Validate the inventory and the hosts before anything changes
    description:
      - Validates the inventory on the controller (tasks/inventory.yml), then probes the hosts (tasks/hosts.yml). Reports all problems
        together, each with the variable, its value and the fix. Gathers the facts that later roles use.
      - tasks/reachable.yml only tests the connections. Like tasks/hosts.yml, it drops unreachable worker-only hosts from the run.
      - tasks/masters.yml reads the masters' security settings, for playbooks that run tasks/hosts.yml only on other hosts.
      - tasks/security.yml stops the other playbooks on an open cluster whose inventory does not set cluster_secure.
      - tasks/network.yml tests the connections between the hosts, after tasks/hosts.yml.
    options:
      preflight_min_memory_mb:
        description: Minimum memory of a host in MiB. 0 means 512 with sparkd and 1024 with daemons that run in a JVM.
        type: int
        default: 0
      preflight_min_disk_mb:
        description: Minimum free space in MiB on each file system that holds software or data.
        type: int
        default: 2048
      preflight_max_clock_skew_s:
        description: Maximum difference in seconds between a host's clock and the controller's.
        type: float
        default: 5
      preflight_max_unreachable_workers:
        description: >-
          How many unreachable worker-only hosts (without a master, ZooKeeper, history or Connect server) site.yml, restart.yml and
          reboot.yml may skip. A count, or a percentage of the group spark_workers, which is rounded down but allows at least one.
          0 requires every worker.
        type: raw
        default: 10%
      preflight_allow_downgrade:
        description: Let this release deploy hosts that have a newer release of spark-ha. Pass this variable with -e for one run.
        type: bool
        default: false
      preflight_network_test:
        description: Test the TCP connections between the hosts before services start.
        type: bool
        default: true
      preflight_other_groups:
        description: >-
          Unrelated groups whose names resemble a cluster group, so that preflight does not report them as typos. Add ungrouped to
          accept hosts that are in no group.
        type: list
        elements: str
      preflight_other_variables:
        description: Unrelated variables whose names resemble a cluster variable, so that preflight does not report them as typos.
        type: list
        elements: str
