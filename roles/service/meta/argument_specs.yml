---
argument_specs:
  main:
    short_description: Run one operation on one service; the service roles call this role
    options: &options
      service_batch_size:
        description: >-
          Number of workers, shuffle services or history servers that restart together, and of worker hosts that reboot together. Either a
          number of hosts or a percentage of the group. A percentage is rounded down, but a batch has at least one host.
        type: raw
        default: 10%
      service_accept_outage:
        description: Restart a ZooKeeper server or a master even if that loses the quorum or the last working master.
        type: bool
        default: false
      service_check_timeout_s:
        description: Seconds to wait for the other ZooKeeper servers or masters to become healthy before a restart is rejected.
        type: float
        default: 30
  survey:
    short_description: Probe all services of each host once, for the service roles that follow
    description:
      - Run it on all hosts, after the roles that install and configure Spark. Without it, each service role probes the host itself.
      - Adds a host that was removed from a group but still has its unit to the group former_GROUP, for example former_spark_workers.
      - Adds all hosts to the group switching_daemons if daemons of the other implementation are running.
    options: *options
