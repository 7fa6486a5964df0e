---
argument_specs:
  main:
    short_description: Install sparkd from archives that the controller builds
    description:
      - The controller downloads the wheels that daemons/sparkd/requirements.lock pins and packs them with sparkd, once for each Python
        version and architecture. The hosts need neither pip nor internet access. The roles spark_master and spark_worker start the daemons.
    options: &options
      sparkd_keep_versions:
        description: Number of old sparkd versions to keep, in addition to versions that are configured or used by a process. 0 keeps all.
        type: int
        default: 2
      sparkd_cluster_secret:
        description: Shared secret that authenticates masters and workers. If empty, one is generated and stored on the hosts.
        type: str
        default: ""
      sparkd_rest_key:
        description: >-
          Signing key for REST submission tokens, at least 32 bytes in Base64URL. If empty, one is generated. Sets
          spark.org.apache.spark.ui.JWSFilter.param.secretKey.
        type: str
        default: ""
      sparkd_zookeeper_secret:
        description: >-
          Secret for the ACLs of sparkd's nodes in ZooKeeper. If empty, one is generated and stored on the hosts. Changing it requires a new
          spark_zookeeper_dir.
        type: str
        default: ""
      sparkd_user_registry:
        description: >-
          The key and the numbers from which the secrets and uids of separate users derive. Only a backup sets this variable, in
          `site.yml -e @BACKUP`.
        type: str
        default: ""
      sparkd_rest_overlap_s:
        description: Seconds for which the previous REST key stays valid after a change. Use 0 if the key has leaked.
        type: int
        default: 86400
      sparkd_rotate:
        description: >-
          Secrets to replace with new ones in this run. Only a secure cluster has the secret spark, which includes all users' secrets.
        type: list
        elements: str
        choices: [cluster, rest, spark]
  select_secrets:
    short_description: Select sparkd's secrets and validate the users
    description:
      - Does the first part of the entry point secrets, and changes nothing.
    options: *options
  secrets:
    short_description: Distribute sparkd's secrets
    description:
      - Reads the existing secrets, generates missing ones and writes them to the hosts of the play. Sets __sparkd_secrets.
    options: *options
  rotate:
    short_description: Complete a rotation of the cluster secret
    description:
      - Makes the running daemons send the secret that the entry point secrets has added, and then retires the old secret.
    options: *options
